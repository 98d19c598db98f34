#!/bin/sh
# Installs the packages that Millrace needs, and only those that are missing: Debian's, and for `extended` some of
# PyPI's, which go to build/tools, and of npm's, which go to node_modules beside their package.json.
#
#   deploy/packages.sh build        what ./start needs beside the compilers: the libraries, ninja
#   deploy/packages.sh basics       what ./check needs beside that: cmocka, and in build/pytest PyPI's pytest and client
#   deploy/packages.sh check        what ./check core needs beside those: more clients and their toolchains
#   deploy/packages.sh extended     what ./check extended needs beside those: other compilers, linters, packaging tools
#   deploy/packages.sh container    what ./check container needs: Podman, Docker, and conda-forge's Compose
#   deploy/packages.sh chart        what ./check chart needs: conda-forge's Helm and control plane of Kubernetes
#   deploy/packages.sh kubernetes   what ./check kubernetes needs: containerd, and conda-forge's Kubernetes
#   deploy/packages.sh release      what deploy/release.sh needs; `deb` and `bundle` are parts of it
#   deploy/packages.sh list WHAT    only names those that are missing
#   deploy/packages.sh count WHAT   only says how many are needed
#   deploy/packages.sh libraries    names the libraries that the programs link
#
# It installs no compiler that is newer than Debian's, and neither Java, Go nor Node.js: see deploy/toolchain.sh.
# The Raft library comes from bookworm-backports (bookworm's own 0.15.0 loses committed entries, see
# docs/decisions/); on trixie and later it is in main. Exit status 0: everything is there.
set -eu
cd "$(dirname "$0")/.."

only=
case "${1:-}" in
list | count) only=$1; shift ;;
esac
what=${1:-build}
# gcc has libbacktrace. ca-certificates and python3-venv: deploy/toolchain.sh.
build="gcc make ninja-build pkg-config ca-certificates python3-venv"
build="$build libuv1-dev libraft-dev libisal-dev zlib1g-dev liblz4-dev"
build="$build libzstd-dev libsnappy-dev libssl-dev libmicrohttpd-dev libgnutls28-dev libre2-dev rapidjson-dev"
build="$build libcsv-dev libcurl4-openssl-dev libexpat1-dev libprotobuf-dev libprotoc-dev"
# mold links the tests.
basics="libcmocka-dev mold"
# g++: the upgrade tests. patch: the bugs of tests/sim/planted. zstd and openssl: the data in tests/released.
check="$basics g++ kcat git iproute2 patch zstd openssl"
# e2fsprogs, xfsprogs and mount: the file systems that tests/hostile fills up or cuts the power of.
extended="clang-22 libclang-rt-22-dev e2fsprogs xfsprogs mount"
# The shells whose completions are tried, what checks manual pages, and systemd's lists of system calls.
extended="$extended fish mandoc zsh systemd"
# What finds the first process of a machine in tests/install/recipe.py.
extended="$extended procps"
# What the examples of the manual call.
extended="$extended curl"
# Debian packages, an empty Debian to install them on, the Python wheel, the build for ARM64.
deb="build-essential debhelper"
bundle="patchelf"
release="$deb $bundle buildah mmdebstrap clang-22 binutils-aarch64-linux-gnu"
extended="$extended $release lintian qemu-user"
# What tests/lint/tools.py runs, beside tests/lint/requirements.txt.
extended="$extended clang-tidy-22 shellcheck node-typescript"
# The browser of tests/console, and the fonts of its screenshots.
extended="$extended chromium-headless-shell fonts-inter fonts-dejavu-core"
# What builds the container image without a daemon, and runs it.
container="buildah runc"
extended="$extended $container"

. /etc/os-release
case "$what" in
build) wanted=$build ;;
basics) wanted="$build $basics" ;;
check | chart) wanted="$build $check" ;;
extended) wanted="$build $check $extended" ;;
container) wanted="$build $check $container mmdebstrap podman iptables" ;;
kubernetes) wanted="$build $check $container mmdebstrap nftables" ;;
deb) wanted="$build $deb" ;;
bundle) wanted="$build $bundle" ;;
release) wanted="$build $release" ;;
libraries) echo "$build" | tr ' ' '\n' | grep -- '-dev$' | xargs; exit 0 ;;
*) echo "usage: $0 [list|count] build|basics|check|extended|chart|container|kubernetes|release" >&2; exit 2 ;;
esac

installed() { dpkg-query -W -f '${Status}' "$1" 2>/dev/null | grep -q '^install ok installed'; }

# A toolchain that is on the PATH by other means than a package serves as well.
satisfied() {
    case "$1" in
    python3-venv) python3 -c 'import ensurepip, venv' 2>/dev/null ;;
    node-typescript) command -v tsc >/dev/null 2>&1 ;;
    # Where the package is too old, it may have been built from source.
    libraft-dev) pkg-config --atleast-version=0.22 raft 2>/dev/null ;;
    *) installed "$1" ;;
    esac
}

