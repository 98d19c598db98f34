#!/bin/sh
# Real processes under hostile peers and poor conditions: release builds of node and controller, started by the tests,
# attacked, frozen, cheated about the time, robbed of their disks. Prints a line per test and ends with
# `N passed, N failed, N skipped`.
#
#   tests/hostile/run.sh [PART...]    peers wide disk moves stop pauses clocks dead lost dirs faults power damage files
#                                     kafka verdicts silent; default: all
#   tests/hostile/run.sh --share K/N  every Nth part, beginning with the Kth
#   tests/hostile/run.sh PART/STEP... [--chain] [--repeat N]    single tests: see tests/harness/README.md
#
# The environment may say otherwise:
#
#   HOSTILE_SCALE    small (default, what ./check runs) or full: the long form, which holds neighbours to 2x of their
#                    quiet p99 and pauses for up to 30 s
#   HOSTILE_DIR      where they keep their files (default build/hostile)
#   HOSTILE_TESTS    only tests whose names contain one of these words
#   HOSTILE_KEEP     any text: leave the files where they are
#   MILLRACE_BIN     folder of the programs, build/release/bin by default
set -u
cd "$(dirname "$0")/../.." || exit 1
case "${1:-}" in
-h | --help) sed -n '2,/^set -u/s/^# \{0,1\}//p' tests/hostile/run.sh; exit 0 ;;
esac
for word in ${HOSTILE_TESTS:-}; do
    set -- "$@" --step "*$word*"
done
exec tests/harness/pytest.sh tests/hostile/test_hostile.py --parts "$@"
