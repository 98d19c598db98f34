#!/bin/sh
# The runs and parts of ./check. Parts run side by side, and install what they need. A run prints a line per suite with
# its wall time, then each part's CPU time, and ends with `N passed, N failed` (and `, N skipped` if some were).
#
#   ./check                the basics, in a few minutes, on the build of ./start
#   ./check core           the core: lint, sanitizers, more seeds and clients, earlier releases
#   ./check quick          before a commit: lint, references, and the tests whose programs changed since it last passed
#   ./check ci             what .ci/run adds to ./check: the core and the extended parts, some in a shorter form
#   ./check long           every night and before a release: all that `ci` shortens or leaves out; it can be resumed
#   ./check long PART...   only these of its parts, so that it can be run in pieces
#   ./check extended       the extended and the occasional parts
#   ./check all            the basics and the core too
#   ./check PART...        only these
#
# Parts of the basics, which need only packages of Debian and PyPI:
#   smoke         librdkafka and a real cluster: replication, a killed node, groups, transactions; crash reports
#   sample        unit tests, scenarios, and a sample of the seeds and fault points, without sanitizers
#
# Parts of the core:
#   packages      installs what the core needs and is missing
#   lint          house style, layers, syntax of the scripts, the table of features, the manual's links
#   gcc           gcc with sanitizers: unit tests, scenarios, a sample of the seeds and fault points (also: unit)
#   search        optimised: the simulator's fixed seeds, and all seeds and fault points of the unit tests
#   references    docs/commands.md, metrics.md, problems.md and log-events.md agree with the code
#   released      the stored data of every release, and the interface of the previous one
#   clients       the core of conformance, with sanitizers: schemas, protocol traps, three clients, the command line
#
# Extended parts:
#   toolchains    installs what the other parts need and is missing
#   start         ./start in a directory of its own, then a node is killed and restarted
#   syntax        clang parses each source file by itself, which shows the includes that joined files hide
#   replay        the fuzzers' seed corpus and the inputs that once broke them, with gcc's sanitizers
#   fuzz          the build by clang, and short runs of the fuzzers from a fixed seed; not in `ci`
#   conformance   Kafka's own clients and tools against local clusters
#   console       the web console: its bundle equals its source, types, lint, and every screen in Chromium
#   harness       the tests of tests/harness, which watches the servers of the other suites
#   hostile       hostile peers, full and dead disks, power cuts, frozen processes, wrong clocks: the short form
#   ordinary      a team's year under load: an upgrade, reboots, new disks and addresses, a failover, a restore
#   tsan          servers with four loops under ThreadSanitizer: the part smoke, and some of conformance
#   chart         what the Helm chart renders and refuses, and which servers its hooks stop; no pod runs. Also that
#                 a secured cluster leaks nothing, whichever way it is started, and `millrace server`
#
# The shorter forms of `ci`, which also runs only a third of conformance and of hostile:
#   short_search  the part search with 150 of the simulator's fixed seeds, and those that once failed
#   tools_changed the part tools for the files that have changed since the commit that tests/lint/changes.py prints
#
# Occasional parts, which `long` runs:
#   tools         clang-tidy, ruff, shellcheck and type checkers over all new files
#   clang         the tests of the part gcc, built by clang
#   release       the tests of the part gcc, with the flags of the packages
#   sweeps        all seeds and fault points of the unit tests, with sanitizers
#   install       compiler flags, manual pages and completions, Debian packages on a fresh Debian 12, the Python wheel
#   archive       the archive in a root that has only glibc 2.34: the first five minutes, TLS, S3
#   libraries     the build with conda-forge's newest compiler and libraries: schema, TLS and S3 tests, a first message
#   recipe        the installation page on three machines with systemd, the loss of one, and doctor --production
#   runbooks      the commands of docs/runbooks on generated clusters, on machines with systemd and under load
#   debian13      the manual's build and first five minutes on a fresh Debian 13
#   arm64         a cross build, and a first message under qemu
#   container     the container image in Docker and Podman, under Compose and under Testcontainers
#   upgrade       rolling upgrades from the previous release and back, and the refusal of an older one; built from git
#   alerts        the trouble behind each critical alert, which a real Prometheus must see come and go
#   mirroring     mirrors of Kafka 4.3 and 2.1, and the commands of docs/migration.md under load
#   s3            tiered storage on MinIO and SeaweedFS, which it installs from conda-forge
#
# `long` also runs all of search, conformance and hostile, and these:
#   themes        the console's tests with every view scanned at both widths in both themes
#   fresh_seeds   900 seeds of the simulator, from a random one on
#   fresh_fuzz    20 s of CPU for each fuzzer, from a random seed and the corpus of earlier runs
#   seeds         after a change of the servers' logic: 3 x 2,000 seeds, which must pass and reach the listed situations
#   kubernetes    the Helm chart on a complete cluster, under load: upgrades, rollbacks, drains, scaling, restores
#
# A run prints what it has chosen for these, so that it can be repeated:
#   CHECK_SHARE   K/N: only every Nth part of conformance and hostile; `ci` takes a third by the commit's hash
#   CHECK_SEED    the seed of fresh_seeds and fresh_fuzz
# A part of `long` that could not run counts as a failure, unless CHECK_EXCUSED names it.
#
# Logs are in build/check/. A suite of ours that is not run by ctest ends its output with such a line of counts itself.
set -u
cd "$(dirname "$0")/.." || exit 1

