# Derives the settings that differ between the pods of a StatefulSet or come from Secrets, and starts the server.
# shellcheck shell=sh
id=$((FIRST_ID + ${POD_NAME##*-}))
export KAFKA_NODE_ID="$id"

# /tmp outlives a restart of the container, and so does the pod's address.
[ -s "/tmp/address-$POD_IP" ] || date +%s >"/tmp/address-$POD_IP"

if [ "$KAFKA_PROCESS_ROLES" = broker ]; then
    export KAFKA_ADVERTISED_LISTENERS="INTERNAL://$POD_NAME.$POD_DOMAIN:9092"
fi
if [ -n "${EXTERNAL_HOST:-}" ]; then
    host=$(echo "$EXTERNAL_HOST" | sed "s/{id}/$id/g; s/.*:.*/[&]/")
    KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://$host:${EXTERNAL_PORT:-$((NODE_PORT_BASE + id))}"
fi

if [ -f /etc/millrace/auth/password ]; then
    password=$(read_password /etc/millrace/auth/password | sed 's/[\\"]/\\&/g')
    module=org.apache.kafka.common.security.scram.ScramLoginModule
    export KAFKA_SASL_JAAS_CONFIG="$module required username=\"$MEMBER\" password=\"$password\";"
fi
if [ -f /etc/millrace/auth-alternate/password ]; then
    KAFKA_SASL_MEMBER_ALTERNATE_PASSWORD=$(read_password /etc/millrace/auth-alternate/password)
    export KAFKA_SASL_MEMBER_ALTERNATE_PASSWORD
fi

# A server reads its key and certificate from one file, and reloads that file when it changes.
write_keystore() (
    umask 077
    { cat /etc/millrace/tls/tls.key && echo && cat /etc/millrace/tls/tls.crt; } >/tmp/keystore.new &&
        { cmp -s /tmp/keystore.new /tmp/keystore.pem || mv /tmp/keystore.new /tmp/keystore.pem; }
)
if [ -f /etc/millrace/tls/tls.key ]; then
    write_keystore
    while sleep 10; do write_keystore || true; done &
    export KAFKA_SSL_KEYSTORE_LOCATION=/tmp/keystore.pem KAFKA_SSL_TRUSTSTORE_LOCATION=/etc/millrace/tls/ca.crt
fi

# Scaling replaces no pod, and millrace doctor reports each address of the profile that does not respond.
update_profile() (
    umask 077
    profile=$HOME/.config/millrace/profile
    addresses=$(cat /etc/millrace/nodes/addresses 2>/dev/null) &&
        sed "s/^bootstrap=.*/bootstrap=$addresses,$BOOTSTRAP/" "$profile" >"$profile.new" &&
        mv "$profile.new" "$profile"
)
# Kubernetes replaces no outdated pod, and reports none. The server does, while this file exists.
export KAFKA_RESTART_NOTICE_FILE=/tmp/outdated
compare_revisions() {
    wanted=$(cat "/etc/millrace/nodes/revision-${POD_NAME%-*}" 2>/dev/null) || wanted=$REVISION
    if [ "$wanted" = "$REVISION" ]; then rm -f /tmp/outdated; else touch /tmp/outdated; fi
}
while sleep 10; do
    update_profile || true
    compare_revisions || true
done &

if [ -n "${RESTORE_NAME:-}" ]; then
    export RESTORE_MARK=/var/lib/kafka/data/.restore
    if [ "$KAFKA_PROCESS_ROLES" = controller ]; then
        # With a list of voters, empty controllers would begin a cluster of their own instead of joining.
        unset KAFKA_CONTROLLER_QUORUM_VOTERS
        export KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS="$CONTROLLERS"
        export KAFKA_ADVERTISED_LISTENERS="CONTROLLER://$POD_NAME.$POD_DOMAIN:9093"
        settings=$(/etc/kafka/docker/run "$@" --check-config)
        METADATA_DIRECTORY=$(echo "$settings" | sed -n 's/^metadata\.log\.dir=\([^ ]*\).*/\1/p')
        export METADATA_DIRECTORY
        # A volume that was replaced after the restore holds nothing from before it.
        if [ "$RESTORE_FINISHED" = true ] && [ ! -e "${METADATA_DIRECTORY:?}/meta.properties" ]; then
            echo "$RESTORE_NAME" >"$RESTORE_MARK"
            sync "$RESTORE_MARK" "${RESTORE_MARK%/*}"
        fi
    fi
    (
        umask 077
        for argument; do printf '%s\0' "$argument"; done >/tmp/server-arguments
        script=$RESTORE_SCRIPT
        unset RESTORE_SCRIPT
        { export -p && printf '%s\n' "$script"; } >/tmp/restore
    )
    is_released() { [ "$(cat "$RESTORE_MARK" 2>/dev/null)" = "$RESTORE_NAME" ]; }
    is_released || echo "restore $RESTORE_NAME: the server waits for: kubectl exec $POD_NAME -- sh /tmp/restore STEP"
    until is_released; do sleep 1; done
fi

# Until DNS caches have forgotten the previous pod's address, the server is not ready and leads nothing.
age=$(($(date +%s) - $(cat "/tmp/address-$POD_IP")))
if [ "$age" -ge 0 ] && [ "$age" -lt "$ADDRESS_DELAY" ]; then
    export KAFKA_ADVERTISED_LISTENERS_DELAY_MS=$(((ADDRESS_DELAY - age) * 1000))
fi

exec /etc/kafka/docker/run "$@"
