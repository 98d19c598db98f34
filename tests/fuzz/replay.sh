#!/bin/sh
# Gives each fuzz target its generated seed corpus and the inputs that once broke it, and tries no new ones. Prints a
# line for each target, and ends with `N passed, N failed`.
#
#   tests/fuzz/replay.sh BUILD     a build with sanitizers, in which the target `fuzzers` is built
set -u
build=$(realpath "${1:?a build folder}")
cd "$(dirname "$0")/../.." || exit 1

out=$build/replay
rm -rf "$out"
mkdir -p "$out/seeds" && python3 -B tests/fuzz/seeds.py "$out/seeds" && "$build/bin/fuzz_seeds" "$out/seeds" || exit 1

# The limit of libFuzzer.
export ASAN_OPTIONS="${ASAN_OPTIONS:+$ASAN_OPTIONS:}max_allocation_size_mb=2048"
passed=0
failed=0
for target in $(find tests/fuzz -name 'fuzz_*.c' | sed 's|.*/fuzz_||; s|\.c$||' | sort); do
    for folder in "tests/fuzz/regressions/$target" "$out/seeds/$target"; do
        [ ! -d "$folder" ] || find "$folder" -type f
    done | sort >"$out/$target.inputs"
    # libFuzzer also begins with the empty input.
    if xargs -d '\n' -a "$out/$target.inputs" "$build/bin/fuzz_$target" /dev/null >"$out/$target.log" 2>&1; then
        passed=$((passed + 1))
        printf '%-20s ok      %6d inputs\n' "$target" "$(wc -l <"$out/$target.inputs")"
    else
        failed=$((failed + 1))
        printf '%-20s FAILED  see %s\n' "$target" "$out/$target.log"
        grep -a '^input: ' "$out/$target.log" | tail -n 1
        grep -aE 'ERROR|fatal:|runtime error|SUMMARY' "$out/$target.log" | head -n 8
    fi
done

echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
