/* The command table: every command with its options, help and examples. */
#include "cli/commands.h"

#include "cli/access/access_commands.h"
#include "cli/access/access_options.h"
#include "cli/bench/bench_commands.h"
#include "cli/cluster/balance_command.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/consume/consume_commands.h"
#include "cli/consume/consume_options.h"
#include "cli/copy/copy_commands.h"
#include "cli/dev/dev_commands.h"
#include "cli/dev/dev_options.h"
#include "cli/diagnose/diagnose_commands.h"
#include "cli/group/group_commands.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/produce/produce_commands.h"
#include "cli/queue/queue_commands.h"
#include "cli/registry/schema_commands.h"
#include "cli/server/server_commands.h"
#include "cli/setup/setup_commands.h"
#include "cli/tools/log_options.h"
#include "cli/tools/tools_commands.h"
#include "cli/topic/topic_commands.h"
#include "cli/transaction/transaction_commands.h"

static const struct option topic_create_options[] = {
    {"partitions", 'p', "N", "number of partitions (default: the cluster's num.partitions)"},
    {"replicas", 'r', "N", "replication factor (default: the cluster's default.replication.factor)"},
    {"config", 'c', "KEY=VALUE", "a topic setting" MAY_BE_REPEATED},
    {"if-not-exists", 0, NULL, "succeed if the topic already exists"},
    DRY_OPTION,
    NO_OPTION,
};
static const struct example topic_create_examples[] = {
    {"topic create hello --partitions 3", "create three partitions with the default replication factor"},
    {"topic create logs -p 12 -r 3 -c retention.ms=86400000 -c compression.type=zstd",
     "retain records for one day and compress them with zstd"},
    {"topic create logs --if-not-exists --dry-run", "validate the request without creating the topic"},
    NO_EXAMPLE,
};

static const struct option topic_delete_options[] = {
    {"purge", 0, NULL, "erase the topic from the store at once, also one that is deleted already"},
    YES_OPTION,
    NO_OPTION,
};
static const struct example topic_delete_examples[] = {
    {"topic delete hello --yes", "delete without confirmation, for scripts"},
    NO_EXAMPLE,
};

static const struct option topic_undelete_options[] = {
    {"as", 0, "NAME", "give the topic another name"},
    {"id", 0, "ID", "which of several deleted topics with this name"},
    {"replicas", 'r', "N", "replication factor (default: as before)"},
    DRY_OPTION,
    NO_OPTION,
};
static const struct example topic_undelete_examples[] = {
    {"topic undelete orders", "bring back the uploaded records, with their offsets"},
    NO_EXAMPLE,
};

static const struct option topic_restore_options[] = {
    {"removal", 0, "NAME", "take exactly the records that a trim, an emptying or another removal took"},
    {"before", 0, "TIME", "take the newest backups from before this time, such as 2026-12-24T18:30, 2h (ago) or now"},
    {"as", 0, "NAME", "the name of the new topic"},
    {"replicas", 'r', "N", "replication factor (default: the original's)"},
    {"force", 0, NULL, "restore it even if a log directory gets too full"},
    DRY_OPTION,
    NO_OPTION,
};
static const struct example topic_restore_examples[] = {
    {"topic restore orders --removal empty-20270103T140507.124Z --as orders-old", "what an emptying removed"},
    {"topic restore orders --before 2h --as orders-old", "orders as it was backed up two hours ago"},
    NO_EXAMPLE,
};

static const struct option topic_grow_options[] = {
    {"partitions", 'p', "N", "new total number of partitions"},
    DRY_OPTION,
    YES_OPTION,
    NO_OPTION,
};
static const struct example topic_grow_examples[] = {
    {"topic grow hello --partitions 6", "afterwards, a key may map to a different partition"},
    NO_EXAMPLE,
};

static const struct option topic_ls_options[] = {
    {"internal", 0, NULL, "include internal topics"},
    {"under-replicated", 0, NULL, "only topics with under-replicated partitions"},
    {"no-leader", 0, NULL, "only topics with partitions that have no leader"},
    {"deleted", 0, NULL, "list the deleted topics that are still in the store instead"},
    NO_OPTION,
};
static const struct option topic_describe_options[] = {
    {"offsets", 0, NULL, "also show the start and end offset of each partition"},
    NO_OPTION,
};
static const struct example topic_describe_examples[] = {
    {"topic describe hello --offsets", "show leaders, replicas, in-sync replicas and offsets"},
    NO_EXAMPLE,
};
static const struct option topic_trim_options[] = {
    {"before", 0, "OFFSET|end", "delete the records before this offset"},
    {"partition", 'p', "N", "only this partition" MAY_BE_REPEATED},
    YES_OPTION,
    NO_OPTION,
};
static const struct option topic_empty_options[] = {
    {"partition", 'p', "N", "only this partition" MAY_BE_REPEATED},
    YES_OPTION,
    NO_OPTION,
};
static const struct example topic_trim_examples[] = {
    {"topic trim hello --before end --yes", "delete all records of the topic"},
    {"topic trim hello -p 0 --before 1000", "advance the log start offset of partition 0 to 1000"},
    NO_EXAMPLE,
};
static const struct option change_options[] = {DRY_OPTION, YES_OPTION, NO_OPTION};
static const struct example topic_set_examples[] = {
    {"topic set hello retention.ms=3600000 max.message.bytes=2097152", "change two settings atomically"},
    NO_EXAMPLE,
};
static const struct option config_get_options[] = {
    {"all", 'a', NULL, "include settings that have their default value"},
    NO_OPTION,
};
static const struct example config_get_examples[] = {
    {"config get topic hello", "show the settings that differ from the defaults"},
    {"config get node 2 log.dirs", "show one setting"},
    {"config get topic hello --all -o json", "show all settings as JSON"},
    NO_EXAMPLE,
};
static const struct example config_set_examples[] = {
    {"config set topic hello retention.ms=3600000", "change a setting of one topic"},
    {"config set group billing consumer.session.timeout.ms=60000",
     "change a setting of a group that uses the consumer protocol"},
    {"config set cluster message.max.bytes=2097152", "change the default for all nodes"},
    NO_EXAMPLE,
};
static const struct example config_unset_examples[] = {
    {"config unset topic hello retention.ms", "restore the default retention"},
    NO_EXAMPLE,
};
static const struct option group_lag_options[] = {
    {"trend", 0, NULL, "measure for 10 s, and show whether the lag of each partition grows"},
    NO_OPTION,
};
static const struct example group_lag_examples[] = {
    {"group lag", "show each group's lag in records and the age of its oldest unread record"},
    {"group lag billing -o json", "show one group's lag per partition, as JSON"},
    NO_EXAMPLE,
};
static const struct option group_delete_options[] = {YES_OPTION, NO_OPTION};

