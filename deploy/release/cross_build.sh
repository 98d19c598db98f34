#!/bin/sh
# Cross-compiles the three programs for ARM64 into build/arm64/out/bin, with warnings as errors.
#
#   deploy/release/cross_build.sh
#
# Debian's ARM64 libraries are unpacked into build/arm64/root when their list changes. Needs a mirror of Debian, and the
# packages mmdebstrap, clang-22 and binutils-aarch64-linux-gnu. Debian's cross compiler of GCC is too old.
set -eu
cd "$(dirname "$0")/../.."
work=$(pwd)/build/arm64
root=$work/root
# shellcheck source=/dev/null
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")

wanted="libstdc++-12-dev $(deploy/packages.sh libraries)"
if [ "$(cat "$root/libraries.txt" 2>/dev/null)" != "$wanted" ]; then
    libraries=$wanted
    set -- "deb http://deb.debian.org/debian $suite main"
    if [ "$suite" = bookworm ]; then
        set -- "$@" "deb http://deb.debian.org/debian bookworm-backports main"
        libraries=$(echo "$libraries" | sed 's,libraft-dev,&/bookworm-backports libraft0/bookworm-backports,')
    fi
    rm -rf "$root" "$root.new"
    mkdir -p "$work"
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include="$libraries" \
        "$suite" "$root.new" "$@"
    # Absolute links would lead to this machine's own libraries.
    find "$root.new" -type l -lname '/*' | while read -r link; do
        ln -sfnr "$root.new$(readlink "$link")" "$link"
    done
    echo "$wanted" >"$root.new/libraries.txt"
    mv "$root.new" "$root"
fi

export CFLAGS=-g0 # the programs are released without debug information
export CXXFLAGS=-Wno-deprecated-declarations # which clang finds inside libstdc++ 12
PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig \
    cmake -G Ninja -B "$work/out" -DMILLRACE_WERROR=ON -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 \
    -DCMAKE_C_COMPILER=clang-22 -DCMAKE_CXX_COMPILER=clang++-22 -DCMAKE_SYSROOT="$root" \
    -DCMAKE_C_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_CXX_COMPILER_TARGET=aarch64-linux-gnu \
    -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER >/dev/null
ninja -C "$work/out" -j "$(nproc)" millrace millrace-controller millrace-node
