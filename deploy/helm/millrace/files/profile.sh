# Begins the script of every pod. Writes the profile with which the millrace command reaches the cluster from the pod.
# It lists each node, because the Service also leads to dead ones. The Service finds those that were added since.
# shellcheck shell=sh
set -eu
# Process 1 ignores a signal that it does not handle, so a pod that is deleted now would use up its grace period.
trap 'exit 143' TERM
# Prints a password's file so that no part of it is taken for a placeholder.
# shellcheck disable=SC2016
read_password() { sed 's/\${/${$}{/g' "$1"; }
mkdir -p "$HOME/.config/millrace"
(
    umask 077
    {
        echo "bootstrap=${NODE_ADDRESSES:+$NODE_ADDRESSES,}$BOOTSTRAP"
        echo "controllers=$CONTROLLERS"
        echo "security.protocol=$PROTOCOL"
        if [ -f /etc/millrace/tls/tls.key ]; then
            echo ssl.ca.location=/etc/millrace/tls/ca.crt
            echo ssl.certificate.location=/etc/millrace/tls/tls.crt
            echo ssl.key.location=/etc/millrace/tls/tls.key
        fi
        if [ -f /etc/millrace/auth/password ]; then
            printf 'sasl.mechanism=SCRAM-SHA-512\nsasl.username=%s\nsasl.password=%s\n' "$MEMBER" \
                "$(read_password /etc/millrace/auth/password | sed 's/\\/&&/g')"
        fi
    } >"$HOME/.config/millrace/profile"
)