static const struct option queue_create_options[] = {
    {"partitions", 'p', "N", "number of partitions (default: the cluster's num.partitions)"},
    {"replicas", 'r', "N", "replication factor (default: the cluster's default.replication.factor)"},
    {"attempts", 0, "N", "deliveries of a record before it becomes a dead letter (default 5)"},
    {"backoff", 0, "DURATION", "delay before the first retry; it doubles with each further one (default 1s)"},
    {"max-backoff", 0, "DURATION", "longest delay before a retry (default 15m)"},
    {"lock", 0, "DURATION", "time that a consumer has for a record before it is delivered again (default 30s)"},
    {"ordered", 0, NULL, "deliver the records of each key one at a time, in order"},
    {"config", 'c', "KEY=VALUE", "a setting of the topic; remote.* also applies to the dead letters" MAY_BE_REPEATED},
    {"if-not-exists", 0, NULL, "keep the parts that exist, and add those that the queue lacks"},
    DRY_OPTION,
    NO_OPTION,
};
static const struct example queue_create_examples[] = {
    {"queue create jobs", "retry after 1, 2, 4 and 8 seconds, then move the record to dlq.jobs"},
    {"queue create payments --ordered --attempts 10 --backoff 5s -p 6", "keep the order of each key through retries"},
    NO_EXAMPLE,
};
static const struct example queue_describe_examples[] = {
    {"queue describe jobs", "show the settings, and the unfinished records of each partition"},
    NO_EXAMPLE,
};
static const struct option queue_redrive_options[] = {
    {"count", 'c', "N", "return at most N dead letters"},
    {"topic", 0, "TOPIC,...", "the topics to which records may be returned (default: the topic NAME)"},
    {"dry-run", 0, NULL, "count the dead letters that can be returned, without changing anything"},
    NO_OPTION,
};
static const struct example queue_redrive_examples[] = {
    {"queue redrive jobs --count 1", "try one dead letter again"},
    NO_EXAMPLE,
};
static const struct example queue_seek_examples[] = {
    {"queue seek jobs --to end --yes", "skip all unfinished records"},
    {"queue seek jobs --to 1h", "deliver the records of the last hour again"},
    NO_EXAMPLE,
};
static const struct option queue_delete_options[] = {
    {"keep-topics", 0, NULL, "delete only the share group and its settings"},
    YES_OPTION,
    NO_OPTION,
};

#define EXCLUDE_OPTION {"exclude", 0, "PATTERN", "do not mirror these topics" MAY_BE_REPEATED}
#define GROUP_OPTIONS                                                                                                  \
    {"group", 0, "PATTERN", "mirror the offsets of these groups only (default: all)" MAY_BE_REPEATED},                 \
        {"exclude-group", 0, "PATTERN", "do not mirror the offsets of these groups" MAY_BE_REPEATED}
#define ACLS_OPTION {"acls", 0, NULL, "also mirror the ACLs of topics, groups and transactional ids"}
#define START_OPTION {"from", 0, "TIME", "begin new mirrors at this time: 7d (ago) or 2026-12-24T18:30 (UTC)"}
#define FACTOR_OPTION {"replicas", 0, "N", "replicas of new mirrors, or source (the default) for as many as there"}
#define RATE_OPTION {"rate", 0, "RATE", "bytes per second that each node may mirror, such as 50MB/s, or none"}
#define MIRROR_DETAILS                                                                                                 \
    "LINK is the client properties file LINK.properties in mirror.links.dir on every node, with the source's\n"        \
    "bootstrap.servers and credentials. For dev up, that is .local/links. In a PATTERN, * stands for any\n"            \
    "characters and ? for one.\n"

#define DETAILS_OPTION {"details", 0, NULL, "show every notice and difference, not one line for each kind"}
static const struct option mirror_switch_options[] = {DETAILS_OPTION, DRY_OPTION, YES_OPTION, NO_OPTION};
static const struct option mirror_grant_options[] = {{"force", 0, NULL, "replace an existing user's password"},
                                                     NO_OPTION};
static const struct example mirror_grant_examples[] = {
    {"mirror grant mirror > east.properties", "write the file for the nodes of a standby"},
    NO_EXAMPLE,
};
static const struct option mirror_check_options[] = {EXCLUDE_OPTION, GROUP_OPTIONS, ACLS_OPTION, START_OPTION,
                                                     FACTOR_OPTION, DETAILS_OPTION, NO_OPTION};
static const struct example mirror_check_examples[] = {
    {"mirror check old", "try old.properties, and show the source's topics and groups"},
    NO_EXAMPLE,
};
static const struct option mirror_add_options[] = {
    EXCLUDE_OPTION, GROUP_OPTIONS, ACLS_OPTION, START_OPTION, RATE_OPTION, FACTOR_OPTION,
    {"force", 0, NULL, "add the patterns although the check finds errors"},
    DETAILS_OPTION, DRY_OPTION, NO_OPTION,
};
static const struct example mirror_add_examples[] = {
    {"mirror add old 'orders-*' payments", "mirror these topics, and those that match later"},
    {"mirror add old '*' --exclude 'tmp-*' --acls --rate 50MB/s", "mirror a cluster with its ACLs"},
    {"mirror add old clicks --from 7d", "begin with the records of the last week"},
    NO_EXAMPLE,
};
static const struct option mirror_set_options[] = {
    EXCLUDE_OPTION, GROUP_OPTIONS, ACLS_OPTION, {"no-acls", 0, NULL, "stop mirroring ACLs"}, RATE_OPTION, FACTOR_OPTION,
    NO_OPTION,
};
static const struct example mirror_set_examples[] = {
    {"mirror set old --rate none", "lift the rate limit"},
    NO_EXAMPLE,
};
static const struct option mirror_rm_options[] = {DETAILS_OPTION, YES_OPTION, NO_OPTION};
static const struct option mirror_status_options[] = {
    {"partitions", 'p', NULL, "show each partition with its offsets"},
    {"wait", 'w', NULL, "wait until the mirrors have caught up, for at most --timeout"},
    {"watch", 'W', NULL, "refresh every second until interrupted"},
    DETAILS_OPTION,
    NO_OPTION,
};
static const struct example mirror_status_examples[] = {
    {"mirror status old --wait --timeout 2h", "wait until new mirrors have caught up"},
    {"mirror status old payments --partitions", "show the partitions of one topic"},
    NO_EXAMPLE,
};
static const struct option mirror_resume_options[] = {
    {"force", 0, NULL, "also resume partitions that may have missed a tombstone or a transaction marker"},
    NO_OPTION,
};
static const struct example mirror_promote_examples[] = {
    {"mirror promote old", "finish the migration of all topics of the link"},
    {"mirror promote old 'orders-*' --timeout 5m", "promote some topics, and allow five minutes for it"},
    NO_EXAMPLE,
};
static const struct example mirror_failover_examples[] = {
    {"mirror failover primary --dry-run", "show what a failover would lose"},
    NO_EXAMPLE,
};
static const struct option mirror_offsets_options[] = {
    {"to-source", 0, NULL, "commit this cluster's offsets at the source; required"},
    DETAILS_OPTION,
    DRY_OPTION,
    YES_OPTION,
    NO_OPTION,
};
static const struct example mirror_offsets_examples[] = {
    {"mirror offsets old billing --to-source", "let a group that has moved here continue at the source"},
    NO_EXAMPLE,
};

static const struct example txn_ls_examples[] = {
    {"txn ls", "show open transactions with their age and partitions"},
    NO_EXAMPLE};
static const struct option txn_abort_options[] = {
    {"producer", 0, NULL, "the ids are those of producers, for hanging transactions that txn ls shows without an id"},
    YES_OPTION,
    NO_OPTION};
