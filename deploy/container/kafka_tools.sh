#!/bin/sh
# Stands in for Kafka's scripts, under their names. It serves the forms with which compose files check health and
# create topics, and refuses any other by naming the equivalent command. `kafka_tools.sh --install` makes the links.
set -uf
tool=${0##*/}
tool=${tool%.sh}

equivalents() {
    cat <<END
cub status
kafka-acls acl
kafka-broker-api-versions node ls
kafka-cluster node
kafka-configs config
kafka-console-consumer consume
kafka-console-producer produce
kafka-console-share-consumer consume
kafka-consumer-groups group
kafka-consumer-perf-test bench
kafka-delete-records topic trim
kafka-dump-log log dump
kafka-features upgrade
kafka-get-offsets offsets
kafka-leader-election leader
kafka-log-dirs disk
kafka-metadata-quorum quorum
kafka-producer-perf-test bench
kafka-reassign-partitions move
kafka-server-start server
kafka-share-groups queue
kafka-storage server
kafka-topics topic
kafka-transactions txn
END
}

install_links() {
    mkdir -p /opt/kafka/bin /opt/bitnami/kafka/bin
    for name in $(equivalents | cut -d ' ' -f 1); do
        for path in "/usr/bin/$name" "/usr/bin/$name.sh" "/opt/kafka/bin/$name.sh" "/opt/bitnami/kafka/bin/$name.sh"; do
            ln -s "$0" "$path" || exit
        done
    done
}

refuse() {
    echo "$tool: this image runs Millrace, and $1. See: millrace $(equivalents | sed -n "s/^$tool //p") --help" >&2
    exit 2
}

run() { millrace --bootstrap "$bootstrap" ${properties:+"--property=@$properties"} "$@"; }

# Like Kafka's tools, waits for a broker that is still starting. The command that follows reports a lasting failure.
await_broker() {
    while [ "$(date +%s)" -lt "$deadline" ]; do
        for address in $(printf '%s' "$bootstrap" | tr , ' ' | tr -d '[]'); do
            nc -z -w 2 "${address%:*}" "${address##*:}" 2>/dev/null && return
        done
        sleep 0.2
    done
}

# Sets `names`. As in Kafka, --topic is a regular expression.
find_topics() {
    names=$(run topic ls ${internal:+--internal}) || exit
    names=$(echo "$names" | awk 'NR > 1 { print $1 }' | grep -Ex -- "$(printf '%s' "${topic:-.*}" | tr , '|')") ||
        [ $? = 1 ] || exit
}

describe_topics() {
    find_topics
    if [ -n "$topic" ] && [ -z "$names" ]; then
        echo "Error while executing topic command : Topic '$topic' does not exist as expected" >&2
        exit 1
    fi
    for name in $names; do
        table=$(run topic describe -- "$name") || exit
        echo "$table" | awk -v OFS='\t' '
            NR == 1 { name = $1; id = $3 }
            NR > 2 && $1 ~ /^[0-9]+$/ {
                count++
                factor = split($4, replicas, ",")
                rows = rows "\tTopic: " name "\tPartition: " $1 "\tLeader: " ($2 ~ /^[0-9]/ ? $2 : "none")
                rows = rows "\tReplicas: " $4 "\tIsr: " ($5 == "-" ? "" : $5) "\n"
            }
            END {
                print "Topic: " name, "TopicId: " id, "PartitionCount: " count, "ReplicationFactor: " factor
                printf "%s", rows
            }'
    done
}

list_brokers() {
    table=$(run node ls) || return
    echo "$table" | awk '$3 == "online" { print $2 " (id: " $1 " rack: " ($6 == "-" ? "null" : $6) ") -> ()" }' | grep .
}

await_brokers() {
    until [ "$(list_brokers | wc -l)" -ge "$brokers" ]; do
        [ "$(date +%s)" -lt "$deadline" ] || { echo "$tool: fewer than $brokers brokers are ready" >&2; exit 1; }
        sleep 1
    done
}

case $tool in
kafka_tools) [ "$*" = --install ] && install_links; exit ;;
cub | kafka-broker-api-versions | kafka-cluster | kafka-topics) ;;
*) refuse "does not have this script" ;;
esac

# The loop replaces the arguments by the options for `millrace topic create`.
action='' bootstrap='' properties='' topic='' internal=yes brokers='' seconds=60 left=$#
while [ "$left" -gt 0 ]; do
    option=${1%%=*} value=${1#*=}
    case $1 in
    -b | -c | --bootstrap-server | --command-config | --topic | --partitions | --replication-factor | --config)
        [ "$left" -ge 2 ] || refuse "$1 needs a value"
        value=$2 left=$((left - 1))
        shift
        ;;
    esac
    left=$((left - 1))
    shift
    case $tool:$option in
    kafka-topics:--list | kafka-topics:--create | kafka-topics:--describe) action=$action$option ;;
    kafka-cluster:cluster-id | cub:kafka-ready) action=$action$option ;;
    kafka-topics:--topic)
        [ -z "$topic" ] || refuse "takes one --topic"
        topic=$value
        ;;
    kafka-topics:--exclude-internal) internal='' ;;
    kafka-topics:--if-not-exists) set -- "$@" "$option" ;;
    kafka-topics:--partitions | kafka-topics:--config) set -- "$@" "$option=$value" ;;
    kafka-topics:--replication-factor) set -- "$@" "--replicas=$value" ;;
    *:-b | *:--bootstrap-server) bootstrap=$(printf '%s' "$value" | sed -E 's|[^,]+://||g; s/^:/localhost:/') ;;
    *:-c | *:--config | *:--command-config) properties=$value ;;
    *:*[!0-9]* | *: | kafka-*) refuse "does not support $option here" ;;
    *) if [ -z "$brokers" ]; then brokers=$option; else seconds=$option; fi ;;
    esac
done

case $tool:$action in
kafka-topics:--create) [ -n "$topic" ] || refuse "needs --topic here" ;;
cub:kafka-ready) [ -n "$brokers" ] || refuse "needs the number of brokers here" ;;
kafka-topics:--list | kafka-topics:--describe | kafka-cluster:cluster-id | kafka-broker-api-versions:) ;;
*) refuse "needs one supported action here" ;;
esac
[ -n "$bootstrap" ] || refuse "needs --bootstrap-server here"
deadline=$(($(date +%s) + seconds))
await_broker

case $action in
--list) find_topics; echo "$names" ;;
--describe) describe_topics ;;
--create) run topic create "$@" -- "$topic" ;;
cluster-id) run status --output json | sed -n 's/.*"cluster_id":"\([^"]*\)".*/Cluster ID: \1/p' | grep . ;;
kafka-ready) await_brokers ;;
*) list_brokers ;;
esac
