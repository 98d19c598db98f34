#!/bin/sh
# Cross-compiles the three programs for ARM64, with warnings as errors, and sends a first message under qemu.
#
#   tests/install/arm64.sh
#
# Debian's ARM64 libraries are unpacked into build/arm64/root when their list changes. Needs the packages mmdebstrap,
# g++-aarch64-linux-gnu and qemu-user, and a mirror of Debian.
set -eu
cd "$(dirname "$0")/../.."
work=$(pwd)/build/arm64
root=$work/root
# shellcheck source=/dev/null
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")

wanted=$(deploy/packages.sh libraries)
if [ "$(cat "$root/libraries.txt" 2>/dev/null)" != "$wanted" ]; then
    libraries=$wanted
    set -- "deb http://deb.debian.org/debian $suite main"
    if [ "$suite" = bookworm ]; then
        set -- "$@" "deb http://deb.debian.org/debian bookworm-backports main"
        libraries=$(echo "$libraries" | sed 's,libraft-dev,&/bookworm-backports libraft0/bookworm-backports,')
    fi
    rm -rf "$root" "$root.new"
    mkdir -p "$work"
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include="libc6-dev libstdc++6 $libraries" \
        "$suite" "$root.new" "$@"
    # Absolute links would lead to this machine's own libraries.
    find "$root.new" -type l -lname '/*' | while read -r link; do
        ln -sfnr "$root.new$(readlink "$link")" "$link"
    done
    echo "$wanted" >"$root.new/libraries.txt"
    mv "$root.new" "$root"
fi

export CFLAGS=-g0 # nobody debugs this build
PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig \
    cmake -G Ninja -B "$work/out" -DMILLRACE_WERROR=ON -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 \
    -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ -DCMAKE_SYSROOT="$root" \
    -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER >/dev/null
ninja -C "$work/out" -j "$(nproc)" millrace millrace-controller millrace-node

data=$(mktemp -d)
servers=
# shellcheck disable=SC2086
trap '[ -z "$servers" ] || kill $servers; wait; cat "$data"/*.log; rm -rf "$data"' EXIT
read -r controller node <<END
$(python3 -c 'import socket; both = [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]
print(*("127.0.0.1:%d" % one.getsockname()[1] for one in both))')
END

# serve ROLE OPTION...
serve() {
    role=$1
    shift
    qemu-aarch64 -L "$root" "$work/out/bin/millrace-$role" --set "controller.quorum.voters=101@$controller" \
        --set http.port=0 "$@" 2>"$data/$role.log" &
    servers="$! $servers"
}
millrace() { qemu-aarch64 -L "$root" "$work/out/bin/millrace" --bootstrap "$node" --timeout 120 "$@"; }

serve controller --set node.id=101 --set "listeners=CONTROLLER://$controller" --set "metadata.log.dir=$data/controller"
serve node --set node.id=1 --set "listeners=PLAINTEXT://$node" --set "log.dirs=$data/node"
millrace status --wait
millrace topic create hello
for codec in none gzip snappy lz4 zstd; do
    echo "$codec" | millrace produce hello --compression "$codec"
done
test "$(millrace consume hello --from beginning --exit | xargs)" = "none gzip snappy lz4 zstd"
echo "arm64: a first message works under qemu"
