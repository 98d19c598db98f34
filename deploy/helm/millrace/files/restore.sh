# The steps of a restore (docs/kubernetes.md). A pod writes this script to /tmp/restore, after its own environment. The
# pod's server waits until a step has written the name of the restore to RESTORE_MARK, which is on its volume.
# shellcheck shell=sh
set -eu

refuse() {
    echo "restore: $1" >&2
    exit 1
}

CONTROLLER_PODS=$(echo "$CONTROLLERS" | sed 's/\.[^,]*//g; s/,/ /g')

server() { xargs -0 -a /tmp/server-arguments /etc/kafka/docker/run "$@"; }

# find_running PORT PODS: prints the first of these pods whose server responds.
find_running() {
    for pod in $2; do
        if millrace api "$pod.$POD_DOMAIN:$1" --timeout 3 >/dev/null 2>&1; then
            echo "$pod"
            return
        fi
    done
}

release_server() {
    echo "$RESTORE_NAME" >"$RESTORE_MARK.new"
    sync "$RESTORE_MARK.new"
    mv "$RESTORE_MARK.new" "$RESTORE_MARK"
    sync "${RESTORE_MARK%/*}"
    echo "restore: $POD_NAME starts its server"
}

# restore_metadata CONFIRMATION OPTION...
restore_metadata() {
    confirmation=$1
    shift
    if [ -z "$confirmation" ]; then
        server "$@"
        return
    fi
    [ "$confirmation" = --yes ] || refuse "unknown option $confirmation"
    [ "$RESTORE_FINISHED" = false ] || refuse "the restore $RESTORE_NAME is finished; run join here"
    running=$(find_running 9093 "$CONTROLLER_PODS")
    [ -z "$running" ] || refuse "a controller runs in $running: delete that pod, or join it if it is restored"
    running=$(find_running 9092 "$NODE_PODS")
    [ -z "$running" ] || refuse "a node still runs in $running: delete that pod"
    server "$@" --yes
    release_server
}

set_aside() {
    [ -d "$METADATA_DIRECTORY" ] || return 0
    aside=$(mktemp -d "$METADATA_DIRECTORY.before-$RESTORE_NAME.XXXXXX")
    mv -T "$METADATA_DIRECTORY" "$aside"
    sync "${aside%/*}"
    echo "restore: the old metadata is now in $aside"
}

# The previous step ends before its controller listens.
need_controller() {
    until_s=$(($(date +%s) + 15))
    while [ -z "$(find_running 9093 "$CONTROLLER_PODS")" ]; do
        [ "$(date +%s)" -lt "$until_s" ] ||
            refuse "no controller runs: run recover --yes or backup --yes in one controller's pod first"
        sleep 1
    done
}

is_released() { [ "$(cat "$RESTORE_MARK" 2>/dev/null)" = "$RESTORE_NAME" ]; }

case "$KAFKA_PROCESS_ROLES ${1:-}" in
"controller recover" | "controller backup" | "controller store" | "controller set-aside")
    ! is_released || refuse "this controller has already started; to begin again, choose another restore.name"
    ;;
esac

case "$KAFKA_PROCESS_ROLES ${1:-}" in
"controller recover") restore_metadata "${2:-}" --recover ;;
"controller backup")
    # The file may be larger than /tmp, and it holds credentials.
    file=${RESTORE_MARK%/*}/.backup
    trap 'rm -f "$file"' EXIT
    (umask 077 && cat >"$file")
    restore_metadata "${2:-}" --restore "$file"
    ;;
"controller store")
    case "${2:-}" in "" | --yes) refuse "the step is: store OLD-CLUSTER-ID [--yes]" ;; esac
    restore_metadata "${3:-}" --restore-from-store "$2" --nodes "$(echo "$NODE_PODS" | wc -w)"
    ;;
"controller set-aside") set_aside ;;
"controller join")
    if ! is_released; then
        need_controller
        set_aside
        release_server
    fi
    # The controller must have started and become an observer.
    attempts=60
    until said=$(millrace quorum add "$KAFKA_NODE_ID" 2>&1); do
        case "$said" in *"a voter already"*) break ;; esac
        [ $((attempts -= 1)) -gt 0 ] || refuse "$said"
        sleep 2
    done
    echo "restore: controller $KAFKA_NODE_ID is a voter"
    ;;
"broker start")
    need_controller
    release_server
    ;;
*) refuse "a controller has the steps recover, backup, store, set-aside and join; a node has start" ;;
esac
