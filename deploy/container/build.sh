#!/bin/sh
# Builds the container image from deploy/container/Containerfile.
#
#   deploy/container/build.sh [OPTION...]
#
#   --tag NAME        the image's name (millrace:VERSION and millrace:latest)
#   --engine NAME     docker, podman or buildah (the first of these that is installed)
#   --build FOLDER    take the programs of this build, made on Debian 12, instead of compiling them in a container
#   --arch NAME       amd64 or arm64, if not this machine's; needs an emulator, see deploy/release/with_arm64.sh
#   --base IMAGE      the Debian 12 image to start from
#   --bootstrap       make that image with mmdebstrap from a Debian mirror, so that no registry is needed
set -eu
folder=$(pwd)
cd "$(dirname "$0")/../.."

fail() { echo "build.sh: $1" >&2; exit 2; }

version=$(sed -n 's/^#define MILLRACE_VERSION "\(.*\)"/\1/p' common/base/version.h)
tag='' engine='' build='' arch='' strip=strip base='' bootstrap=''
while [ $# -gt 0 ]; do
    case "$1" in
    --tag | --engine | --build | --arch | --base) [ $# -ge 2 ] || fail "$1 needs a value" ;;
    esac
    case "$1" in
    --tag) tag=$2; shift ;;
    --engine) engine=$2; shift ;;
    --build) build=$(cd "$folder" && cd "$2" && pwd); shift ;;
    --arch) arch=$2; shift ;;
    --base) base=$2; shift ;;
    --bootstrap) bootstrap=yes ;;
    -h | --help) sed -n '/^set -eu/q; 2,$s/^# \{0,1\}//p' deploy/container/build.sh; exit 0 ;;
    *) fail "unknown option $1" ;;
    esac
    shift
done
case "$arch" in
'') ;;
amd64) strip=x86_64-linux-gnu-strip ;;
arm64) strip=aarch64-linux-gnu-strip ;;
*) fail "--arch is amd64 or arm64, not $arch" ;;
esac
[ -n "$engine" ] || engine=$(command -v docker || command -v podman || command -v buildah) ||
    fail "install docker, podman or buildah"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Like debian:bookworm-slim: the essential packages and apt, without manuals and translations.
if [ -n "$bootstrap" ]; then
    base=localhost/millrace-base:bookworm
    mkdir "$work/base"
    mmdebstrap --quiet --variant=apt --include=passwd --dpkgopt=force-unsafe-io \
        ${arch:+"--architectures=$arch" --skip=check/qemu} \
        --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/info/*' \
        --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
        --dpkgopt='path-include=/usr/share/doc/*/copyright' --skip=output/dev \
        --customize-hook="rm \"\$1/etc/hostname\" \"\$1/etc/resolv.conf\"" bookworm "$work/base/root.tar"
    printf '%s\n' 'FROM scratch' 'ADD root.tar /' 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' \
        >"$work/base/Dockerfile"
    "$engine" build ${arch:+"--platform=linux/$arch"} --tag "$base" "$work/base"
fi

set -- --tag "${tag:-millrace:$version}" --label "org.opencontainers.image.version=$version"
[ -n "$tag" ] || set -- "$@" --tag millrace:latest
[ -z "$arch" ] || set -- "$@" "--platform=linux/$arch"
[ -z "$base" ] || set -- "$@" --build-arg "BASE=$base"
if [ -n "$build" ]; then
    install -D -t "$work/programs" "$build/bin/millrace" "$build/bin/millrace-controller" "$build/bin/millrace-node"
    "$strip" --strip-debug "$work/programs"/* # as in the Containerfile
    set -- "$@" --build-context "programs=$work/programs"
fi
"$engine" build --file deploy/container/Containerfile "$@" .
echo "image: ${tag:-millrace:$version}"
