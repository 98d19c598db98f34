#!/bin/sh
# Creates the topics of KAFKA_CREATE_TOPICS, a list of NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]], as soon as enough
# nodes run. Topics that exist stay as they are. With --check it only validates the list.
set -uf
separators=${KAFKA_CREATE_TOPICS_SEPARATOR:-,}
# Compose files spell a line feed as $'\n'. White space separates entries in any case.
case $separators in *'\n'*) separators=' ' ;; esac
# Quotes in a compose file's list of variables become part of the value. The comma within a policy separates nothing.
entries=$(printf '%s' "$KAFKA_CREATE_TOPICS" | tr -d "\"'" |
    sed -E 's/:(compact,delete|delete,compact)($|[^:A-Za-z0-9._-])/:compact+delete\2/g' |
    tr -- "$separators" ' ' | tr + ,)

create() {
    IFS=:
    # shellcheck disable=SC2086
    set -- $1
    millrace topic create --if-not-exists ${2:+"--partitions=$2"} ${3:+"--replicas=$3"} \
        ${4:+"--config=cleanup.policy=$4"} -- "$1"
}

for entry in $entries; do
    if ! printf '%s\n' "$entry" |
        grep -Eqx '[A-Za-z0-9._-]+(:[1-9][0-9]*(:[1-9][0-9]*(:(,?(compact|delete))*)?)?)?'; then
        echo "millrace: KAFKA_CREATE_TOPICS: $entry is not NAME:PARTITIONS:REPLICAS[:compact]" >&2
        exit 2
    fi
done
[ "${1:-}" != --check ] || exit 0

# Failures are normal while the cluster starts, so they are reported only when they last. A topic that needs more
# nodes does not hold back the others.
patience_ends=$(($(date +%s) + 30))
while [ -n "$entries" ]; do
    left='' pause=0.1
    for entry in $entries; do
        if report=$(create "$entry" 2>&1); then
            echo "millrace: KAFKA_CREATE_TOPICS: $report" >&2
            continue
        fi
        left="$left $entry"
        if [ "$(date +%s)" -ge "$patience_ends" ]; then
            echo "millrace: KAFKA_CREATE_TOPICS: still trying $entry: $report" >&2
            pause=10
        fi
    done
    entries=$left
    sleep "$pause"
done
