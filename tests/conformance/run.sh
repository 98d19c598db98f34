#!/bin/sh
# Holds a cluster against what others wrote: clients, command-line tools, message definitions. Prints a line per test
# and ends with `N passed, N failed, N skipped`.
#
#   tests/conformance/run.sh [PART...]    schemas roundtrip tools traps changes groups group_tools group_kills
#                                         transactions drills replicas replica_tools commands group_commands health
#                                         store_backups registry sso topic_copy
#                                         topic_undelete record_commands validation apps mirrors logins queues oauth
#                                         secure acl_commands principals access tokens quotas audit https http_api
#                                         http_api_access http_api_schema upgrade serializers quorum restores
#                                         power_failure operations balance mirror_commands mirror_kafka mirror_old_kafka
#                                         mirror_switch tiering tiering_s3 examples manual questions events dump;
#                                         all if none is given
#   tests/conformance/run.sh --except PART...    all other parts
#   tests/conformance/run.sh --share K/N         every Nth part, beginning with the Kth
#   tests/conformance/run.sh PART/STEP... [--chain] [--repeat N]    single tests: see tests/harness/README.md
#
# Without more, a local cluster of three controllers and three nodes is started from build/release and stopped at the
# end. The environment may say otherwise:
#
#   CONFORMANCE_SCALE     small (default) or full: the record counts and rounds of the long run, and what differs from
#                         another test in a setting or a client only
#   CONFORMANCE_CLIENTS   only these clients, e.g. "kcat go"
#   CONFORMANCE_LANES     how many parts run at once, each lane with a local cluster of its own (default 1)
#   CONFORMANCE_SEED      of the data set (default 1)
#   CONFORMANCE_ROUNDS    how often the drills kill (default 3, full 30)
#   BOOTSTRAP, CONTROLLERS   host:port,... of a cluster that runs; dump needs its directories too:
#   CONFORMANCE_DATA      directory,... of its nodes' logs
#   CONFORMANCE_DIR       directory of a local cluster that `millrace dev up` started; the drills need it or their own
#   CONFORMANCE_KEEP      any text: leave the cluster and its data where they are
#   MILLRACE              the command, build/release/bin/millrace by default
#
# Clients are fetched by their registries' names into build/conformance. What cannot be had is named and skipped.
set -u
cd "$(dirname "$0")/../.." || exit 1
case "${1:-}" in
-h | --help) sed -n '2,/^set -u/s/^# \{0,1\}//p' tests/conformance/run.sh; exit 0 ;;
esac
if [ "${CONFORMANCE_LANES:-1}" -gt 1 ] && [ -z "${BOOTSTRAP:-}${CONFORMANCE_DIR:-}" ]; then
    set -- "$@" -n "$CONFORMANCE_LANES" --maxschedchunk 1
fi
exec tests/harness/pytest.sh tests/conformance/test_conformance.py --parts "$@"