logs=build/check
mkdir -p "$logs" || exit 1

# Seconds after which a suite is taken to hang.
hang=3600

# Newer compilers look for this unasked: the same tests are to fail everywhere.
export ASAN_OPTIONS=detect_stack_use_after_return=1

# Number of compilers at once: one per core, but none for less than 1 GB of memory.
jobs=$(awk -v cores="$(nproc)" '/^MemAvailable/ {
    n = int($2 / 1000000)
    print n < 1 ? 1 : n < cores ? n : cores
}' /proc/meminfo)

# The part that this process runs: see `run_part`.
running=-
# The folder in which `long` records the parts that have passed.
memory=

# report SUITE PASSED FAILED SKIPPED BEGIN
report() {
    echo "$2 $3 $4 $running" >>"$logs/counts.txt" || rm -f "$logs/counted" # which works on a full disk too
    seconds=$(($(date +%s) - $5))
    text="$2 passed, $3 failed"
    [ "$4" = 0 ] || text="$text, $4 skipped"
    printf '%-25s %-33s %5d s\n' "$1" "$text" "$seconds"
    echo "$1 $seconds" >>"$logs/times.txt"
    [ "$3" = 0 ] || echo "$1" >>"$logs/failed.txt"
}

# Prints every 30 seconds the last line of each unfinished suite whose log has grown. Ends with this script.
show_progress() {
    begin=$(date +%s)
    while touch "$logs/progress"; do
        for _ in $(seq 30); do
            sleep 1 >/dev/null 2>&1
            kill -0 $$ 2>/dev/null || return
        done
        latest=$(find "$logs" -maxdepth 1 -name '*.log' -newer "$logs/progress" | sort | while read -r log; do
            suite=$(basename "$log" .log)
            grep -q "^$suite " "$logs/times.txt" ||
                printf '; %s: %.50s' "$suite" "$(grep -av '^ *Start ' "$log" | tail -n 1 | tr -s ' .')"
        done)
        echo "  ... $(($(date +%s) - begin)) s$latest"
    done
}

# Names the suites and tests that failed once more, because a service may keep only the end of a long output.
repeat_failures() {
    while read -r suite; do
        echo "failed: $suite"
        # A conformance suite repeats its failures at its end, and the cause is usually in their last lines.
        { grep -ahs -A 25 '^repeated: ' "$logs/$suite.log" ||
            grep -ahsE -A 8 '^FAIL| FAILED|error: ' "$logs/$suite.log"; } |
            grep -avE ': ok \(|^ok  |^--$|^ *$|^[0-9]+ passed' | cut -c 1-1400 | fold -w 200 | head -n 40 |
            sed 's/^/    /'
    done <"$logs/failed.txt"
}

# A suite that could not even run: one failure, with the end of its log.
broken() {
    report "$1" 0 1 0 "$2"
    echo "--- the last lines of $3"
    tail -n 30 "$3"
    echo "---"
}

# One suite by an exit code.
run_one() {
    suite=$1
    shift
    begin=$(date +%s)
    log=$logs/$suite.log
    mkdir -p "${log%/*}"
    if "$@" >"$log" 2>&1; then
        report "$suite" 1 0 0 "$begin"
    else
        broken "$suite" "$begin" "$log"
    fi
}

# One suite whose last line is its counts.
run_counted() {
    suite=$1
    shift
    begin=$(date +%s)
    log=$logs/$suite.log
    timeout --foreground -k 10 "$hang" "$@" >"$log" 2>&1
    code=$?
    counts=$(grep -xE '[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?' "$log" | tail -n 1 | tr -cd '0-9 ' | tr -s ' ')
    if [ -z "$counts" ]; then
        echo "(ended with code $code and without counts)" >>"$log"
        broken "$suite" "$begin" "$log"
        return
    fi
    # shellcheck disable=SC2086
    set -- $counts
    if [ "$code" != 0 ] && [ "$2" = 0 ]; then
        set -- "$1" 1 "${3:-0}"
    fi
    report "$suite" "$1" "$2" "${3:-0}" "$begin"
    grep -aE ': skipped \(|^    (without|no reader by) .*: ' "$log" | cut -c 1-200 |
        sed 's/^ */                          /'
    if [ "$2" != 0 ]; then
        echo "--- the last lines of $log"
        tail -n 30 "$log"
        echo "---"
    fi
}

