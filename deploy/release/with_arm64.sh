#!/bin/sh
# Runs a command, as root, so that it can execute ARM64 programs, also inside a chroot.
#
#   deploy/release/with_arm64.sh COMMAND...
#
# If the machine has no handler for them, qemu becomes the handler within a user namespace, which needs Linux 6.7. The
# machine's own handlers are never changed.
set -eu
handlers=/proc/sys/fs/binfmt_misc
qemu=$(realpath -m "$(dirname "$0")/../../build/qemu")

if [ "$1" = --in-namespace ]; then
    shift
    mount -t binfmt_misc binfmt_misc $handlers ||
        { echo "with_arm64.sh: this needs Linux 6.7, or the package qemu-user-static" >&2; exit 1; }
    grep '^:' "$qemu/usr/lib/binfmt.d/qemu-aarch64.conf" | sed "s|:/usr/|:$qemu/usr/|" >$handlers/register
fi
if grep -qsx enabled $handlers/qemu-aarch64; then
    exec "$@"
fi

# The package is only unpacked, because installing it registers handlers for the whole machine.
if [ ! -d "$qemu" ]; then
    rm -rf "$qemu.new"
    mkdir -p "$qemu.new"
    (cd "$qemu.new" && apt-get download -qq qemu-user-static &&
        dpkg-deb --fsys-tarfile ./*.deb | tar -x --wildcards '*aarch64[-.]*' && rm ./*.deb)
    chown -R --reference="${qemu%/*}" "$qemu.new"
    mv "$qemu.new" "$qemu"
fi

# Packages create files of several users, and only a process outside a namespace can map more than one id into it.
(
    while [ "$(readlink /proc/$$/ns/user)" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.1; done
    for map in gid_map uid_map; do
        awk '{ print $1, $1, $3 }' /proc/self/$map >/proc/$$/$map || kill $$
    done
) &
# shellcheck disable=SC2016
exec unshare --user sh -c '
    until grep -q . /proc/self/uid_map; do sleep 0.1; done
    exec unshare --mount --pid --fork --kill-child --mount-proc "$0" --in-namespace "$@"' "$0" "$@"
