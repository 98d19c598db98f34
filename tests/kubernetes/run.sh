#!/bin/sh
# Runs the tests of the Helm chart on a new testbed, with an image of the programs of a build. README.md has more.
#
#   tests/kubernetes/run.sh BUILD [OPTION OF PYTEST...]
#
# MILLRACE_IMAGE may name an archive of millrace:new, which is built otherwise. The images of the releases in earlier.py
# are built once, and kept in build/.
set -eu
[ "$(id -u)" = 0 ] || ! command -v sudo >/dev/null || exec sudo --preserve-env=MILLRACE_IMAGE "$0" "$@"
build=$(realpath "${1:?a build folder}")
shift
image=${MILLRACE_IMAGE:+$(realpath "$MILLRACE_IMAGE")}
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
tests/harness/install.sh # the testbed has no route to PyPI

earlier=
for release in $(sed -n 's/^COMMITS = {\(.*\)}/\1/p' tests/kubernetes/earlier.py | tr -d '" ' | tr , ' '); do
    archive=build/kubernetes-image-${release#*:}.tar
    if [ ! -f "$archive" ]; then
        program=$(PYTHONPATH=tests:tests/conformance python3 -B -c 'import sys, upgrade
print(upgrade.build_release(sys.argv[1], "-DMILLRACE_QUICK_BUILD=ON", "-DMILLRACE_TESTS=OFF"))' "${release#*:}")
        deploy/release/image.sh "${program%/bin/millrace}" "$architecture" "millrace:${release%:*}" >"$work/earlier.tar"
        mv "$work/earlier.tar" "$archive"
    fi
    earlier="$earlier $archive"
done

# shellcheck disable=SC2086
tests/kubernetes/testbed.py up "$image" $earlier
tests/kubernetes/testbed.py run tests/harness/pytest.sh tests/kubernetes -n 3 --dist loadfile \
    --no-loadscope-reorder "$@"