# The optimised build is in the directory of ./start and has its flags, so that the programs are compiled once. The
# build `shipped` has the flags of the packages. The build with sanitizers is a quick one too, unless its directory
# exists or is for `./check quick`, which recompiles single files. The part `syntax` shows the includes that it hides.
configure() {
    case $1 in
    release) cmake --preset release -DMILLRACE_QUICK_BUILD=ON -DMILLRACE_TESTS=ON -DMILLRACE_WERROR=OFF ;;
    shipped) cmake --preset release -B build/shipped -DMILLRACE_TESTS=ON -DMILLRACE_WERROR=ON ;;
    debug)
        if [ -f build/debug/CMakeCache.txt ] || wanted changed; then
            cmake --preset debug
        else
            cmake --preset debug -DMILLRACE_QUICK_BUILD=ON
        fi
        ;;
    *) cmake --preset "$1" ;;
    esac
}

# build PRESET TARGET...: configures once in a run, and builds. The lock keeps two builds out of one directory.
build() (
    preset=$1
    shift
    mkdir -p "build/$preset" && exec 4<"build/$preset" && flock 4 || exit 1
    [ -f "$logs/$preset.configured" ] || { configure "$preset" && : >"$logs/$preset.configured"; } || exit 1
    nice ninja -C "build/$preset" -j "$jobs" "$@"
)

# built SUITE PRESET TARGET...: builds them if need be; else reports the suite as broken, and fails.
built() {
    suite=$1
    shift
    begin=$(date +%s)
    if ! build "$@" >"$logs/$suite.log" 2>&1; then
        broken "$suite" "$begin" "$logs/$suite.log"
        return 1
    fi
    echo "$suite/build $(($(date +%s) - begin))" >>"$logs/times.txt"
}

# run_ctest SUITE PRESET CTEST-ARGUMENT...: runs the tests of a finished build that the arguments select.
run_ctest() {
    suite=$1
    preset=$2
    shift 2
    begin=$(date +%s)
    log=$logs/$suite.log
    ctest --test-dir "build/$preset" "$@" -j "$jobs" --output-on-failure --no-tests=error \
        --test-output-size-passed 1000000 --test-output-size-failed 1000000 \
        --output-junit "$(pwd)/$logs/$suite.xml" >>"$log" 2>&1
    code=$?
    if ! python3 -B tests/support/ctest_count.py "$logs/$suite.xml" >"$logs/$suite.counts" 2>>"$log"; then
        broken "$suite" "$begin" "$log"
        return
    fi
    # shellcheck disable=SC2046
    set -- $(head -n 1 "$logs/$suite.counts")
    if [ "$code" != 0 ] && [ "$2" = 0 ]; then
        set -- "$1" 1 "$3"
    fi
    report "$suite" "$1" "$2" "$3" "$begin"
    sed -n '2,$s/^./                          &/p' "$logs/$suite.counts"
    [ "$2" = 0 ] || echo "                          more in $log"
}

# The same with a sample of the unit tests' seeds and fault points; the part `search` tries them all.
run_ctest_briefly() (
    export MILLRACE_SEEDS=5 SIM_SEEDS=1 MILLRACE_SWEEP_STRIDE=7
    run_ctest "$@"
)

programs="millrace millrace-controller millrace-node"

part_basic_packages() { run_one basic-packages deploy/packages.sh basics; }
part_packages() { run_one packages deploy/packages.sh check; }
part_toolchains() { run_one toolchains deploy/packages.sh extended; }

scripts_parse() {
    for script in start check .ci/run deploy/*.sh deploy/*/*.sh tests/*.sh tests/*/*.sh; do
        [ ! -f "$script" ] || sh -n "$script" || return 1
    done
}

part_lint() {
    run_one lint python3 -B tests/lint/tidy.py .
    run_one lint-rules python3 -B tests/lint/test_tidy.py
    run_one old-releases python3 -B tests/lint/old_releases.py .
    run_one old-releases-rules python3 -B tests/lint/test_old_releases.py
    run_one changes python3 -B tests/lint/test_changes.py
    run_one check-rules python3 -B tests/lint/test_check.py
    run_one feature-pairs python3 -B tests/lint/feature_pairs.py
    run_one feature-pairs-rules python3 -B tests/lint/test_feature_pairs.py
    run_one manual-pages python3 -B tests/lint/manual.py
    run_one manual-rules python3 -B tests/lint/test_manual.py
    run_one scripts scripts_parse
}

part_smoke() { run_counted smoke tests/harness/pytest.sh tests/smoke; }
part_harness() { run_counted harness tests/harness/pytest.sh tests/harness; }

# The longer simulations and searches are left to the core.
part_sample() {
    built sample release || return
    run_ctest_briefly sample release -LE lint -E '^(seeds|test_sim|replication_search|planted)_'
}

# `millrace dev` starts the servers that are beside it. The sanitizer of gcc 12 cannot start with the address
# randomisation of some newer kernels. tests/harness fails a test for each report.
part_tsan() (
    built tsan tsan millrace-controller millrace-node || exit
    cp build/release/bin/millrace build/tsan/bin/
    export MILLRACE="$PWD/build/tsan/bin/millrace" MILLRACE_NUM_LOOPS=4
    run_counted tsan setarch -R tests/harness/pytest.sh tests/smoke/test_cluster.py
    run_counted tsan-conformance setarch -R tests/conformance/run.sh traps http_api
)

