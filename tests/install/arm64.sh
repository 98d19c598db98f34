#!/bin/sh
# Cross-compiles the three programs for ARM64, and sends a first message under qemu. Needs the package qemu-user.
#
#   tests/install/arm64.sh
set -eu
cd "$(dirname "$0")/../.."
deploy/release/cross_build.sh
work=$(pwd)/build/arm64
root=$work/root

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
