# Precedes scale.sh. It refuses a change that the cluster would not survive, and ends the hook if there is no cluster
# to ask. It runs in the image, and with the Secrets, that the servers are about to get.
# shellcheck shell=sh

refuse() {
    echo "$1" >&2
    exit 1
}

# If no server responds, this remains unknown. A server then refuses such data itself, and the roll stops at it.
can_read_data() {
    code=0
    said=$(millrace upgrade --check --timeout 10 2>&1) || code=$?
    [ "$code" != 3 ]
}

# Whether the servers' present templates have passwords, but no authorizer.
lacks_acls() {
    sets=$(retry 10 request GET "/apis/apps/v1/namespaces/$NAMESPACE/statefulsets" \
        "labelSelector=app.kubernetes.io/name%3Dmillrace,app.kubernetes.io/instance%3D$INSTANCE") || exit
    templates=$(flatten set "$sets" | grep '^set spec\.template\.spec\.')
    echo "$templates" | grep -q 'mountPath /etc/millrace/auth$' && ! echo "$templates" | grep -q 'Authorizer$'
}

servers=$(retry 10 list_servers)
[ -n "$servers" ] || exit 0 # Argo CD runs this hook before its first sync too.

# The templates check this too, but Argo CD renders them without the cluster.
voters=$(echo "$servers" | awk '$2 == "controller"' | wc -l)
has "$voters" "0 $(echo "$CONTROLLERS" | tr , '\n' | wc -l)" ||
    refuse "controllers.replicas is fixed at installation; it is $voters"

if [ "${ACLS:-}" = assumed ] && lacks_acls; then
    refuse "this release has no ACLs, and these values would turn them on and lock its applications out.
Set auth.acls=false to keep it as it is. To turn them on, see docs/chart-reference.md."
fi

[ "$1" != drain ] || can_read_data || refuse "$said"

needed=
while read -r pod role id _ _ _ _ state; do
    [ "$role" = node ] || continue
    if has "$state" "fresh settled" || ! has "$id=$pod" "$NODE_PODS"; then needed=yes; fi
done <<END
$servers
END
if [ -z "$needed" ]; then
    echo "no node is ready and none leaves, so this change may be a repair"
    exit 0
fi

retry 3 millrace node ls --timeout 10 >/dev/null ||
    refuse "no node can be reached with these values; see docs/kubernetes.md.
To change the password, use auth.alternateSecret. If you have changed it in its Secret, put the old one back first.
To repair a cluster that is down, remove no node."