part_gcc() { built gcc debug && run_ctest_briefly gcc debug -LE lint; }
part_search() { built search release searches && run_ctest search release -L search; }
part_replay() { built replay debug fuzzers && run_counted replay nice tests/fuzz/replay.sh build/debug; }
part_sweeps() { built sweeps debug searches && run_ctest sweeps debug -L search; }
part_release() { built release shipped && run_ctest_briefly release shipped -LE lint -E '^seeds_'; }

# In the directory of the fuzzers and with their flags, so that clang compiles everything once.
part_clang() { built clang fuzz && run_ctest_briefly clang fuzz -LE 'lint|seeds'; }

# The stamp has the time at which the last passing run began its tests.
part_changed() {
    stamp=build/debug/quick.passed
    built changed debug && touch "$stamp.new" || return
    tests=$(python3 -B tests/support/ctest_changed.py build/debug "$stamp")
    run_ctest_briefly changed debug -LE 'lint|seeds' -R "$tests"
    if [ "$(head -n 1 "$logs/changed.counts" | cut -d ' ' -f 2)" = 0 ]; then mv "$stamp.new" "$stamp"; fi
}

part_references() {
    run_one references/alerts python3 -B tests/references/alerts.py build/debug/bin
    run_one references/commands python3 -B tests/references/commands.py build/debug/bin
    run_one references/log-events python3 -B tests/references/log_events.py
    run_one references/problems python3 -B tests/references/problems.py
    run_one references/metrics python3 -B tests/references/metrics.py build/debug/bin
}

# The linters need only the compile commands of clang's build, and the headers that are generated with this one.
generated_headers=common/wire/generated/wire/api_keys.h

part_syntax() {
    built syntax fuzz $generated_headers && run_counted syntax nice python3 -B tests/lint/syntax.py build/fuzz
}

# run_tools ARGUMENT...: for tests/lint/tools.py
run_tools() {
    built tools fuzz $generated_headers || return
    run_counted tools nice python3 -B tests/lint/tools.py build/fuzz "$@"
    run_one tools-rules python3 -B tests/lint/test_tools.py
}

part_tools() { run_tools; }

# Without a base, as in a shallow clone, no file is known to be unchanged.
part_tools_changed() {
    base=$(python3 -B tests/lint/changes.py)
    echo "tools_changed: the changes since ${base:-the first commit}"
    run_tools ${base:+--since "$base"}
}

# simulate SUITE FIRST WORKLOAD:COUNT...: so many seeds of each workload, from the first on.
simulate() {
    folder=$1
    first_seed=$2
    shift 2
    for sample in "$@"; do
        run_one "$folder/${sample%:*}" nice timeout -k 10 "$hang" build/release/bin/millrace-sim \
            --workload "${sample%:*}" --seeds "$first_seed..$((first_seed + ${sample#*:} - 1))" --jobs "$jobs"
    done
}

# A test of ctest with a single seed keeps one that once failed; those with a range give way to the sample. It begins
# after the five seeds that the part gcc runs.
part_short_search() {
    built short_search release searches || return
    ranges=$(ctest --test-dir build/release -N -L search |
        awk '$NF ~ /^seeds_/ { n = split($NF, word, /[_.]+/); if (word[n - 1] != word[n]) print "^" $NF "$" }' |
        paste -s -d '|')
    run_ctest short_search release -L search -E "${ranges:-^$}"
    simulate short_search 6 cluster:50 queues:10 fleet:10 replicas:10 disks:10 steady:15 mirror:15 registry:15 tier:15
}

part_fresh_seeds() {
    built fresh_seeds release millrace-sim || return
    simulate fresh_seeds "$CHECK_SEED" cluster:300 queues:60 fleet:40 replicas:60 disks:60 steady:60 mirror:80 \
        registry:60 tier:80 tenants:40 orders:20 majority:20 retention:20
}

seeds_pass() {
    build release millrace-sim &&
        nice timeout -k 10 "$hang" build/release/bin/millrace-sim --seeds 1..2000 --jobs "$jobs" &&
        nice timeout -k 10 "$hang" build/release/bin/millrace-sim --workload mirror --seeds 1..2000 --jobs "$jobs" &&
        nice timeout -k 10 "$hang" build/release/bin/millrace-sim --workload tier --seeds 1..2000 --jobs "$jobs"
}

part_seeds() { run_one seeds seeds_pass; }

part_install() {
    run_one install/flags python3 -B tests/install/test_build_flags.py
    run_one install/manual python3 -B tests/install/test_manual.py build/release
    # shellcheck disable=SC2086
    ! built install shipped $programs pages || run_one install/packages tests/install/packages.sh build/shipped
    run_one install/wheel tests/install/wheel.sh build/release
}