static const struct option status_options[] = {
    {"wait", 'w', NULL, "wait until the cluster is healthy and no replica is being added, for at most --timeout"},
    {"watch", 'W', NULL, "refresh every second until interrupted"},
    NO_OPTION,
};
static const struct example status_examples[] = {
    {"status", "print a health summary; the exit code is 1 if the cluster is not healthy"},
    {"status --wait --timeout 60", "wait up to 60 seconds for a starting cluster"},
    NO_EXAMPLE,
};
static const struct option node_drain_options[] = {
    {"no-wait", 0, NULL, "start the reassignments without waiting for them"},
    {"force", 0, NULL, "start them even if a log directory gets too full, or a partition needlessly loses a rack"},
    NO_OPTION,
};
static const struct example node_drain_examples[] = {
    {"node drain 3", "reassign the replicas of node 3 to other nodes, so that it can be stopped"},
    NO_EXAMPLE,
};
static const struct option restart_check_options[] = {
    {"wait", 'w', NULL, "wait until the node may stop, for at most --timeout; end at once if waiting cannot help"},
    {"ignore-unavoidable", 0, NULL,
     "ignore partitions that forbid it although all their replicas are in sync, such as those with one replica"},
    NO_OPTION,
};
static const struct example restart_check_examples[] = {
    {"node restart-check 2", "list the partitions that forbid stopping node 2 now"},
    {"node restart-check 2 --wait --timeout 10m", "in a rolling restart: wait until node 2 may stop"},
    NO_EXAMPLE,
};
static const struct option quorum_restart_check_options[] = {
    {"wait", 'w', NULL, "wait until the controller may stop, for at most --timeout"},
    {"ignore-unavoidable", 0, NULL, "allow it if all others are in sync, although there are only one or two voters"},
    NO_OPTION,
};
static const struct option yes_only_options[] = {
    YES_OPTION,
    NO_OPTION,
};
static const struct option node_remove_options[] = {
    {"force", 0, NULL, "remove the node even if it still has replicas, which are lost"},
    YES_OPTION,
    NO_OPTION,
};
static const struct example leader_prefer_examples[] = {
    {"leader prefer", "rebalance leaders now, without waiting for leader.imbalance.check.interval.seconds"},
    NO_EXAMPLE,
};
static const struct option reassignment_plan_options[] = {
    {"from", 0, "NODE", "move all replicas off this node"},
    {"replicas", 'r', "N", "change the replication factor to N"},
    NO_OPTION,
};
static const struct option reassignment_apply_options[] = {
    {"force", 0, NULL, "start them even if a log directory gets fuller than balance.disk.max.percent"},
    NO_OPTION,
};
static const struct example reassignment_plan_examples[] = {
    {"move plan > plan.json", "plan to balance replicas across nodes with few moves; then: move apply plan.json"},
    {"move plan orders --replicas 3 | millrace move apply -", "set the replication factor of orders to 3"},
    NO_EXAMPLE,
};

static const struct option client_ls_options[] = {
    {"internal", 0, NULL, "include the connections between the cluster's servers; JSON always has them"},
    NO_OPTION,
};
static const struct option profile_add_options[] = {
    {"user", 'u', "USER", "authenticate by SASL as this user; the password is prompted for"},
    {"password-file", 0, "PATH", "read the password from the first line of this file (- for standard input)"},
    {"force", 0, NULL, "replace a profile of the same name"},
    NO_OPTION,
};
static const struct example profile_add_examples[] = {
    {"profile add prod --bootstrap kafka.example.com:9092 --user alice", "save a cluster that uses TLS and SCRAM"},
    {"profile add staging -X @client.properties", "save the servers and properties of a client's file"},
    {"profile add bob --user bob", "save the cluster that commands use here, with another user"},
    NO_EXAMPLE,
};
static const struct option profile_use_options[] = {{"none", 0, NULL, "select no profile"}, NO_OPTION};
static const struct option profile_rm_options[] = {YES_OPTION, NO_OPTION};

static const struct option store_claim_options[] = {
    {"force", 0, NULL, "depose a running owner, and skip or end the grace period"},
    YES_OPTION,
    NO_OPTION,
};
static const struct option events_options[] = {
    {"from", 0, "TIME", "begin at this time: 1d (ago) or 2026-12-24T18:30 (UTC); by default at the oldest event"},
    {"until", 0, "TIME", "end before this time"},
    {"topic", 0, "TOPIC", "only the events of this topic, or of those with a prefix such as shop.*"},
    {"group", 0, "GROUP", "only the events of this group"},
    {"by", 0, "USER", "only the changes that this user has made"},
    NO_OPTION,
};

static const struct option disk_options[] = {
    {"topics", 0, NULL, "list the ten largest topics of each directory instead"},
    NO_OPTION,
};

static const struct option store_repair_options[] = {
    {"accept-loss", 0, NULL, "give up the missing records for good, even if the store is empty"},
    YES_OPTION,
    NO_OPTION,
};

static const struct option upgrade_options[] = {
    {"dry-run", 0, NULL, "show the available feature levels without changing anything"},
    {"check", 0, NULL, "only check that this command's release can join the cluster; exit with 3 if it cannot"},
    NO_OPTION,
};
static const struct example upgrade_examples[] = {
    {"upgrade --dry-run", "show the current and the highest supported feature levels"},
    NO_EXAMPLE,
};
static const struct option top_options[] = {
    {"count", 'n', "N", "number of partitions to show (default 10, at most 100)"},
    {"once", 0, NULL, "print once instead of refreshing; implied by -o json and when the output is not a terminal"},
    {"no-keys", 0, NULL, "do not show record keys"},
    NO_OPTION,
};
static const struct example top_examples[] = {
    {"top", "watch the busiest partitions of the cluster"},
    {"top orders -o json", "print the busiest partitions of one topic, with their keys and clients"},
    NO_EXAMPLE,
};
static const struct option doctor_options[] = {
    {"production", 0, NULL, "also check replication, racks, security, backups and metrics; what is unknown fails"},
    {"accept", 0, "CHECK[:PATTERN]", "let a production check fail, or only for these subjects" MAY_BE_REPEATED},
    NO_OPTION,
};
static const struct example doctor_examples[] = {
    {"doctor --bootstrap kafka.example.com:9092 -X @client.properties",
     "try an application's settings, on the application's machine"},
    {"doctor --production --accept 'topic_backup:cache-*'", "go through the production checklist, with one exception"},
    NO_EXAMPLE,
};
static const struct option bundle_options[] = {
    {"file", 'f', "FILE", "the file to create (default millrace-bundle-TIME.jsonl); - for standard output"},
    NO_OPTION,
};
static const struct example bundle_examples[] = {
    {"bundle -b node1:9092 -C controller1:9093", "collect from all nodes and all controllers"},
    NO_EXAMPLE,
};
static const struct example log_level_examples[] = {
    {"log-level", "show the level of every server"},
    {"log-level debug --node 2", "make node 2 log its requests"},
    {"log-level info", "set the level of every server"},
    NO_EXAMPLE,
};
static const struct option log_level_options[] = {
    {"node", 0, "NODE", "only this storage node" MAY_BE_REPEATED},
    {"controller", 0, "N", "only the controller with this id" MAY_BE_REPEATED},
    NO_OPTION,
};
static const struct option log_scrub_options[] = {
    {"node", 0, "NODE", "only this storage node" MAY_BE_REPEATED},
    {"wait", 0, NULL, "wait for the pass, and then up to --timeout for repairs; report what was found"},
    NO_OPTION,
};
static const struct option bench_options[] = {
    {"size", 's', "BYTES", "size of a record's value (default 1024, at least 16)"},
    {"records", 'n', "N", "most records to produce at full speed (default: 1 GiB of them)"},
    {"duration", 'd', "TIME", "longest time to produce at full speed, and the time to measure latency (default 5s)"},
    {"rate", 0, "N", "records per second while latency is measured (default 500)"},
    {"partitions", 'p', "N", "partitions of the temporary topic (default 6)"},
    {"replicas", 'r', "N", "its replication factor (default: the cluster's default.replication.factor)"},
    YES_OPTION,
    NO_OPTION,
};
static const struct example bench_examples[] = {
    {"bench", "measure on a temporary topic, with acks=all"},
    {"bench --size 100 --replicas 3 -X acks=1 -X batch.size=262144", "measure small records with other properties"},
    {"bench scratch --yes", "write to an existing topic, which keeps the records"},
    NO_EXAMPLE,
};
static const struct option generate_prometheus_options[] = {
    {"name", 0, "NAME", "cluster name used in labels (default: its cluster.name, or else millrace)"},
    {"partitions", 0, NULL, "also scrape per-partition metrics"},
    NO_OPTION,
};
static const struct example generate_examples[] = {
    {"generate prometheus --name orders > prometheus.yml", "scrape all controllers and nodes of this cluster"},
    {"generate alerts > alerts.yml", "write alerting rules for Prometheus"},
    {"generate grafana > dashboard.json", "write a dashboard to import into Grafana"},
    NO_EXAMPLE,
};
static const struct example explain_examples[] = {
    {"explain 19", "look up an error by its code"},
    {"explain not-enough-replicas", "look up an error by its name"},
    {"explain", "list all errors"},
    NO_EXAMPLE,
};
static const struct example api_examples[] = {
    {"api localhost:9093", "query this server; without an address, query any node"},
    NO_EXAMPLE,
};

