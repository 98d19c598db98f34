#!/bin/sh
# Runs tests that use systemd_machines.py on an installation of a build. They get a network, mounts, processes and a
# control group of their own.
#
#   tests/install/on_machines.sh BUILD PYTEST-ARGUMENT...
#
# Needs root, systemd's programs and a cgroup2 file system. Installs MinIO from conda-forge.
set -eu
[ "$(id -u)" = 0 ] || exec sudo "$0" "$@"
build=$(cd "${1:?a build folder}" && pwd)
shift
cd "$(dirname "$0")/../.."
tests/harness/install.sh
PYTHONPATH=tests/conformance python3 -B -c 'import stores; stores.server_program("minio")'

cgroups=$(findmnt --first-only --noheadings --output TARGET --types cgroup2)
CGROUP=$(mktemp -d "$cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)/millrace-machines.XXXXXX")
work=$(mktemp -d /tmp/millrace-machines.XXXXXX)
trap 'rm -rf --one-file-system "$work"; find "$CGROUP" -depth -type d -delete' EXIT
trap 'exit 1' INT TERM
DESTDIR=$work/installed cmake --install "$build" --prefix /usr/local >/dev/null

export PYTHONPATH="$PWD/tests/install:$PWD/tests/ordinary"
export CGROUP MILLRACE_BIN="$work/installed/usr/local/bin" TEST_WORK="$work"
unshare --net --mount --pid --fork --kill-child --mount-proc tests/harness/pytest.sh "$@"
