#!/bin/sh
# Builds the container image from the programs of a build, and writes it to standard output for `docker load` or
# `podman load`. Needs root and a mirror of Debian, but no daemon and no registry.
#
#   deploy/release/image.sh BUILD amd64|arm64 NAME:TAG >FILE
set -eu
[ $# = 3 ] || { echo "usage: deploy/release/image.sh BUILD amd64|arm64 NAME:TAG >FILE" >&2; exit 2; }
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 1' HUP INT TERM

# A store of its own leaves the machine's images alone. This driver and isolation also work inside a container.
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/images"\nrunroot = "%s/run"\n' "$work" "$work" >"$work/storage.conf"
export CONTAINERS_STORAGE_CONF="$work/storage.conf" BUILDAH_ISOLATION=chroot
"$(dirname "$0")/../container/build.sh" --engine buildah --bootstrap --build "$1" --arch "$2" --tag "$3" >&2
buildah push --quiet "$3" "docker-archive:$work/image.tar:$3" >&2
# It is not compressed, because the Podman of Debian 12 cannot load it after gzip.
cat "$work/image.tar"
