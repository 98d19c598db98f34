#!/bin/sh
# Which lines of storage-node/ and controller/ do seeds of the default workload reach?
#
#   tests/sim/coverage.sh [SEEDS [JOBS]]      by default 2,000 seeds on all processors
#
# Builds the simulator with gcov's counters in build/coverage, runs seeds 1..SEEDS and prints the coverage of each file.
# Fails if a seed does, below 85 % overall, or if a file below 60 % has no reason in coverage_reasons.txt. The lines
# that were missed are listed in build/coverage/missed.txt, the simulator's output is in build/coverage/seeds.log.
set -eu
cd "$(dirname "$0")/../.."
seeds=${1:-2000}
jobs=${2:-$(nproc)}
work=build/coverage

# Only the measured folders get counters, so that the run takes little longer than one of the release build.
flags="-O2 -fno-early-inlining --coverage '-fprofile-filter-files=/(storage-node|controller)/'"

mkdir -p "$work"
if ! { cmake -G Ninja -B "$work" -DCMAKE_C_COMPILER=gcc -DCMAKE_BUILD_TYPE=Coverage -DMILLRACE_TESTS=ON \
    -DMILLRACE_WERROR=OFF "-DCMAKE_C_FLAGS_COVERAGE=$flags" -DCMAKE_EXE_LINKER_FLAGS=--coverage &&
    ninja -C "$work" -j "$jobs" millrace-sim; } >"$work/build.log" 2>&1; then
    tail -n 30 "$work/build.log"
    exit 1
fi
find "$work" -name '*.gcda' -delete
status=0
"$work/bin/millrace-sim" --seeds "1..$seeds" --jobs "$jobs" >"$work/seeds.log" 2>&1 || status=1
python3 -B tests/sim/coverage.py "$work" || status=1
grep -E '^(seed [0-9]+ failed|never reached|cluster):' "$work/seeds.log" || true
exit "$status"
