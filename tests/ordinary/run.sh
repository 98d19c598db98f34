#!/bin/sh
# Takes a cluster with a store and a standby through a team's ordinary events, under load. Prints a line per event and
# ends with `N passed, N failed, N skipped`.
#
#   tests/ordinary/run.sh [EVENT...]        these events in this order; default: all
#   tests/ordinary/run.sh EVENT... --repeat N    the same N times, each time with new sites
#   tests/ordinary/run.sh --list            the events
#   tests/ordinary/run.sh --soak MINUTES    only the load, with each server's memory over time
#   tests/ordinary/run.sh --alerts [NAME...]  rule_tests.py, and troubles.py, whose alerts must fire and clear
#
# Environment:
#
#   ORDINARY_SEED        repeats the order of the events and the choice of servers
#   ORDINARY_PREVIOUS    folder of the previous release's programs; by default they are built from git
#   MILLRACE_BIN         folder of the programs, build/release/bin by default
set -u
cd "$(dirname "$0")/../.." || exit 1
case "${1:-}" in
-h | --help) sed -n '2,/^set -u/s/^# \{0,1\}//p' tests/ordinary/run.sh; exit 0 ;;
esac
exec tests/harness/pytest.sh tests/ordinary/test_ordinary.py --events "$@"