static const struct option server_options[] = {
    {"config", 0, "FILE", "a properties file with Kafka's keys, for either role or both"},
    {"set", 0, "KEY=VALUE", "a setting" MAY_BE_REPEATED},
    {"container", 0, NULL, "use the defaults of the container image, which listen on every interface"},
    {"check-config", 0, NULL, "validate the settings and print those of each role instead of running"},
    {"recover", 0, NULL, "instead of running, make the stopped controller the only voter, with its own metadata"},
    {"restore", 0, "FILE", "instead of running, restore a file of quorum backup into an empty controller directory"},
    {"restore-from-store", 0, NULL, "instead of running, restore the store's cluster, or the one with CLUSTER-ID"},
    {"nodes", 0, "N", "with --restore-from-store: the number of nodes (default: as before)"},
    {"yes", 'y', NULL, "carry out a recovery or restore, which otherwise only prints what may be lost"},
    NO_OPTION,
};
static const struct example server_examples[] = {
    {"server --set log.dirs=data", "run a controller and a node for clients at localhost:9092"},
    {"server --config server.properties", "run the roles that process.roles names"},
    {"server --config server.properties --restore metadata.backup", "show what a restore of the metadata may lose"},
    NO_EXAMPLE,
};

const struct command command_table[] = {
    {"topic create", "NAME...", 1, ARGUMENTS_ANY, "Create topics", NULL, topic_create_options, topic_create_examples,
     topic_create_command},
    {"topic ls", "", 0, 0, "List topics", NULL, topic_ls_options, NULL, topic_ls_command},
    {"topic describe", "NAME...", 1, ARGUMENTS_ANY, "Show the size, settings, groups and partitions of topics", NULL,
     topic_describe_options, topic_describe_examples, topic_describe_command},
    {"topic set", "NAME KEY=VALUE...", 2, ARGUMENTS_ANY, "Change settings of a topic", NULL, change_options,
     topic_set_examples, topic_set_command},
    {"topic trim", "NAME", 1, 1, "Delete the oldest records of a topic", NULL, topic_trim_options, topic_trim_examples,
     topic_trim_command},
    {"topic empty", "NAME", 1, 1, "Delete all records of a topic, and keep the topic",
     "The same as topic trim --before end. Settings, ACLs and committed offsets stay, and new records\n"
     "continue with the next offsets.",
     topic_empty_options, NULL, topic_empty_command},
    {"topic delete", "NAME...", 1, ARGUMENTS_ANY, "Delete topics with all their records", NULL, topic_delete_options,
     topic_delete_examples, topic_delete_command},
    {"topic undelete", "NAME", 1, 1, "Bring a topic back from the store", NULL, topic_undelete_options,
     topic_undelete_examples, topic_undelete_command},
    {"topic restore", "NAME", 1, 1, "Bring removed records or an earlier backup back as a new topic",
     "The topic itself does not change. topic describe lists its removals and backups, and how long they stay.\n"
     "The new topic has the same settings, but unlimited retention. The command waits for the download.",
     topic_restore_options, topic_restore_examples, topic_restore_command},
    {"topic copy", "SOURCE TARGET", 2, 2, "Copy the records of a topic to another one",
     "Creates TARGET with the source's settings and schemas. Records keep their keys, headers and timestamps, and\n"
     "those of a key keep their order. Aborted records are left out. Repeat the command on the same machine to resume\n"
     "an interrupted copy, or to copy the records that are new.",
     topic_copy_options, topic_copy_examples, topic_copy_command},
    {"topic grow", "NAME", 1, 1, "Add partitions to a topic",
     "The groups and queues that read the topic start at the beginning of the new partitions.\n"
     "Keys move to other partitions, so a compacted topic and an ordered queue need a confirmation.",
     topic_grow_options, topic_grow_examples, topic_grow_command},
    {"group ls", "", 0, 0, "List consumer groups and share groups", NULL, NULL, NULL, group_ls_command},
    {"group describe", "NAME...", 1, ARGUMENTS_ANY, "Show the members of groups and their assignments", NULL, NULL,
     NULL, group_describe_command},
    {"group lag", "[NAME...]", 0, ARGUMENTS_ANY, "Show consumer lag in records and in time",
     "With a name, shows each partition, its owner, and the open transaction at which read_committed waits.\n"
     "An unknown value is shown as \"-\", never as 0. Without a commit, a subscribed partition counts whole.",
     group_lag_options, group_lag_examples, group_lag_command},
    {"group watch", "[NAME...]", 0, ARGUMENTS_ANY, "Show consumer lag every second until interrupted", NULL, NULL, NULL,
     group_watch_command},
    {"group seek", "NAME TOPIC...", 1, ARGUMENTS_ANY, "Reset the offsets of a group that has no members",
     "Give one of --to, --shift, --copy-from, --offsets and --from-file. For all topics, leave out TOPIC:\n"
     "with --copy-from, or with --all-topics. With --from-file, the file names the topics.",
     group_seek_options, group_seek_examples, group_seek_command},
    {"group delete", "NAME...", 1, ARGUMENTS_ANY, "Delete empty groups and their committed offsets", NULL,
     group_delete_options, NULL, group_delete_command},
    {"group delete-offsets", "NAME TOPIC", 2, 2, "Delete a group's offsets for a topic that it no longer reads",
     "The topic then no longer counts as lag. No member may subscribe to it, and a queue may have no workers.",
     group_delete_options, NULL, group_delete_offsets_command},
    {"queue create", "NAME", 1, 1, "Create a queue with retries and dead letters",
     "Creates the topic NAME, the dead-letter topic dlq.NAME and the share group NAME. Workers are share\n"
     "consumers with that group.id. Change the settings later with config set group NAME.",
     queue_create_options, queue_create_examples, queue_create_command},
    {"queue ls", "", 0, 0, "List queues (share groups) with their unfinished records",
     "An unknown value is shown as \"-\", never as 0.", NULL, NULL, queue_ls_command},
    {"queue describe", "NAME", 1, 1, "Show the waiting, in-flight, delayed and dead records of a queue", NULL, NULL,
     queue_describe_examples, queue_describe_command},
    {"queue redrive", "NAME", 1, 1, "Return dead letters to their queue",
     "Appends each dead letter to the partition that it came from, with new delivery attempts, and then\n"
     "deletes it from the dead-letter topic. After a failure or an interrupt, run the command again: it may\n"
     "return a record twice, but loses none.",
     queue_redrive_options, queue_redrive_examples, queue_redrive_command},
    {"queue seek", "NAME", 1, 1, "Reset the position of a queue that has no consumers",
     "All records from the new position on are delivered again, also those that were finished. A seek\n"
     "backwards keeps the scheduled records before that position. A seek forwards or to the end drops every\n"
     "unfinished record before it; --dry-run shows how many.",
     queue_seek_options, queue_seek_examples, group_seek_command},
    {"queue delete", "NAME", 1, 1, "Delete a queue that has no consumers, with its records and dead letters", NULL,
     queue_delete_options, NULL, queue_delete_command},
    {"schema ls", "[PREFIX]", 0, 1, "List the subjects of the schema registry", NULL, schema_ls_options, NULL,
     schema_ls_command},
    {"schema show", "[SUBJECT [VERSION]]", 0, 2, "Print a registered schema", NULL, schema_show_options,
     schema_show_examples, schema_show_command},
    {"schema add", "SUBJECT FILE", 2, 2, "Register a schema as the next version of a subject",
     "The exit code is 3 if the schema is invalid or incompatible.", schema_file_options, schema_add_examples,
     schema_add_command},
    {"schema check", "SUBJECT FILE", 2, 2, "Test whether a schema is compatible, without storing it",
     "The exit code is 3 if the schema is invalid or incompatible, and 1 if it could not be checked.",
     schema_file_options, NULL, schema_check_command},
    {"schema rm", "SUBJECT [VERSION]", 1, 2, "Delete a subject, or one of its versions", NULL, schema_rm_options, NULL,
     schema_rm_command},
    {"schema level", "[SUBJECT]", 0, 1, "Show or set the level of compatibility", NULL, schema_level_options,
     schema_level_examples, schema_level_command},
    {"schema mode", "[SUBJECT]", 0, 1, "Show or set whether schemas can be changed", NULL, schema_mode_options, NULL,
     schema_mode_command},
    {"schema adopt", "", 0, 0, "Take over the topic _schemas from a registry that has stopped", NULL,
     schema_adopt_options, NULL, schema_adopt_command},
    {"schema release", "", 0, 0, "Let another registry write to the topic _schemas", NULL, NULL, NULL,
     schema_release_command},
    {"schema import", "URL", 1, 1, "Copy the schemas of another registry, with their ids", NULL, NULL,
     schema_import_examples, schema_import_command},
    {"mirror grant", "USER", 1, 1, "Let another cluster mirror this one, and print its link file",
     "Run this on the source. It creates the user with a random password and the rights to read all topics.\n"
     "The file has that password, the nodes' addresses and the CA certificates that this command trusts.",
     mirror_grant_options, mirror_grant_examples, mirror_grant_command},
    {"mirror check", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Show what a link would mirror, and what is in the way",
     MIRROR_DETAILS "The command changes nothing. The exit code is 1 on an error or a loss.", mirror_check_options,
     mirror_check_examples, mirror_check_command},
    {"mirror add", "LINK PATTERN...", 2, ARGUMENTS_ANY, "Mirror topics from another cluster, with their offsets",
     MIRROR_DETAILS "The source is Kafka 2.1 or later, or Millrace. New partitions, settings and group offsets follow\n"
                    "by themselves. A mirror is read-only until mirror promote or mirror failover.",
     mirror_add_options, mirror_add_examples, mirror_add_command},
    {"mirror set", "LINK", 1, 1, "Change the rate, groups, exclusions or ACL option of a link",
     "--group and --exclude-group together replace the link's selection of groups. The link then works\n"
     "with the rights and the quota of the user that ran this command.",
     mirror_set_options, mirror_set_examples, mirror_set_command},
    {"mirror rm", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Remove patterns from a link, or the link",
     "No topic is deleted. A link can be removed when all its mirrors are promoted or deleted.", mirror_rm_options,
     NULL, mirror_rm_command},
    {"mirror ls", "", 0, 0, "List links with their settings", NULL, NULL, NULL, mirror_ls_command},
    {"mirror status", "[LINK [PATTERN...]]", 0, ARGUMENTS_ANY, "Show the lag, progress and problems of mirrors",
     "LAG counts records and BEHIND time. OWN-FROM is where the own records of a promoted topic begin. An\n"
     "unknown value is shown as \"-\", never as 0. The exit code is 1 if there is a problem.",
     mirror_status_options, mirror_status_examples, mirror_status_command},
    {"mirror accept", "LINK KIND:SUBJECT...", 2, ARGUMENTS_ANY, "Accept that a mirror lacks something of its source",
     "Name differences as mirror status lists them, or by patterns such as 'stranded:orders-*'. They stay\n"
     "listed, but no longer fail check, status and promote, unless the loss grows.",
     change_options, NULL, mirror_accept_command},
    {"mirror pause", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Stop mirroring records for a while",
     "The source's retention and compaction go on, so a long pause can lose records or stop a mirror.", NULL, NULL,
     mirror_pause_command},
    {"mirror resume", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Mirror again after a pause or a stop",
     "This also cancels a promotion that is in progress.", mirror_resume_options, NULL, mirror_resume_command},
    {"mirror promote", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Make mirrors writable, without losing a record",
     "Stop the source's producers first. The command waits until all records and group offsets are mirrored\n"
     "and no transaction is open. A topic that takes longer than --timeout (default 1m) stays a mirror.\n"
     "An interrupt does not cancel the promotion. Without PATTERN, the link then takes no further topics.",
     mirror_switch_options, mirror_promote_examples, mirror_promote_command},
    {"mirror failover", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Make mirrors writable at once, as the source is gone",
     "Records that were not mirrored are missing, and open transactions are aborted. The command shows what\n"
     "is known of them before it asks.",
     mirror_switch_options, mirror_failover_examples, mirror_failover_command},
    {"mirror reverse", "LINK [PATTERN...]", 1, ARGUMENTS_ANY, "Make a former source follow its promoted mirrors",
     "Run this on the former source, with a link to the promoted cluster; both must be Millrace. Records\n"
     "that were never mirrored are discarded. The command lists them before it asks. Queues give up their\n"
     "positions here, and follow those of the promoted cluster. Without PATTERN, the command also adds the\n"
     "patterns, exclusions and --acls of the promoted cluster's link, so that new topics are mirrored too.",
     mirror_switch_options, NULL, mirror_reverse_command},
    {"mirror offsets", "LINK [GROUP...]", 1, ARGUMENTS_ANY, "Send group offsets back to the source, before a promotion",
     "The groups must have no members at the source. GROUP may be a pattern.", mirror_offsets_options,
     mirror_offsets_examples, mirror_offsets_command},
    {"txn ls", "", 0, 0, "List open transactions",
     "A read_committed consumer cannot read past the oldest open transaction of a partition.\n"
     "A transaction is Hanging if it is still open in a partition well after transaction.max.timeout.ms.",
     NULL, txn_ls_examples, txn_ls_command},
    {"txn abort", "ID...", 1, ARGUMENTS_ANY, "Abort transactions and fence their producers", NULL, txn_abort_options,
     NULL, txn_abort_command},
    {"produce", "TOPIC [FILE...]", 1, ARGUMENTS_ANY, "Write records to a topic",
     "Reads standard input or the given files in order (- is standard input), one record per line. Blank\n"
     "lines, byte-order marks and Windows line endings are dropped; a binary file is sent as one record.\n"
     "A file is binary if it has control characters, unless it is lines with only one kind of them. One that\n"
     "has ten lines and no zero byte is refused, because it may be a log. For that, for other binary data, and for\n"
     "any in a pipe, use --whole or -D. Text with the byte-order mark of UTF-16 is refused. -D splits the bytes\n"
     "as they are, and drops nothing.\n"
     "With --csv, each row below the header becomes a JSON record, and nothing is sent if a row is bad.\n"
     "Keys are placed like the topic's recent keys, or else as by Kafka's Java client. A tombstone, or a record of a\n"
     "compacted topic, fails instead if the topic's keys show no partitioner. To choose one, add\n"
     "-X partitioner=murmur2_random (Java), consistent_random (librdkafka) or fnv1a_random (Sarama).\n"
     "Unless batch.size is set, a quick link gets up to 16 large records in a batch, within the topic's limit.\n"
     "The producer is idempotent by default, so a retry never stores a record twice. Set producer properties with\n"
     "-X and their Kafka names. The exit code is 1 if any record was not delivered, and 130 if interrupted.",
     produce_options, produce_examples, produce_command},
    {"consume", "TOPIC", 1, 1, "Read records from a topic",
     "Reads all partitions in parallel from their leaders and verifies the checksum of every batch.\n"
     "Records of aborted or open transactions are omitted unless --uncommitted is given. The options\n"
     "follow those of kcat.",
     consume_options, consume_examples, consume_command},
    {"status", "", 0, 0, "Show the health of the cluster", NULL, status_options, status_examples, status_command},
    {"quorum", "", 0, 0, "Show the controller quorum: its leader and each voter's progress",
     "Subcommands: add, remove, unregister, transfer, restart-check, backup.", NULL, NULL, quorum_command},
    {"quorum add", "ID", 1, 1, "Make a controller a voter, once it has caught up",
     "First start it with an empty directory, cluster.id and controller.quorum.bootstrap.servers.", NULL, NULL,
     quorum_add_command},
    {"quorum remove", "ID", 1, 1, "Remove a voter; it observes the quorum until it is stopped",
     "The active controller first hands its leadership to another voter.", yes_only_options, NULL,
     quorum_remove_command},
    {"quorum unregister", "ID", 1, 1, "Forget a removed controller that is stopped",
     "Without this command, it is forgotten after a minute. A controller that still runs is refused.", NULL, NULL,
     quorum_unregister_command},
    {"quorum transfer", "[ID]", 0, 1, "Make another voter the active controller", NULL, NULL, NULL,
     quorum_transfer_command},
    {"quorum restart-check", "ID", 1, 1, "Show whether a controller may stop now",
     "It may if a majority of the voters remains in sync.\n"
     "The exit code is 0 if it may stop, 3 if it may not, and 1 if the check failed.",
     quorum_restart_check_options, NULL, quorum_restart_check_command},
    {"quorum backup", "FILE", 1, 1, "Save the cluster's metadata to a file",
     "The file includes the users' credentials, so the command needs those of a cluster member.\n"
     "To restore it: millrace-controller --config FILE --restore BACKUP",
     NULL, NULL, quorum_backup_command},
    {"node ls", "", 0, 0, "List storage nodes",
     "After node drain, a running node is \"draining\" while it holds replicas, and then \"drained\".", NULL, NULL,
     node_ls_command},
    {"node drain", "ID", 1, 1, "Move all replicas off a storage node",
     "The node keeps serving each partition until the new replicas are in sync. It gets no new replicas.\n"
     "Nothing starts unless all replicas fit into the other nodes' log directories.",
     node_drain_options, node_drain_examples, node_drain_command},
    {"node undrain", "ID", 1, 1, "Allow replicas on a drained storage node again", NULL, NULL, NULL,
     node_undrain_command},
    {"node restart-check", "ID", 1, 1, "Show whether a storage node and its machine may stop now",
     "It may not if a partition would lose its leader or fall below min.insync.replicas, if no controller\n"
     "is active, or if the node has refused a certificate file that it needs to start again.\n"
     "The exit code is 0 if it may stop, 3 if it may not, and 1 if the check failed.",
     restart_check_options, restart_check_examples, node_restart_check_command},
    {"node remove", "ID", 1, 1, "Unregister a storage node that is permanently stopped", NULL, node_remove_options,
     NULL, node_remove_command},
    {"leader prefer", "[TOPIC...]", 0, ARGUMENTS_ANY, "Elect the preferred leaders of partitions", NULL, NULL,
     leader_prefer_examples, leader_prefer_command},
    {"leader elect", "[TOPIC...]", 0, ARGUMENTS_ANY, "Elect leaders for offline partitions, accepting a loss",
     "This is an unclean election: the longest available log leads, and records that it lacks are lost.\n"
     "If the disks of all its replicas were replaced, a partition starts empty.",
     yes_only_options, NULL, leader_elect_command},
    {"move plan", "[TOPIC...]", 0, ARGUMENTS_ANY, "Print a partition reassignment plan",
     "The plan has the JSON format of kafka-reassign-partitions.sh. This command changes nothing.",
     reassignment_plan_options, reassignment_plan_examples, move_plan_command},
    {"move apply", "FILE", 1, 1, "Start the reassignments of a plan (- for standard input)",
     "If the plan has log_dirs, each replica also moves to the named log directory of its node.\n"
     "Nothing starts unless the whole plan fits into the nodes' log directories.",
     reassignment_apply_options, NULL, move_apply_command},
    {"move status", "", 0, 0, "List reassignments in progress", NULL, NULL, NULL, move_status_command},
    {"move cancel", "[TOPIC...]", 0, ARGUMENTS_ANY, "Cancel reassignments in progress", NULL, NULL, NULL,
     move_cancel_command},
    {"balance status", "", 0, 0, "Show what the balancer is doing, or why it is not",
     "The balancer replaces the replicas of dead nodes and, with balance.mode=full, evens out the nodes.\n"
     "Each step is shown with its reason, its progress and the time left.",
     NULL, NULL, balance_status_command},
    {"balance plan", "", 0, 0, "Show the steps that the balancer would take in mode full",
     "Nodes that are down count as dead, and any imbalance counts as lasting. This command changes nothing.", NULL,
     NULL, balance_plan_command},
    {"balance pause", "", 0, 0, "Stop the balancer from starting moves, healing included", NULL, NULL, NULL,
     balance_pause_command},
    {"balance resume", "", 0, 0, "Let the balancer start moves again", NULL, NULL, NULL, balance_resume_command},
    {"user create", "NAME", 1, 1, "Create a user or change a password",
     "Users authenticate on SASL listeners. The password is prompted for on a terminal, or read from the\n"
     "first line of standard input or of a file. It is not accepted as an argument, because other users\n"
     "of the machine can read arguments.",
     user_create_options, user_create_examples, user_create_command},
    {"user ls", "", 0, 0, "List users and their SCRAM mechanisms", NULL, NULL, NULL, user_ls_command},
    {"user delete", "NAME...", 1, ARGUMENTS_ANY, "Delete users", NULL, user_delete_options, NULL, user_delete_command},
    {"token ls", "", 0, 0, "List delegation tokens", NULL, token_ls_options, NULL, token_ls_command},
    {"token revoke", "[ID...]", 0, ARGUMENTS_ANY, "Revoke delegation tokens and close their connections",
     "Revoking another user's token needs DescribeTokens on that user and Alter on the cluster.",
     token_revoke_options, NULL, token_revoke_command},
    {"client ls", "", 0, 0, "List the connections of all storage nodes, with their rates and throttling",
     "Rates are averages over the last 5 to 10 seconds. THROTTLED is the total time for which quotas have\n"
     "muted a connection. The command needs Describe on the cluster.",
     client_ls_options, NULL, client_ls_command},
    {"acl ls", "[RESOURCE]", 0, 1, "List ACLs", NULL, acl_ls_options, acl_ls_examples, acl_ls_command},
    {"acl add", "USER OPERATION RESOURCE...", 3, ARGUMENTS_ANY, "Allow or deny operations to a user",
     "USER is a name, * for everybody, or Group:NAME for the users whose OAuth tokens list that group.\n"
     "RESOURCE is cluster, topic:NAME, group:NAME, transactional-id:NAME,\n"
     "delegation-token:ID or user:NAME. A name that ends in * is a prefix, and * alone is every name.\n"
     "OPERATION is one or more of Kafka's operations, separated by commas: All, Read, Write, Create, Delete,\n"
     "Alter, Describe, DescribeConfigs, AlterConfigs, ClusterAction, IdempotentWrite, CreateTokens,\n"
     "DescribeTokens, TwoPhaseCommit. It may also be a preset: producer (takes topics), consumer (topics and\n"
     "groups), transactional (transactional ids, topics to write, groups whose offsets it commits),\n"
     "streams (the application.id as a group, with --from and --to), or team (a prefix of topics, which also\n"
     "covers groups, transactional ids, dead letters and imported schemas).",
     acl_add_options, acl_add_examples, acl_add_command},
    {"acl rm", "USER [OPERATION] [RESOURCE...]", 1, ARGUMENTS_ANY, "Remove ACLs",
     "Takes the arguments of acl add and shows the ACLs before it removes them. USER and OPERATION may be\n"
     "\"any\", and omitted arguments select all. Denials are removed only with --deny or with any operation.\n"
     "The exit code is 1 if no ACL matches.",
     acl_rm_options, acl_rm_examples, acl_rm_command},
    {"acl test", "USER OPERATION RESOURCE", 3, 3, "Show whether a user may perform an operation, and why",
     "The exit code is 0 if the operation is allowed, 3 if it is denied, and 1 if the test failed.",
     acl_test_options, acl_test_examples, acl_test_command},
    {"acl export", "", 0, 0, "Print all ACLs as JSON for acl import", NULL, NULL, acl_export_examples,
     acl_export_command},
    {"acl import", "FILE", 1, 1, "Add the ACLs of a file that acl export wrote; - is standard input", NULL,
     acl_import_options, acl_import_examples, acl_import_command},
    {"quota ls", "[ENTITY...]", 0, 2, "List client quotas", NULL, NULL, NULL, quota_ls_command},
    {"quota set", "ENTITY... KEY=VALUE...", 2, ARGUMENTS_ANY, "Set client quotas",
     "ENTITY is user:NAME, client-id:NAME, both, or ip:ADDRESS; the name * sets the default. The keys are\n"
     "produce and fetch (bytes per second), request (percent of one thread's time), mutations (partitions\n"
     "created or deleted per second) and, for addresses only, connections (per second). Kafka's names, such\n"
     "as producer_byte_rate, work too. A quota applies to each server separately.",
     change_options, quota_set_examples, quota_set_command},
    {"quota rm", "ENTITY... [KEY...]", 1, ARGUMENTS_ANY, "Remove client quotas", NULL, change_options,
     quota_rm_examples, quota_rm_command},
    {"profile add", "NAME", 1, 1, "Save servers and client properties under a name",
     "Saves the servers and properties that another command would use with the same options, in a file\n"
     "under ~/.config/millrace/profiles that only you can read.",
     profile_add_options, profile_add_examples, profile_add_command},
    {"profile ls", "", 0, 0, "List named profiles", NULL, NULL, NULL, profile_ls_command},
    {"profile use", "[PROFILE]", 0, 1, "Select the profile that commands use by default",
     "Options, the environment and a local cluster in the current directory take precedence.", profile_use_options,
     NULL, profile_use_command},
    {"profile rm", "PROFILE", 1, 1, "Remove a named profile", NULL, profile_rm_options, NULL, profile_rm_command},
    {"upgrade", "", 0, 0, "Raise feature levels to the highest that all servers support",
     "Run this after upgrading all controllers and nodes. Afterwards, servers of the previous release can\n"
     "no longer join the cluster. The exit code is 1 if such a server holds a level back.",
     upgrade_options, upgrade_examples, upgrade_command},
    {"store backup", "", 0, 0, "Back up the metadata, group offsets and topics to the store now, and wait for it",
     "The exit code is 1 if the backup makes no progress for --timeout.", NULL, NULL, store_backup_command},
    {"store claim", "", 0, 0, "Make a restored or copied cluster the owner of its folder in the store",
     "It is refused while the owner runs, which takes up to 30 seconds to tell. After a grace period of\n"
     "log.remote.undelete.ms, the cluster deletes all that it does not need there: never run this in a drill.",
     store_claim_options, NULL, store_claim_command},
    {"store repair", "", 0, 0, "Rebuild the store's marker and manifests, and list the records that are lost",
     "Missing records that a leader still has are uploaded again. The exit code is 1 if others are missing\n"
     "and have not been given up, or if a read keeps failing. Objects are checked by name and size only.",
     store_repair_options, NULL, store_repair_command},
    {"disk", "", 0, 0, "Show the free space of all log directories, and when they will be full", NULL, disk_options,
     NULL, disk_command},
    {"events", "", 0, 0, "Show who changed what and when, and what happened to nodes and partitions",
     "The cluster keeps its events for 30 days by default. You see those about what you may describe.\n"
     "With -o json, each change has its details and former values: see docs/events.md.",
     events_options, NULL, events_command},
    {"config get", "topic NAME | node ID | cluster [KEY...] | group NAME [KEY...]", 1, ARGUMENTS_ANY,
     "Show settings and their sources", NULL, config_get_options, config_get_examples, config_get_command},
    {"config set", "topic NAME | node ID | cluster KEY=VALUE... | group NAME KEY=VALUE...", 2, ARGUMENTS_ANY,
     "Change settings",
     "The cluster's topic.policy.* settings limit the topics that users may create: see docs/topics.md.\n"
     "Some settings belong in the servers' files instead, such as those of the audit log: see docs/audit.md.",
     change_options, config_set_examples, config_set_command},
    {"config unset", "topic NAME | node ID | cluster KEY... | group NAME KEY...", 2, ARGUMENTS_ANY,
     "Reset settings to their defaults", NULL, change_options, config_unset_examples, config_unset_command},
    {"log dump", "FILE...", 1, ARGUMENTS_ANY, "Print the batches of segment files, without a server", NULL,
     log_dump_options, log_examples, log_dump_command},
    {"log export", "LOG-DIR...", 1, ARGUMENTS_ANY, "Print the records that a node has set aside, as JSON lines",
     "A node sets records aside that a mirror or an unclean election has taken from a partition.\n"
     "The records of aborted transactions are left out.",
     log_export_options, log_export_examples, log_export_command},
    {"log verify", "FILE...", 1, ARGUMENTS_ANY, "Check segment files and their indexes, without a server", NULL, NULL,
     log_examples, log_verify_command},
    {"log scrub", "", 0, 0, "Have running nodes verify all their records now",
     "Each log directory is read at log.scrub.max.bytes.per.second. The command needs Alter on the cluster.\n"
     "The exit code is 1 if a node does not take part or, with --wait, if damage remains.",
     log_scrub_options, NULL, log_scrub_command},
    {"log salvage", "LOG-DIRECTORY...", 1, ARGUMENTS_ANY, "Give up the damaged records that no replica has",
     "Name directories of log.dirs, or single partitions in them. Stop the node first. The command lists the\n"
     "offsets that will be lost, asks once, and keeps the original files.",
     log_salvage_options, NULL, log_salvage_command},
    {"top", "[TOPIC]", 0, 1, "Show the busiest partitions with their heaviest keys and clients",
     "Rates are averages over the last 4 to 9 seconds. Shares are estimated from a sample of the produced\n"
     "batches. The command needs Describe on the cluster, and shows keys only with Read on their topic.",
     top_options, top_examples, top_command},
    {"doctor", "", 0, 0, "Check that the cluster is usable from this machine, and say what to change",
     "Tries the bootstrap addresses, advertised addresses, host names, certificates and credentials, and\n"
     "checks clocks, disks and limits. It changes nothing. The exit code is 1 if it finds an error.",
     doctor_options, doctor_examples, doctor_command},
    {"bundle", "", 0, 0, "Collect what a bug report needs into one file",
     "The file has one JSON document per line: state, settings, recent log lines and metrics. It has no\n"
     "passwords, private keys, record keys or values. It does name hosts, topics, groups and users.",
     bundle_options, bundle_examples, bundle_command},
    {"log-level", "[error|warn|info|debug]", 0, 1, "Show or change the log level of running servers",
     "A restart returns to log.level. Controllers are included if their addresses are known.", log_level_options,
     log_level_examples, log_level_command},
    {"bench", "[TOPIC]", 0, 1, "Measure throughput and latency of any Kafka-compatible cluster",
     "Produces at full speed, consumes those records, and then measures latency at a fixed rate. Without\n"
     "TOPIC it creates a temporary topic and deletes it afterwards; it never deletes any other. Set\n"
     "producer and consumer properties with -X. The exit code is 1 if a record failed or was not read back.",
     bench_options, bench_examples, bench_command},
    {"generate cluster", "[HOST:RACK...]", 0, ARGUMENTS_ANY, "Write the files of a cluster with TLS, users and ACLs",
     "Writes each host's configuration and certificate, the passwords, files for Prometheus and the\n"
     "administrator's profile. Every host runs a node, and three also run a controller. Run it again to change\n"
     "the hosts, certificates or options: passwords and your edits in hosts/ stay. It contacts no host, and prints\n"
     "the commands that put the files into effect.",
     generate_cluster_options, generate_cluster_examples, generate_cluster_command},
    {"generate prometheus", "", 0, 0, "Print a Prometheus configuration that scrapes this cluster", NULL,
     generate_prometheus_options, generate_examples, generate_prometheus_command},
    {"generate grafana", "", 0, 0, "Print a Grafana dashboard", NULL, NULL, generate_examples,
     generate_grafana_command},
    {"generate alerts", "", 0, 0, "Print Prometheus alerting rules", NULL, NULL, generate_examples,
     generate_alerts_command},
    {"generate aliases", "", 0, 0, "Print Prometheus recording rules for Grafana's and Confluent's Kafka dashboards",
     NULL, NULL, NULL, generate_aliases_command},
    {"explain", "[ERROR]", 0, 1, "Explain a Kafka error and what to do about it", NULL, NULL, explain_examples,
     explain_command},
    {"api", "[HOST:PORT]", 0, 1, "List the APIs and versions that a server supports", NULL, NULL, api_examples,
     api_command},
    {"version", "", 0, 0, "Print the version of this program", NULL, NULL, NULL, version_command},
    {"server", "[CLUSTER-ID]", 0, 1, "Run a controller, a storage node or both in the foreground",
     "Settings come from --set, MILLRACE_* and KAFKA_* variables and the file, in this order of precedence.\n"
     "Without a quorum in the settings, the server is a cluster of its own. SIGTERM stops the node first.\n"
     "If one of the two processes ends, the other is stopped and the command exits with its code.",
     server_options, server_examples, server_command},
    {"dev up", "", 0, 0, "Start a local cluster of plain processes",
     "The processes keep running when the terminal closes. Commands run in this directory find the\n"
     "cluster automatically.",
     dev_up_options, dev_up_examples, dev_up_command},
    {"dev run", "", 0, 0, "Run a cluster for a test, and remove it when standard input ends",
     "The cluster uses free ports, so several can run in parallel. It is removed however the test ends.\n"
     "If standard input is not a pipe, socket or terminal (/dev/null, a file), it runs until a signal.",
     dev_run_options, dev_run_examples, dev_run_command},
    {"dev down", "", 0, 0, "Stop the local cluster", NULL, dev_down_options, NULL, dev_down_command},
    {"dev status", "", 0, 0, "Show which servers of the local cluster are running", NULL, dev_options, NULL,
     dev_status_command},
    {"dev add", "ROLE", 1, 1, "Add an empty node or a controller to the local cluster",
     "It gets the settings of the last one of its role. A controller becomes a voter.", dev_add_options, NULL,
     dev_add_command},
    {"dev kill", "ROLE ID", 2, 2, "Kill a server of the local cluster (SIGKILL)", NULL, dev_options, dev_kill_examples,
     dev_kill_command},
    {"dev restart", "[ROLE ID]", 0, 2, "Restart one server of the local cluster, or all in turn", NULL, dev_options,
     dev_restart_examples, dev_restart_command},
    {"dev logs", "[ROLE ID]", 0, 2, "Show the last lines of the local cluster's server logs", NULL, dev_logs_options,
     dev_logs_examples, dev_logs_command},
    {NULL, NULL, 0, 0, NULL, NULL, NULL, NULL, NULL},
};
