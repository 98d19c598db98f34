# What the hooks know of Kubernetes. The image has no kubectl, so they send their few requests with openssl.
# shellcheck shell=sh

ACCOUNT=${ACCOUNT:-/var/run/secrets/kubernetes.io/serviceaccount}

# At the Job's deadline, Kubernetes deletes its pod with the log. So a hook ends a little earlier, with the reason.
END=$(($(date +%s) + DEADLINE * 9 / 10))
seconds_left() { echo $((END > $(date +%s) ? END - $(date +%s) : 0)); }

# retry TIMES COMMAND...: a server may be restarting.
retry() {
    left=$1
    shift
    until "$@"; do
        [ $((left -= 1)) -gt 0 ] || return 1
        sleep 2
    done
}

# has WORD LIST
has() { case " $2 " in *" $1 "*) ;; *) return 1 ;; esac; }

# request METHOD PATH QUERY [BODY]: prints the response with indented JSON. Fails unless it is a complete success.
request() (
    host=$KUBERNETES_SERVICE_HOST address=$KUBERNETES_SERVICE_HOST verify=-verify_ip body=${4:-}
    case $host in *:*) address="[$host]" ;; *[!0-9.]*) verify=-verify_hostname ;; esac
    # HTTP/1.0 has no chunks, and the server closes the connection.
    response=$(printf '%s\r\n' "$1 $2?pretty=true&$3 HTTP/1.0" "Host: $address" "Content-Type: application/json" \
        "Authorization: Bearer $(cat "$ACCOUNT/token")" "Content-Length: $((${#body} + 2))" "" "$body" |
        timeout 30 openssl s_client -quiet -verify_quiet -verify_return_error -CAfile "$ACCOUNT/ca.crt" \
            "$verify" "$host" -connect "$address:$KUBERNETES_SERVICE_PORT" 2>"$HOME/openssl.log") || true
    case $response in
    "HTTP/1."?" 2"*"
}") printf '%s\n' "$response" ;;
    *)
        reason=$(printf '%s\n' "$response" | sed -n 's/^  "message": "\(.*\)",$/\1/p')
        echo "Kubernetes: ${reason:-no complete response to $1 $2: $(tail -n 2 "$HOME/openssl.log")}" >&2
        exit 1
        ;;
    esac
)

# flatten KIND LIST: turns the indented JSON of a list into lines of KIND PATH VALUE, such as: pod metadata.name node-0
flatten() {
    printf '%s\n' "$2" | awk -v kind="$1" '{
        depth = (match($0, /[^ ]/) - 1) / 2
        key = match($0, /^ *"[^"]*": /) ? substr($0, 2 * depth + 2, RLENGTH - 2 * depth - 4) : ""
        value = key == "" ? $1 : substr($0, RLENGTH + 1)
        gsub(/"|,$/, "", value)
        path[depth] = depth == 0 ? "" : path[depth - 1] "." key
        if (index(path[depth], ".items..") == 1) print kind, substr(path[depth], 9), value
    }'
}

ago() { date -u -d "$1 seconds ago" +%FT%TZ; }

# Prints POD ROLE ID ZONE UID IMAGE REVISION STATE for each pod that the StatefulSets should have. IMAGE lacks the
# registry and the path, which admission may rewrite. REVISION is current, outdated, or unknown until Kubernetes has
# seen the last change. STATE is one of:
#
#   missing    it does not exist, or is being deleted on a machine that does not respond
#   stopping   it is being deleted
#   down       its server does not run
#   unready    its server runs, but is not ready
#   stuck      the same, for longer than a start explains
#   fresh      it is ready, but for less than minReadySeconds, or DNS may still give its old address
#   settled    it is ready
list_servers() (
    query=labelSelector=app.kubernetes.io/name%3Dmillrace
    sets=$(request GET "/apis/apps/v1/namespaces/$NAMESPACE/statefulsets" "$query") || exit
    pods=$(request GET "/api/v1/namespaces/$NAMESPACE/pods" "$query,app.kubernetes.io/instance%3D$INSTANCE") || exit
    { flatten set "$sets" && flatten pod "$pods"; } | awk -v instance="$INSTANCE" -v now="$(ago 0)" \
        -v readied="$(ago "$MIN_READY")" -v published="$(ago "$ADDRESS_DELAY")" \
        -v overdue="$(ago $((ADDRESS_DELAY + 15)))" '
        function state(pod, started, since) {
            if (!((pod, "metadata.uid") in field)) return "missing"
            if (field[pod, "metadata.deletionTimestamp"] != "")
                return field[pod, "metadata.deletionTimestamp"] > now ? "stopping" : "missing"
            started = field[pod, "millrace", "state.running.startedAt"]
            since = field[pod, "Ready", "lastTransitionTime"]
            if (started == "") return "down"
            if (field[pod, "Ready", "status"] != "True")
                return since < overdue && started < overdue ? "stuck" : "unready"
            return since <= readied && started <= published ? "settled" : "fresh"
        }
        function revision(set, pod, own) {
            own = field[pod, "metadata.labels.controller-revision-hash"]
            if (field[set, "status.observedGeneration"] != field[set, "metadata.generation"] || own == "")
                return "unknown"
            return own == field[set, "status.updateRevision"] ? "current" : "outdated"
        }
        $2 == "metadata.name" { object = $1 " " $3; if ($1 == "set") sets[++count] = $3 }
        $2 ~ /^(status\.conditions\.\.type|(status\.containerStatuses|spec\.containers)\.\.name)$/ { element = $3 }
        $2 == "spec.containers..image" && element == "millrace" { sub(/.*\//, "", $3); image[object] = $3 }
        sub(/^status\.(conditions|containerStatuses)\.\./, "", $2) { field[object, element, $2] = $3; next }
        { field[object, $2] = $3 }
        END {
            for (n = 1; n <= count; n++) {
                set = "set " sets[n]
                if (field[set, "spec.selector.matchLabels.app.kubernetes.io/instance"] != instance) continue
                zone = field[set, "spec.template.spec.nodeSelector.topology.kubernetes.io/zone"]
                for (i = field[set, "spec.replicas"] - 1; i >= 0; i--) {
                    pod = "pod " sets[n] "-" i
                    pod_state = state(pod)
                    print sets[n] "-" i, field[set, "spec.selector.matchLabels.app.kubernetes.io/component"],
                        field[set, "metadata.annotations.millrace/first-id"] + i, zone == "" ? "-" : zone,
                        pod_state == "missing" ? "-" : field[pod, "metadata.uid"], (pod in image) ? image[pod] : "-",
                        revision(set, pod), pod_state
                }
            }
        }'
)
