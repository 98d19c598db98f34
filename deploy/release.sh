#!/bin/sh
# Builds a release of this tree: the Debian packages, the archive, the Python wheel, the container images for x86-64 and
# ARM64, the Helm chart, and their SHA256SUMS. It publishes nothing.
#
#   deploy/release.sh [FOLDER]
#
# FOLDER, by default build/millrace-VERSION, must not exist, and appears only when everything is built. Needs Debian 12
# on x86-64, and root or sudo. It installs its tools from Debian and conda-forge, and uses no image registry.
set -eu
root=$(realpath "$(dirname "$0")/..")

fail() { echo "release.sh: $1" >&2; exit 2; }
step() { echo "release: $1"; }

case "$#:${1:-}" in
1:-h | 1:--help) sed -n '/^set -eu/q; 2,$s/^# \{0,1\}//p' "$0"; exit 0 ;;
0: | 1:[!-]*) ;;
*) fail "usage: deploy/release.sh [FOLDER]" ;;
esac
version=$(sed -n 's/^#define MILLRACE_VERSION "\(.*\)"/\1/p' "$root/common/base/version.h")
folder=$(realpath -m "${1:-$root/build/millrace-$version}")
cd "$root"
[ ! -e "$folder" ] || fail "$folder exists: remove it, or name another folder"
# shellcheck source=/dev/null
[ "$(. /etc/os-release && echo "${VERSION_CODENAME:-}") $(uname -m)" = "bookworm x86_64" ] ||
    fail "a release is built on Debian 12 (x86-64), whose libraries the archive and the images contain"
[ "$(grep -cxF -e "version: $version" -e "appVersion: $version" deploy/helm/millrace/Chart.yaml)" = 2 ] ||
    fail "set version and appVersion in deploy/helm/millrace/Chart.yaml to $version"
as_root=
[ "$(id -u)" = 0 ] || as_root=sudo
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH
umask 022

mkdir -p "$(dirname "$folder")"
work=$(mktemp -d "$folder.incomplete.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

step tools
deploy/packages.sh release
deploy/conda_forge.sh build/helm kubernetes-helm=4
$as_root deploy/release/with_arm64.sh true # fails now, not after the compilers

step "programs for x86-64"
build=build/amd64
cmake --preset release -B $build >/dev/null
ninja -C $build -j "$(nproc)" millrace millrace-controller millrace-node pages
step archive
deploy/release/archive.sh $build "$work" >/dev/null
step wheel
python3 -B deploy/python/wheel.py $build "$work" >/dev/null
step "Debian packages"
deploy/deb.sh --build $build "$work"
step chart
build/helm/bin/helm package deploy/helm/millrace --destination "$work" >/dev/null
mv "$work/millrace-$version.tgz" "$work/millrace-$version-chart.tgz"
step "image for x86-64"
$as_root deploy/release/image.sh $build amd64 "millrace:$version" >"$work/millrace-$version-image-amd64.tar"

step "programs for ARM64"
deploy/release/cross_build.sh
step "image for ARM64"
$as_root deploy/release/with_arm64.sh deploy/release/image.sh build/arm64/out arm64 "millrace:$version" \
    >"$work/millrace-$version-image-arm64.tar"

(cd "$work" && sha256sum millrace* >SHA256SUMS)
chmod 755 "$work"
mv -T "$work" "$folder"
step "complete in $folder"
ls -1sh "$folder"