# pytest and Python's checkers, which Debian has old versions of or none.
python_tools() {
    case "$what" in basics | check | extended | chart | container | kubernetes) tests/harness/install.sh ;; esac
    wanted_tools=tests/lint/requirements.txt
    [ "$what" = extended ] && ! cmp -s "$wanted_tools" build/tools/requirements.txt || return 0
    echo "packages: installing $(tr '\n' ' ' <"$wanted_tools")"
    python3 -m venv --clear build/tools
    build/tools/bin/pip install -q --disable-pip-version-check -r "$wanted_tools"
    cp "$wanted_tools" build/tools/requirements.txt
}

# What builds, checks and tests the web console, in the versions of its lock files.
node_tools() {
    [ "$what" = extended ] || return 0
    for folder in controller/console/web tests/console; do
        ! cmp -s "$folder/package-lock.json" "$folder/node_modules/.installed" || continue
        echo "packages: installing those of $folder/package.json"
        (cd "$folder" && npm ci --loglevel=error)
        cp "$folder/package-lock.json" "$folder/node_modules/.installed"
    done
}

workflow_tools() {
    [ "$what" != extended ] || deploy/conda_forge.sh build/actionlint actionlint=1.7
}

# unpack FOLDER PACKAGE...: for container engines. Installing one would start a daemon, change the firewall, and
# replace another edition.
unpack() (
    [ ! -f "$1/.installed" ] || exit 0
    mkdir -p "$1"
    cd "$1"
    shift
    apt-get download -qq "$@"
    for archive in *.deb; do dpkg-deb --extract "$archive" .; done
    rm ./*.deb
    touch .installed
)

# Debian has no packages of Helm and of Kubernetes' servers.
kubernetes_tools() {
    set -- kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm=4 etcd
    [ "$what" != chart ] || deploy/conda_forge.sh build/control-plane "$@"
    [ "$what" = kubernetes ] || return 0
    deploy/conda_forge.sh build/kubernetes "$@" kubernetes-node=1.34 coredns minio-server=2025.01.20
    unpack build/containerd containerd containernetworking-plugins
}

container_tools() {
    [ "$what" = container ] || return 0
    deploy/conda_forge.sh build/compose docker-compose=2
    if [ "${VERSION_CODENAME:-}" = bookworm ]; then
        unpack build/docker docker.io containerd
    else
        unpack build/docker docker.io containerd docker-cli
    fi
}

missing=
for package in $wanted; do
    satisfied "$package" || missing="$missing $package"
done
case "$only" in
list) echo $missing; exit 0 ;;
count) echo "$wanted" | wc -w; exit 0 ;;
esac
case "$what" in
check | chart | container | kubernetes) tools="javac mvn" ;;
extended) tools="javac mvn go npm" ;;
*) tools= ;;
esac
for tool in $tools; do
    command -v "$tool" >/dev/null ||
        { echo "packages: $tool is missing; deploy/toolchain.sh FOLDER tests installs it" >&2; exit 1; }
done
if [ -z "$missing" ]; then
    python_tools
    node_tools
    workflow_tools
    container_tools
    kubernetes_tools
    echo "packages: all present"
    exit 0
fi
# ccache only saves time, so it comes with other packages of the checks, and is never a reason to install by itself.
case " $wanted " in
*" libcmocka-dev "*) command -v ccache >/dev/null 2>&1 || missing="$missing ccache" ;;
esac
echo "packages: installing$missing"

as_root=
if [ "$(id -u)" != 0 ]; then
    command -v sudo >/dev/null 2>&1 || { echo "packages: not root and no sudo; install as root:$missing" >&2; exit 1; }
    as_root=sudo
fi
if [ "${VERSION_CODENAME:-}" = bookworm ] && ! apt-cache policy 2>/dev/null | grep -q bookworm-backports; then
    mirror=$(sed -n 's/^URIs: *//p; s/^deb  *\(\[[^]]*\] *\)\{0,1\}\(http[^ ]*\).*/\2/p' \
        /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources 2>/dev/null | grep '/debian/*$' | head -n 1)
    [ -n "$mirror" ] || { echo "packages: no Debian mirror in /etc/apt; add bookworm-backports by hand" >&2; exit 1; }
    echo "deb $mirror bookworm-backports main" | $as_root tee /etc/apt/sources.list.d/millrace-backports.list >/dev/null
fi
export DEBIAN_FRONTEND=noninteractive
$as_root apt-get update -q >/dev/null
# On bookworm these come from its backports, with what they depend on.
plain=
newer=
for package in $missing; do
    case "${VERSION_CODENAME:-}/$package" in
    bookworm/libraft-dev) newer="$newer $package" ;;
    *) plain="$plain $package" ;;
    esac
done
# shellcheck disable=SC2086
[ -z "$plain" ] || $as_root apt-get install -y -q --no-install-recommends $plain >/dev/null
# shellcheck disable=SC2086
[ -z "$newer" ] || $as_root apt-get install -y -q --no-install-recommends -t bookworm-backports $newer >/dev/null
for package in $missing; do
    satisfied "$package" || { echo "packages: $package is still missing after installation" >&2; exit 1; }
done
python_tools
node_tools
workflow_tools
container_tools
kubernetes_tools
echo "packages: done"
