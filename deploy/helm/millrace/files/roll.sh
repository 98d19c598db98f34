# The hook after an installation, upgrade or rollback. It replaces outdated pods, and ends when all servers are ready.
# Each round reads the state anew and stops one pod at most, so the hook may be interrupted and repeated at any time.
# It remembers only which pods it has seen working.
# shellcheck shell=sh

# matching ROLE REVISION STATE: the lines of the servers for which these three expressions hold.
matching() { echo "$servers" | grep -E "^[^ ]+ ($1) .* ($2) ($3)\$" || true; }
count() { matching "$@" | wc -l; }

# The outdated servers of ROLE in STATE, unless nodes.updateZone holds them back.
due() { matching "$1" outdated "$2" | awk -v zone="$UPDATE_ZONE" '$2 != "node" || zone == "" || $4 == zone'; }

responds() { millrace api "$1" --timeout 3 >/dev/null 2>&1; }

# Readiness needs only outgoing connections. This gives the state `unreachable` to each settled server that does not
# respond at its address, and adds the others' uids to `working`.
probe() {
    while read -r pod role _ _ uid _; do
        [ -n "$pod" ] || continue
        if [ "$role" = node ]; then port=9092; else port=9093; fi
        if retry 3 responds "$pod.$POD_DOMAIN:$port"; then
            has "$uid" "$working" || working="$working $uid"
        else
            servers=$(echo "$servers" | sed "/^$pod /s/settled\$/unreachable/")
        fi
    done <<END
$(matching '[a-z]+' '[a-z]+' settled)
END
}

# is_proven ROLE: no pod of this role is being replaced, and all that have the current revision work.
is_proven() {
    [ "$(count "$1" '[a-z]+' 'stopping|missing')" = 0 ] &&
        [ "$(count "$1" 'current|unknown' settled)" = "$(count "$1" 'current|unknown' '[a-z]+')" ]
}

# restart_check ROLE ID: 0 if the cluster can spare this server, 3 if it cannot, 1 if that is unknown.
restart_check() {
    code=0
    if [ "$1" = node ]; then command=node; else command=quorum; fi
    said=$(millrace "$command" restart-check "$2" --ignore-unavoidable --timeout 10 2>&1) || code=$?
    [ "$code" = 0 ] || waits="$waits; $(echo "$said" | head -n 1)"
    return "$code"
}

# Deletes an outdated pod that does not work. No budget applies: the other servers may be broken too.
repair() {
    while read -r pod role id _ uid _ _ state; do
        [ -n "$pod" ] || continue
        # The revision of this pod has worked, and the current one may not. Left alone, the pod can recover.
        if has "$uid" "$working" && ! is_proven "$role"; then continue; fi
        # If several do not respond, the fault may be in the network of this hook.
        if [ "$state" = unreachable ] && [ "$(count "$role" '[a-z]+' unreachable)" != 1 ]; then continue; fi
        # A node that is not ready may still hold the last replicas that are in sync.
        if [ "$role $state" = "node stuck" ]; then restart_check node "$id" || [ $? != 3 ] || continue; fi
        request DELETE "/api/v1/namespaces/$NAMESPACE/pods/$pod" "" \
            "{\"preconditions\": {\"uid\": \"$uid\"}}" >/dev/null || continue
        echo "replacing $pod, which is $state"
        return 0
    done <<END
$(matching '[a-z]+' outdated "$1")
END
    return 1
}

# Evicts an outdated pod of ROLE. Through the disruption budget, this and a drain of a machine exclude each other.
evict() {
    [ "$(count "$1" '[a-z]+' settled)" = "$(count "$1" '[a-z]+' '[a-z]+')" ] || return 1
    while read -r pod role id _ uid _; do
        if [ -z "$pod" ] || ! restart_check "$role" "$id"; then continue; fi
        if said=$(request POST "/api/v1/namespaces/$NAMESPACE/pods/$pod/eviction" "" "{\"apiVersion\": \"policy/v1\",
            \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$pod\"},
            \"deleteOptions\": {\"preconditions\": {\"uid\": \"$uid\"}}}" 2>&1); then
            echo "replacing $pod"
            return 0
        fi
        waits="$waits; $said"
        return 1
    done <<END
$(due "$1" settled)
END
    return 1
}

replace_one() {
    ! repair down || return 0
    # A server that is stopping hands over its partitions, or the quorum. That needs the others.
    [ "$(count '[a-z]+' '[a-z]+' stopping)" = 0 ] || return 1
    # An unreachable leader keeps its followers stuck, so it goes first.
    repair unreachable || repair stuck || evict controller ||
        { [ $((2 * $(count controller '[a-z]+' settled))) -gt "$(count controller '[a-z]+' '[a-z]+')" ] && evict node; }
}

reported='' working=''
while :; do
    # This also ends a Job that was left over when its account was deleted with the release.
    servers=$(retry 60 list_servers)
    [ "$(count '[a-z]+' outdated '[a-z]+')" = 0 ] || probe
    waits=$(echo "$servers" |
        awk 'NF && ($8 != "settled" || $7 == "unknown") { printf "%s%s is %s", n++ ? ", " : "", $1, $8 }')
    [ -n "$waits$(due '[a-z]+' settled)" ] || break
    if ! replace_one && [ "$waits" != "$reported" ]; then
        echo "waiting: ${waits#; }"
        reported=$waits
    fi
    if [ "$(seconds_left)" = 0 ]; then
        echo "giving up (hooks.deadlineSeconds.roll is $DEADLINE): ${waits#; }" >&2
        exit 1
    fi
    sleep 5
done
echo "all servers are ready"
