# The hooks of an upgrade or rollback. `drain` runs before it and empties the nodes that are not among NODE_IDS; if that
# fails, Helm changes nothing. `remove` runs after it and unregisters those nodes once they have stopped. NODE_PODS
# lists ID=POD for each of NODE_IDS.
# shellcheck shell=sh

# The cluster setting MARK.ID records that this release has drained node ID. Servers store internal.* and ignore it.
MARK=internal.helm.drained

has_stopped() { millrace node ls | grep -qE "^ *$1 +[^ ]+ +fenced "; }

is_cordoned() { echo "$details" | grep -qE "\"id\":$1,[^}]*\"cordoned\":true"; }

# undo_drains IDS: undrains those of these nodes that this release has drained.
undo_drains() {
    for id in $marked; do
        has "$id" "$1" || continue
        if is_cordoned "$id" || has "$id" "$leaving"; then retry 3 millrace node undrain "$id"; fi
        retry 3 millrace config unset cluster "$MARK.$id" >/dev/null
    done
}

# The reason comes last, because Kubernetes keeps the end of the log as the pod's termination message.
give_up() {
    undo_drains "$leaving"
    echo "$1" >&2
    exit 1
}

# At the deadline the drain goes on, so that the next attempt can finish it.
await_drain() {
    timeout $(($(seconds_left) + 1)) millrace node drain "$1" && return
    [ $? = 124 ] || return 1
    echo "node $1 is still being drained: repeat the upgrade, or raise hooks.deadlineSeconds.drain" >&2
    exit 1
}

nodes=$(retry 3 millrace node ls --timeout 10)
details=$(retry 3 millrace node ls --timeout 10 -o json)
details=$(echo "$details" | tr -d ' \n')
settings=$(retry 3 millrace config get cluster --timeout 10)
marked=$(echo "$settings" | sed -n "s/^$MARK\.\([0-9]*\) .* $POD_DOMAIN\$/\1/p" | tr '\n' ' ')

# Nodes outside this release have other host names.
leaving=
for node in $(echo "$nodes" | sed -n "s/^ *\([0-9]*\)  *\([^ ]*\)\.$POD_DOMAIN:.*/\1=\2/p"); do
    id=${node%%=*}
    if ! has "$id" "${NODE_IDS:?}"; then
        leaving="$leaving $id"
    elif [ -n "${NODE_PODS:-}" ] && ! has "$node" "$NODE_PODS"; then
        # The templates check this too, but a rollback does not run them, and helm template cannot see the cluster.
        echo "node $id is the pod ${node#*=}; these values would start it in another pod, without its volume" >&2
        exit 1
    fi
done

# A scale-down was abandoned. Its nodes may be needed as the targets of this one.
undo_drains "$NODE_IDS"

if [ "$1" = drain ]; then
    # All are cordoned first, so that no replica moves to a node that leaves too.
    for id in $leaving; do
        if ! is_cordoned "$id"; then
            retry 3 millrace config set cluster "$MARK.$id=$POD_DOMAIN" >/dev/null
            has "$id" "$marked" || marked="$marked $id"
            retry 3 millrace config set node "$id" 'cordoned.log.dirs=*'
        fi
    done
    for id in $leaving; do
        if ! said=$(millrace node drain "$id" --no-wait 2>&1); then
            # A refused drain lifts the cordon, even if an operator has set it.
            has "$id" "$marked" || retry 3 millrace config set node "$id" 'cordoned.log.dirs=*'
            give_up "cannot drain node $id: $said"
        fi
    done
    for id in $leaving; do
        retry 3 await_drain "$id" || give_up "cannot drain node $id: see the messages above"
    done
else
    for id in $leaving; do
        retry 150 has_stopped "$id"
        retry 3 millrace node remove "$id" --yes
        if has "$id" "$marked"; then retry 3 millrace config unset cluster "$MARK.$id" >/dev/null; fi
    done
fi
