#!/bin/sh
# Runs the archive in a root that has nothing but glibc 2.34, with its own network and processes. Needs root.
#
#   tests/install/archive.sh BUILD|ARCHIVE [TEST...]
set -eu
archive=$(realpath "${1:?a build folder or an archive}")
shift
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

[ -f "$archive" ] || archive=$(deploy/release/archive.sh "$archive" "$work")
deploy/conda_forge.sh build/glibc sysroot_linux-64=2.34
tests/harness/install.sh
PYTHONPATH=tests/conformance:tests/conformance/clients python3 -B -c 'import stores; stores.server_program("minio")'
as_root=
[ "$(id -u)" = 0 ] || as_root=sudo
# shellcheck disable=SC2016
$as_root env TEST_ARCHIVE="$archive" TEST_WORK="$(mktemp -d -p "$work")" \
    unshare --net --mount --pid --fork --kill-child --mount-proc sh -euc '
    ip link set lo up
    mount -t tmpfs tmpfs "$TEST_WORK"
    exec tests/harness/pytest.sh tests/install/archive.py --step "$@"' sh "$@"
