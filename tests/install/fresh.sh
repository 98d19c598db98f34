#!/bin/sh
# Installs Millrace as the manual says, on a fresh Debian that knows nothing of this checkout, and types the manual's
# first five minutes there.
#
#   tests/install/fresh.sh packages FOLDER     from the Debian packages in FOLDER
#   tests/install/fresh.sh clone URL           from a clone of URL, built by the manual's commands
#
# SUITE (bookworm) is the release of Debian; its empty system is kept in build/fresh for the next time. Needs root, the
# package mmdebstrap and a mirror of Debian. A clone also needs PyPI and conda-forge.
set -eu
cd "$(dirname "$0")/../.."
what=${1:?packages or clone}
source=${2:?a folder or a URL}
suite=${SUITE:-bookworm}
base=build/fresh/$suite.tar

if [ ! -f "$base" ]; then
    echo "fresh: making an empty $suite"
    mkdir -p build/fresh
    mmdebstrap --quiet --variant=minbase --include=ca-certificates,sudo "$suite" "$base.new.tar"
    mv "$base.new.tar" "$base"
fi
root=$(mktemp -d /tmp/millrace-fresh.XXXXXX)
trap 'rm -rf --one-file-system "$root"' EXIT
tar -x -f "$base" -C "$root"
cp /etc/resolv.conf "$root/etc/"

# The commands below a heading of a page, up to the next one: a file for each block, numbered.
blocks() {
    awk -v heading="## $1" -v folder="$2" '
        /^## / { within = $0 == heading }
        within && /^```/ { open = !open; if (open) file = sprintf("%s/%02d", folder, ++count); next }
        within && open { print >file }' "$3"
}

# In the fresh system, with processes and mounts of its own. Network: "host", or "own", where all ports are free.
within() {
    network=$1
    shift
    if [ "$network" = host ]; then network=; else network=--net; fi
    export network
    # shellcheck disable=SC2016
    unshare --mount --pid --fork --kill-child ${network:+"$network"} sh -euc '
        root=$1; shift
        [ -z "$network" ] || ip link set lo up
        mount -t proc proc "$root/proc"
        mount --rbind /dev "$root/dev"
        mount -t tmpfs tmpfs "$root/dev/shm"
        exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 \
            DEBIAN_FRONTEND=noninteractive chroot "$root" "$@"' sh "$root" "$@"
}

mkdir -p "$root/readme/install" "$root/readme/minutes"
blocks Install "$root/readme/install" docs/installation.md
blocks "The first five minutes" "$root/readme/minutes" docs/tasks.md
# Before the manual's last block stops the cluster: records of all sizes, each to a partition that has been quiet.
last=$(find "$root/readme/minutes" -type f | sort | tail -n 1)
mv "$last" "$last.b"
cat >"$last.a" <<'END'
millrace topic create sizes --partitions 1
for size in 1 1000 200000 300000 1000000; do
    sleep 1
    head -c $size /dev/zero | tr '\0' x | millrace produce sizes --timeout 20 -X delivery.timeout.ms=20000
done
test "$(millrace consume sizes --exit -f '%S ')" = '1 1000 200000 300000 1000000 '
END
printf 'APT::Get::Assume-Yes "true";\n' >"$root/etc/apt/apt.conf.d/yes"
# It is thrown away in the end: no sync for each file.
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe"
cat >"$root/readme/run" <<'END'
#!/bin/sh
# Types the blocks of a folder, one after the other, in one shell.
set -e
for block in "$@"; do
    sed 's/^/$ /' "$block"
    case "$(cat "$block")" in
    # A member of a group reads until somebody stops it.
    *"--group readers"*) timeout 10 sh -c "exec $(cat "$block")" || [ $? = 124 ] ;;
    *) . "$block" ;;
    esac
done
END

begin=$(date +%s)
within host apt-get update -q >/dev/null
case "$what" in
packages)
    cp "$source"/millrace*.deb "$root/readme/"
    rm -f "$root"/readme/*dbgsym*
    within host sh -c 'cd /readme && sh -ex install/01' >"$root/readme/log" 2>&1 ||
        { tail -n 40 "$root/readme/log"; exit 1; }
    # The configuration is closed by an installation, and again by an upgrade that finds it open.
    cat >"$root/readme/closed" <<'END'
set -ex
cd /etc/millrace
closed() { test "$(stat -c '%U:%G %a' controller.properties node.properties | uniq)" = 'root:millrace 640'; }
closed
chgrp root controller.properties node.properties
chmod 644 controller.properties node.properties
dpkg --install /readme/millrace*.deb
closed
END
    within host sh /readme/closed >"$root/readme/log" 2>&1 || { tail -n 40 "$root/readme/log"; exit 1; }
    ;;
clone)
    within host apt-get install -q --no-install-recommends git >/dev/null
    [ "${source#/}" = "$source" ] || source=file://$source
    case "$source" in
    file://*) git clone -q --bare --depth 1 "$source" "$root${source#file://}" ;;
    esac
    # The toolchain is downloaded over HTTPS, perhaps from a proxy that only this machine's own authorities certify.
    cp -R /usr/local/share/ca-certificates "$root/usr/local/share/"
    within host update-ca-certificates >/dev/null
    order="04"
    [ "$suite" != bookworm ] || order="03 04"
    cat >"$root/readme/clone" <<'END'
set -ex
export CFLAGS=-g0 # nobody debugs this build
git clone --depth 1 "$1" /millrace
cd /millrace
shift
for block in "$@"; do
    . "/readme/install/$block"
done
END
    # shellcheck disable=SC2086
    within host sh /readme/clone "$source" $order >"$root/readme/log" 2>&1 || { tail -n 40 "$root/readme/log"; exit 1; }
    if grep -A 8 'warning: .*\[-W' "$root/readme/log"; then
        echo "fresh: the compiler of $suite has warnings"
        exit 1
    fi
    ;;
*) echo "fresh: packages or clone, not $what" >&2; exit 2 ;;
esac
echo "fresh: installed from $what in $(($(date +%s) - begin)) s"

within host apt-get install -q --no-install-recommends kcat >/dev/null 2>&1
within host useradd --create-home somebody
within own su - somebody -c 'sh /readme/run /readme/minutes/*' >"$root/readme/log" 2>&1 ||
    { cat "$root/readme/log"; echo "fresh: the manual's first five minutes do not work"; exit 1; }
cat "$root/readme/log"
# All 3000 orders, though a node was killed meanwhile.
grep -qx 3000 "$root/readme/log" || { echo "fresh: orders are missing"; exit 1; }
echo "fresh: the manual's first five minutes work on a fresh $suite"
