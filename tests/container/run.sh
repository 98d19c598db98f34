#!/bin/sh
# Builds the image from the programs of a build, without a registry, and runs suites on it.
#
#   tests/container/run.sh BUILD SUITE[/TEST]...
#
#   image         the image in Docker, Podman, Compose and Testcontainers; needs deploy/packages.sh container
#
# These need no image and no pods:
#
#   launcher      millrace server and the command's default addresses
#   hooks         the chart's scaling hooks on real processes
#   secured       a secured cluster of dev up, generate cluster, the image's command or the chart shows a stranger no
#                 name and no secret; needs deploy/packages.sh chart
#   chart         what the chart refuses and which pods its hooks stop, on a real API server without pods; needs
#                 deploy/packages.sh chart
#
# Needs root, for mounts and network namespaces, and for the image a mirror of Debian.
# A suite has its own network and processes.
set -eu
[ "$(id -u)" = 0 ] || exec sudo "$0" "$@"
build=$(cd "${1:?a build folder}" && pwd)
shift
cd "$(dirname "$0")/../.."
work=$(mktemp -d /tmp/millrace-container.XXXXXX)

# Docker names its control groups after the work folder.
clean_up() {
    find /sys/fs/cgroup -depth -type d -path "*/${work##*/}*" -delete 2>/dev/null || true
    rm -rf --one-file-system "$work"
}
trap clean_up EXIT
trap 'exit 1' HUP INT TERM
chmod 755 "$work"

export MILLRACE_BIN="$build/bin"

build_image() {
    mkdir "$work/storage"
    printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/images"\nrunroot = "%s/run"\n' "$work/storage" "$work/storage" \
        >"$work/storage.conf"
    # The engine's storage is in memory, because this driver copies a whole root for each step.
    # shellcheck disable=SC2016
    CONTAINERS_STORAGE_CONF=$work/storage.conf BUILDAH_ISOLATION=chroot unshare --mount sh -euc '
        mount -t tmpfs tmpfs "$2/storage"
        export TMPDIR="$2/storage"
        deploy/container/build.sh --engine buildah --bootstrap --build "$1" --tag millrace
        buildah push --quiet millrace "docker-archive:$2/image.tar:millrace:latest"
        buildah push --quiet millrace "oci:$2/image:millrace"' sh "$build" "$work"
}

tests/harness/install.sh # the suites have no route to PyPI
for name in "$@"; do
    suite=${name%%/*} step=
    [ "$name" = "$suite" ] || step=${name#*/}
    if [ "$suite" = image ] && [ ! -f "$work/image.tar" ]; then
        build_image
        PYTHONPATH=tests/conformance python3 -B -c 'import clients; clients.java_jars("testcontainers")'
    fi
    TEST_WORK=$work unshare --net --mount --pid --fork --kill-child --mount-proc \
        tests/harness/pytest.sh "tests/container/$suite.py" --step ${step:+"$step"}
done
