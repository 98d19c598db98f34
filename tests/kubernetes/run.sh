#!/bin/sh
# Runs the tests of the Helm chart on a new testbed, with an image of the programs of a build. README.md has more.
#
#   tests/kubernetes/run.sh BUILD [OPTION OF PYTEST...]
#
# MILLRACE_IMAGE may name an archive of millrace:new, and MILLRACE_PREVIOUS_IMAGE one of millrace:0.6.0. Otherwise they
# are built, the second only once.
set -eu
[ "$(id -u)" = 0 ] || ! command -v sudo >/dev/null ||
    exec sudo --preserve-env=MILLRACE_IMAGE,MILLRACE_PREVIOUS_IMAGE "$0" "$@"
build=$(realpath "${1:?a build folder}")
shift
image=${MILLRACE_IMAGE:+$(realpath "$MILLRACE_IMAGE")}
previous=${MILLRACE_PREVIOUS_IMAGE:+$(realpath "$MILLRACE_PREVIOUS_IMAGE")}
cd "$(dirname "$0")/../.."

if ! reason=$(tests/kubernetes/testbed.py check 2>&1); then
    case $reason in "testbed: "*) ;; *) echo "$reason" >&2; exit 1 ;; esac
    echo "kubernetes: skipped (this machine cannot run the cluster: ${reason#testbed: })"
    echo "0 passed, 0 failed, 1 skipped"
    exit 0
fi

work=$(mktemp -d /tmp/millrace-kubernetes.XXXXXX)
chmod 755 "$work"
export TESTBED="$work/${work##*/}" # the control groups are named after it
trap 'tests/kubernetes/testbed.py down && rm -r "$work"' EXIT
trap 'exit 1' HUP INT TERM

architecture=$(dpkg --print-architecture)
if [ -z "$image" ]; then
    image=$work/image.tar
    deploy/release/image.sh "$build" "$architecture" millrace:new >"$image"
fi
if [ -z "$previous" ]; then
    commit=$(sed -n 's/^PREVIOUS_COMMIT = "\([0-9a-f]*\)".*/\1/p' tests/kubernetes/test_upgrade.py)
    previous=build/kubernetes-image-$commit.tar
    if [ ! -f "$previous" ]; then
        program=$(PYTHONPATH=tests:tests/conformance python3 -B -c 'import sys, upgrade
print(upgrade.build_release(sys.argv[1], "-DMILLRACE_QUICK_BUILD=ON", "-DMILLRACE_TESTS=OFF"))' "$commit")
        deploy/release/image.sh "${program%/bin/millrace}" "$architecture" millrace:0.6.0 >"$work/previous.tar"
        mv "$work/previous.tar" "$previous"
    fi
fi

tests/harness/install.sh # the testbed has no route to PyPI
tests/kubernetes/testbed.py up "$image" "$previous"
tests/kubernetes/testbed.py run tests/harness/pytest.sh tests/kubernetes -n 3 --dist loadfile \
    --no-loadscope-reorder "$@"