# The README begins with a clone, so the files as they are now go into a repository of their own.
debian13_works() {
    repository=$(pwd)/$logs/sources.git
    as_root=
    [ "$(id -u)" = 0 ] || as_root=sudo
    rm -rf "$repository"
    git init -q --bare "$repository" &&
        git --git-dir="$repository" --work-tree=. add -A &&
        git --git-dir="$repository" --work-tree=. -c user.name=check -c user.email=check@localhost commit -qm sources &&
        $as_root env SUITE=trixie nice timeout -k 10 "$hang" tests/install/fresh.sh clone "$repository"
}

part_recipe() { run_counted recipe tests/install/recipe.sh build/release; }
part_runbooks() { run_counted runbooks tests/runbooks/run.sh build/release; }

part_debian13() { run_one debian13 debian13_works; }

part_archive() { run_counted archive tests/install/archive.sh build/release; }
part_libraries() { run_one libraries nice timeout -k 10 "$hang" tests/install/libraries.sh; }

part_arm64() { run_one arm64 nice timeout -k 10 "$hang" tests/install/arm64.sh; }

# The README's first page, with a cluster of its own. In a subshell: what it exports is not for the other parts.
start_works() (
    cluster=build/check/cluster
    millrace=build/release/bin/millrace
    [ ! -d "$cluster" ] || "$millrace" dev down --purge --yes --dir "$cluster"
    if timeout -k 10 "$hang" ./start --dir "$cluster"; then
        MILLRACE_BOOTSTRAP=$(sed -n 's/^bootstrap=//p' "$cluster/profile")
        MILLRACE_CONTROLLERS=$(sed -n 's/^controllers=//p' "$cluster/profile")
        export MILLRACE_BOOTSTRAP MILLRACE_CONTROLLERS
        echo "before the kill" | timeout 60 "$millrace" produce hello &&
            "$millrace" dev kill node 2 --dir "$cluster" &&
            timeout 60 "$millrace" dev restart node 2 --dir "$cluster" &&
            echo "after the kill" | timeout 60 "$millrace" produce hello &&
            timeout 60 "$millrace" consume hello --from beginning --exit >build/check/start.read &&
            grep -q "Hello, stream!" build/check/start.read &&
            grep -qx "before the kill" build/check/start.read &&
            grep -qx "after the kill" build/check/start.read &&
            cmake --install build/release --prefix "$logs/installed" &&
            "$logs/installed/bin/millrace" --version
        code=$?
    else
        code=1
    fi
    "$millrace" dev logs --dir "$cluster"
    "$millrace" dev down --purge --yes --dir "$cluster"
    exit $code
)

part_start() {
    run_one start start_works
    run_one start-without-apt python3 -B tests/install/test_start.py
    sed -n 's/^First message after/                          &/p' "$logs/start.log"
}

part_released() { run_counted released tests/released/run.sh build/debug/bin; }

# The parts of conformance that do not depend on which clients there are.
core_conformance="schemas traps commands group_commands health"
# Those that start Kafka as the source of mirrors.
mirror_conformance="mirror_kafka mirror_old_kafka"

part_clients() {
    # shellcheck disable=SC2086
    run_counted clients env MILLRACE="$(pwd)/build/debug/bin/millrace" CONFORMANCE_CLIENTS="java kcat librdkafka" \
        tests/conformance/run.sh roundtrip $core_conformance dump
}

part_conformance() {
    elsewhere="upgrade $mirror_conformance tiering_s3"
    ! wanted clients || elsewhere="$elsewhere $core_conformance"
    # shellcheck disable=SC2086
    run_counted conformance env CONFORMANCE_LANES=2 tests/conformance/run.sh --except $elsewhere \
        ${CHECK_SHARE:+--share "$CHECK_SHARE"}
}

part_upgrade() { run_counted upgrade tests/conformance/run.sh upgrade; }

# shellcheck disable=SC2086
part_mirroring() { run_counted mirroring tests/conformance/run.sh $mirror_conformance; }

part_s3() { run_counted s3 tests/conformance/run.sh tiering_s3; }

part_container() {
    run_one container-tools deploy/packages.sh container
    run_counted container tests/container/run.sh build/release image
}

part_chart() {
    run_one chart-tools deploy/packages.sh chart
    run_counted chart tests/container/run.sh build/release chart
    run_counted chart-hooks tests/container/run.sh build/release hooks
    run_counted launcher tests/container/run.sh build/release launcher
    run_counted secured tests/container/run.sh build/release secured
}

part_kubernetes() {
    run_one kubernetes-tools deploy/packages.sh kubernetes
    run_counted kubernetes tests/kubernetes/run.sh build/release
}

part_hostile() { run_counted hostile tests/hostile/run.sh ${CHECK_SHARE:+--share "$CHECK_SHARE"}; }

part_ordinary() { run_counted ordinary tests/ordinary/run.sh; }
part_alerts() { run_counted alerts tests/ordinary/run.sh --alerts; }

console_script() { npm --prefix controller/console/web run --silent "$@"; }

part_console() {
    run_one console/bundle console_script build -- --check
    run_one console/types console_script types
    run_one console/lint console_script lint
    run_counted console/browser tests/console/run.sh
}

part_themes() { run_counted themes tests/console/run.sh --both-themes; }

