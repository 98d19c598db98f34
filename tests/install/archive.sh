#!/bin/sh
# Runs the archive in a root that has nothing but glibc 2.34, with its own network and processes. Needs root.
#
#   tests/install/archive.sh BUILD|ARCHIVE
set -eu
archive=$(realpath "${1:?a build folder or an archive}")
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

[ -f "$archive" ] || archive=$(deploy/release/archive.sh "$archive" "$work")
deploy/conda_forge.sh build/glibc sysroot_linux-64=2.34
modules=tests/conformance:tests/conformance/clients
PYTHONPATH=$modules python3 -B -c 'import stores; stores.server_program("minio")'
as_root=
[ "$(id -u)" = 0 ] || as_root=sudo
# shellcheck disable=SC2016
$as_root env PYTHONPATH=$modules unshare --net --mount --pid --fork --kill-child --mount-proc sh -euc '
    ip link set lo up
    mount -t tmpfs tmpfs "$2"
    exec python3 -B tests/install/archive.py "$@"' sh "$archive" "$(mktemp -d -p "$work")"
