#!/bin/sh
# Runs the data checks of all releases and the interface check against a build. Prints a line for each, the output of
# those that fail, and `N passed, N failed`.
#
#   tests/released/run.sh [--interrupt [--seed N]] BIN
#
# BIN is the folder with millrace, millrace-node and millrace-controller. README.md explains --interrupt.
set -u
here=$(dirname "$0")

usage() {
    echo "usage: $0 [--interrupt [--seed N]] BIN" >&2
    exit 2
}

bin='' interrupt='' seed=''
while [ $# -gt 0 ]; do
    case $1 in
    --interrupt) interrupt=yes ;;
    --seed)
        case ${2:-} in '' | *[!0-9]*) usage ;; esac
        seed=$2
        shift
        ;;
    -*) usage ;;
    *)
        [ -z "$bin" ] || usage
        bin=$1
        ;;
    esac
    shift
done
[ -n "$bin" ] || usage
[ -n "$interrupt" ] || [ -z "$seed" ] || usage

passed=0 failed=0

# run SCRIPT OPTION...
run() {
    name=${1#"$here"/}
    begin=$(date +%s)
    # With --foreground, Ctrl-C reaches the check, which then ends its servers.
    if output=$(timeout --foreground -k 30 1200 "$@" --accept "$here/../released.txt" "$bin" 2>&1); then
        passed=$((passed + 1))
        echo "$name: ok ($(($(date +%s) - begin)) s)"
    else
        echo "FAIL $name: exit code $?"
        failed=$((failed + 1))
        printf '%s\n' "$output" | sed 's/^/    /'
    fi
}

if [ -n "$interrupt" ]; then
    seed=${seed:-$(od -An -N3 -tu4 /dev/urandom | tr -d ' ')}
    echo "to repeat these delays: --interrupt --seed $seed"
    set -- --interrupt --seed "$seed"
fi
for script in "$here"/[0-9]*/check; do
    run "$script" "$@"
done
run "$here/interface/check"
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
