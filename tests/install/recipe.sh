#!/bin/sh
# Runs recipe.py on an installation of a build, with a network, mounts, processes and a control group of its own.
#
#   tests/install/recipe.sh BUILD [TEST...]
#
# Needs root, systemd's programs and a cgroup2 file system. Installs MinIO and Prometheus from conda-forge.
set -eu
[ "$(id -u)" = 0 ] || exec sudo "$0" "$@"
build=$(cd "${1:?a build folder}" && pwd)
shift
cd "$(dirname "$0")/../.."
tests/harness/install.sh
deploy/conda_forge.sh build/prometheus prometheus
PYTHONPATH=tests/conformance python3 -B -c 'import stores; stores.server_program("minio")'

cgroups=$(findmnt --first-only --noheadings --output TARGET --types cgroup2)
CGROUP=$(mktemp -d "$cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)/millrace-recipe.XXXXXX")
work=$(mktemp -d /tmp/millrace-recipe.XXXXXX)
trap 'rm -rf --one-file-system "$work"; find "$CGROUP" -depth -type d -delete' EXIT
trap 'exit 1' INT TERM
DESTDIR=$work/installed cmake --install "$build" --prefix /usr/local >/dev/null

export CGROUP MILLRACE_BIN="$work/installed/usr/local/bin" TEST_WORK="$work"
unshare --net --mount --pid --fork --kill-child --mount-proc tests/harness/pytest.sh tests/install/recipe.py --step "$@"