# The seed is fixed, but some targets still try other inputs in each run. A longer tests/fuzz/run.sh repeats a finding.
# With the programs, this build compiles every source file by itself.
# shellcheck disable=SC2086
part_fuzz() {
    built fuzz fuzz fuzzers $programs || return
    run_counted fuzz env MILLRACE_FUZZ_JOBS="$jobs" MILLRACE_FUZZ_RUNS=20000 nice tests/fuzz/run.sh
}

# shellcheck disable=SC2086
part_fresh_fuzz() {
    built fresh_fuzz fuzz fuzzers $programs || return
    run_counted fresh_fuzz env MILLRACE_FUZZ_JOBS="$jobs" MILLRACE_FUZZ_SEED="$CHECK_SEED" MILLRACE_FUZZ_KEEP=1 \
        nice tests/fuzz/run.sh 20
}

# The builds that several parts share are measured like parts.
# shellcheck disable=SC2086
part_optimised() {
    built optimised release $programs pages hostile_shim wire_samples assignment_samples schema_verdicts
}

# shellcheck disable=SC2086
part_sanitized() { built sanitized debug $programs pages wire_samples assignment_samples; }

basics="smoke sample"
core="packages lint gcc search references released clients"
extended="toolchains start syntax replay fuzz conformance console harness hostile ordinary tsan chart"
occasional="tools clang release sweeps install archive libraries recipe runbooks debian13 arm64 container upgrade"
occasional="$occasional alerts mirroring s3"
ci="packages lint gcc short_search references released clients"
ci="$ci toolchains syntax replay tools_changed conformance console harness hostile ordinary tsan chart"
fresh="fresh_seeds fresh_fuzz"
long="search conformance hostile themes $occasional $fresh seeds kubernetes"

# What must be installed before a part runs. Each of the three sets contains the one before it.
need_basic_packages="$basics harness search short_search references fresh_seeds seeds libraries"
need_packages="gcc replay released clients release sweeps tsan chart container kubernetes s3"
need_toolchains="syntax fuzz fresh_fuzz conformance console themes hostile ordinary tools tools_changed clang install"
need_toolchains="$need_toolchains archive recipe runbooks debian13 arm64 upgrade alerts mirroring"

# among WORD LIST
among() {
    case " $2 " in *" $1 "*) return 0 ;; esac
    return 1
}

# Whether one of these parts is among those that `run` was given.
wanted() {
    for name in "$@"; do
        ! among "$name" "$parts" || return 0
    done
    return 1
}

# Prints `passed`, `failed` or `unrun` for a part. It could not run if it did not end, or if a suite skipped everything.
verdict() {
    awk -v part="$1" -v ended="$(grep -cxF "$1" "$logs/ended.txt")" '
        $4 == part { failed += $2; empty += $1 + $2 == 0 }
        END { print failed ? "failed" : empty || !ended ? "unrun" : "passed" }' "$logs/counts.txt"
}

# A digest of all files that git does not ignore, as they are now.
# shellcheck disable=SC2016
tree_digest() {
    git ls-files -z --cached --others --exclude-standard | LC_ALL=C sort -zu |
        xargs -0 sh -c 'sha256sum -- "$@"; stat -c %a -- "$@"' sh 2>/dev/null | sha256sum | cut -c 1-16
}

# Records the counts of a part of `long` that has passed, unless the files were changed while it ran. After a failed
# installation it may have skipped what it lacked.
remember() {
    among "$1" "$long" && ! grep -qxE 'basic-packages|packages|toolchains' "$logs/failed.txt" || return 0
    if [ "${memory##*/}" != "$(tree_digest)" ]; then
        echo "$1 is not recorded, because files have changed since the run began: see git status"
        return 0
    fi
    awk -v part="$1" '$4 == part' "$logs/counts.txt" >"$memory/$1.new" && mv "$memory/$1.new" "$memory/$1"
}

# Runs a part in a process of its own, whose CPU time is measured, and fails unless the part has passed. The basics also
# run on a machine that has no Python yet.
run_part() (
    running=$1
    begin=$(date +%s)
    set -- tests/check.sh --run-part "$running" "$parts"
    ! command -v python3 >/dev/null || set -- python3 -B tests/support/cpu_time.py "$logs/cpu.txt" "$running" "$@"
    "$@" </dev/null || report "$running ended early" 0 1 0 "$begin"
    if among "$running" "$long" && ! grep -q " $running\$" "$logs/counts.txt"; then
        report "$running reported nothing" 0 1 0 "$begin"
    fi
    echo "$running" >>"$logs/ended.txt"
    [ "$(verdict "$running")" = passed ] || exit 1
    [ -z "$memory" ] || remember "$running"
)

# Runs those of these parts that are wanted, one after the other. It prints to descriptor 3, see `run`.
lane() {
    for part in "$@"; do
        if wanted "$part"; then run_part "$part"; fi
    done >&3 3>&-
    echo "$*" >>"$logs/lanes.txt"
}

# Builds the programs with sanitizers, downloads their clients meanwhile, and runs these parts.
# shellcheck disable=SC2086
lane_sanitized() {
    if wanted clients; then python3 -B tests/conformance/fetch.py >"$logs/fetch.log" 2>&1 & fi
    if ! wanted $on_debug || run_part sanitized >&3 3>&-; then lane "$@"; else lane; fi
    wait
}

# Seconds that all processors together have worked since the machine started.
cpu_seconds() { awk -v hz="$(getconf CLK_TCK)" '/^cpu / { print int(($2 + $3 + $4 + $7 + $8) / hz) }' /proc/stat; }

# Suites with real servers mostly wait, so they run in several lanes, and the parts that compute run beside them. Their
# servers are on ports that tests/conformance/ports.py reserves, on ports of their own, or in a network namespace.
on_debug="references released clients"
first_lane="conformance recipe archive container kubernetes"
second_lane="hostile console chart themes runbooks upgrade mirroring s3 install"
third_lane="smoke harness ordinary alerts tsan"
on_release="$first_lane $second_lane $third_lane"
computing="lint sample gcc changed short_search replay syntax tools_changed search fuzz tools clang release sweeps"
computing="$computing libraries debian13 arm64 $fresh seeds"

# Adds the part that installs what the wanted ones need. Without apt, that is left to the user.
# shellcheck disable=SC2086
add_packages() {
    command -v apt-get >/dev/null || return 0
    if wanted toolchains $need_toolchains; then
        parts="toolchains $parts"
    elif wanted packages $need_packages; then
        parts="packages $parts"
    elif wanted $need_basic_packages; then
        parts="basic_packages $parts"
    fi
}

random_seed() { echo $(($(od -An -N4 -tu4 /dev/urandom) % 900000000 + 100000000)); }

# Prints the choices that differ between runs, as the commands that repeat them.
# shellcheck disable=SC2086
print_choices() {
    if wanted conformance hostile && [ -n "${CHECK_SHARE:-}" ]; then
        echo "a share of the parts; to repeat it: CHECK_SHARE=$CHECK_SHARE ./check conformance hostile"
    fi
    ! wanted $fresh || echo "a fresh seed; to repeat it: CHECK_SEED=$CHECK_SEED ./check $fresh"
}

# run TITLE PART...
# shellcheck disable=SC2086
run() {
    title=$1
    shift
    parts=$*
    run_begin=$(date +%s)
    cpu_begin=$(cpu_seconds)
    : >"$logs/lanes.txt"
    rm -f "$logs"/*.configured "$logs"/*.xml
    [ "$title" = quick ] || add_packages
    export CHECK_SEED="${CHECK_SEED:-$(random_seed)}"
    echo "$title: $*; the logs are in $logs"
    print_choices
    show_progress 3>&- &
    progress=$!
    lane basic_packages packages toolchains start
    if ! wanted $on_release || run_part optimised 3>&-; then
        first=$first_lane second=$second_lane third=$third_lane
    else
        first='' second='' third=''
    fi
    if [ "$(awk '/^MemAvailable/ { print int($2 / 1000000) }' /proc/meminfo)" -ge $((2 * jobs + 4)) ]; then
        # A pipeline, through which nothing flows: commands started with `&` would ignore Ctrl-C.
        lane $first | lane $second | lane $third | lane_sanitized $on_debug | lane $computing
    else
        (lane $computing); (lane_sanitized $on_debug); (lane $first); (lane $second); (lane $third)
    fi
    kill "$progress"
    [ "$(wc -l <"$logs/lanes.txt")" = 6 ] || report "a lane ended early" 0 1 0 "$run_begin"
    python3 -B tests/support/check_times.py "$logs"
    printf '%s: %d s, and %d s of CPU on %d cores\n' "$title" $(($(date +%s) - run_begin)) \
        $(($(cpu_seconds) - cpu_begin)) "$(nproc)"
    print_choices
}

# shellcheck disable=SC2086
run_ci() {
    commit=$(git rev-parse HEAD 2>/dev/null | cut -c 1-7)
    export CHECK_SHARE="${CHECK_SHARE:-$((0x${commit:-0} % 3 + 1))/3}"
    run ci $ci
    echo "left to ./check long, wholly or in part: $long"
}

# run_long PART...: runs those that have not yet passed with the same files. The seed is kept with them, so that a part
# which has failed meets the same inputs again.
# shellcheck disable=SC2086
run_long() {
    git rev-parse HEAD >/dev/null || { echo "check: long needs git, and a clone" >&2; exit 2; }
    unset CHECK_SHARE HOSTILE_TESTS CONFORMANCE_CLIENTS MILLRACE MILLRACE_BIN BOOTSTRAP CONTROLLERS CONFORMANCE_DIR
    memory=$logs/long/$(tree_digest)
    mkdir -p "$memory" || exit 1
    earlier_seed=$(cat "$memory/seed" 2>/dev/null)
    CHECK_SEED=${CHECK_SEED:-${earlier_seed:-$(random_seed)}}
    [ "$CHECK_SEED" = "$earlier_seed" ] || (cd "$memory" && rm -f $fresh && echo "$CHECK_SEED" >seed)
    remaining=
    for part in $long; do
        if [ -f "$memory/$part" ]; then
            cat "$memory/$part" >>"$logs/counts.txt"
            echo "$part" >>"$logs/ended.txt"
        elif among "$part" "$*"; then
            remaining="$remaining $part"
        fi
    done
    [ ! -s "$logs/ended.txt" ] || echo "passed earlier, as $memory records: $(xargs <"$logs/ended.txt")"
    run long $remaining
}

# print_verdicts PART...: lists the parts of `long` by their results. Only these were asked for.
print_verdicts() {
    passed='' failed='' unrun='' unasked=''
    for part in $long; do
        skipped=$(awk -v part="$part" '$4 == part { n += $3 } END { if (n) print " (" n " skipped)" }' \
            "$logs/counts.txt")
        case $(verdict "$part") in
        passed) passed="$passed $part$skipped" ;;
        failed) failed="$failed $part" ;;
        *) if among "$part" "$*"; then unrun="$unrun $part"; else unasked="$unasked $part"; fi ;;
        esac
    done
    echo "parts that passed:${passed:- none}"
    echo "parts that failed:${failed:- none}"
    echo "parts that could not run:${unrun:- none}"
    [ -z "$unasked" ] || echo "parts that were not asked for:$unasked"
    for part in $unrun; do
        among "$part" "${CHECK_EXCUSED:-}" || echo "0 1 0 -" >>"$logs/counts.txt"
    done
}

# How `run_part` starts a part. The part reports its own failures, so any other exit code means that it broke off.
if [ "${1:-}" = --run-part ]; then
    running=$2
    parts=$3
    "part_$running"
    exit $(($? > 128)) # a signal has ended one of its subshells
fi

# All names are checked first, because a part can take many minutes.
named=
case "$*" in
'' | basics | core | extended | all | quick | ci) ;;
long) named=$long ;;
'long '*)
    named=$(shift && echo "$*")
    for part in ${named:-"''"}; do
        among "$part" "$long" || { echo "check: long has no part $part; it has: $long" >&2; exit 2; }
    done
    ;;
*)
    for part in "$@"; do
        case "$part" in
        unit) part=gcc ;;
        container | kubernetes) named="$named chart" ;;
        basics | core | quick | ci | long | extended | all)
            echo "check: $part cannot be combined with other parts" >&2
            exit 2
            ;;
        -h | --help) exec ./check --help ;;
        --list) sed -n '/^set -u/q; 2,$s/^# \{0,1\}//p' tests/check.sh; exit 0 ;;
        esac
        among "$part" "$basics $core $extended $ci $long" ||
            { echo "check: there is no part $part; see ./check --list" >&2; exit 2; }
        named="$named $part"
    done
    ;;
esac
case ${CHECK_SEED:-1} in
0* | *[!0-9]* | ??????????*) echo "check: CHECK_SEED must be a number from 1 to 999999999" >&2; exit 2 ;;
esac
case ${CHECK_SHARE:-1/1} in
[1-9]/[1-9]) [ -z "${CHECK_SHARE:-}" ] || [ "${CHECK_SHARE%/*}" -le "${CHECK_SHARE#*/}" ] ;;
*) false ;;
esac || { echo "check: CHECK_SHARE must be K/N with 1 <= K <= N <= 9" >&2; exit 2; }
# A hash may be that of a commit that a forced push has dropped; then all files count as changed.
case ${CHECK_BASE:-} in
*[!0-9a-f]*) git rev-parse -q --verify "$CHECK_BASE" >/dev/null ;;
esac || { echo "check: CHECK_BASE names no commit" >&2; exit 2; }

# Two runs would overwrite each other's results. The lock is not inherited by a server that a run leaves behind.
if [ "${CHECK_LOCKED:-}" != "$PWD" ]; then
    CHECK_LOCKED=$PWD flock --nonblock --close --conflict-exit-code 75 "$logs" tests/check.sh "$@"
    code=$?
    [ "$code" != 75 ] || echo "check: another ./check is running in this tree" >&2
    exit "$code"
fi

for list in times counts failed cpu ended; do : >"$logs/$list.txt"; done
: >"$logs/counted"
# shellcheck disable=SC2086
case "$*" in
'' | basics) run basics $basics ;;
core) run core $core ;;
quick) run quick lint changed references ;;
ci) run_ci ;;
long | 'long '*) run_long $named ;;
extended) run extended $extended $occasional ;;
all) run all $basics $core $extended $occasional ;;
*) run total $named ;;
esac 3>&1

repeat_failures
[ -z "$memory" ] || print_verdicts "$named"
[ -f "$logs/counted" ] || { echo "check: results could not be written to $logs; is the disk full?" >&2; exit 1; }
awk '{ passed += $1; failed += $2; skipped += $3 }
    END {
        printf "%d passed, %d failed%s\n", passed, failed, (skipped > 0 ? ", " skipped " skipped" : "")
        exit failed > 0 || passed == 0
    }' "$logs/counts.txt"
