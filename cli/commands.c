/* The command table: every command with its options, help and examples. */
#include "cli/commands.h"

#define NO_OPTION {NULL, 0, NULL, NULL}
#define NO_EXAMPLE {NULL, NULL}
#define DIR_OPTION {"dir", 0, "PATH", "directory of the cluster (default .local)"}
#define YES_OPTION {"yes", 'y', NULL, "do not ask"}
#define DRY_OPTION {"dry-run", 0, NULL, "let the controllers check it, change nothing"}

static const struct option topic_create_options[] = {
    {"partitions", 'p', "N", "number of partitions (default: the cluster's num.partitions)"},
    {"replicas", 'r', "N", "copies of each (default: the cluster's default.replication.factor)"},
    {"config", 'c', "KEY=VALUE", "a setting of the topic; may be repeated"},
    {"if-not-exists", 0, NULL, "an existing topic is no error"},
    DRY_OPTION,
    NO_OPTION,
};
static const struct example topic_create_examples[] = {
    {"topic create hello --partitions 3", "three partitions, copies as the cluster's default says"},
    {"topic create logs -p 12 -r 3 -c retention.ms=86400000 -c compression.type=zstd", "kept for a day, compressed"},
    {"topic create logs --if-not-exists --dry-run", "what would happen"},
    NO_EXAMPLE,
};

static const struct option topic_delete_options[] = {YES_OPTION, NO_OPTION};
static const struct example topic_delete_examples[] = {
    {"topic delete hello --yes", "without asking, for scripts"},
    NO_EXAMPLE,
};

static const struct option topic_grow_options[] = {
    {"partitions", 'p', "N", "the new total"},
    DRY_OPTION,
    NO_OPTION,
};
static const struct example topic_grow_examples[] = {
    {"topic grow hello --partitions 6", "keys may go to other partitions from then on"},
    NO_EXAMPLE,
};

static const struct option topic_ls_options[] = {
    {"internal", 0, NULL, "internal topics too"},
    {"under-replicated", 0, NULL, "only topics with copies that are not in sync"},
    {"no-leader", 0, NULL, "only topics with partitions that nobody leads"},
    NO_OPTION,
};
static const struct option topic_describe_options[] = {
    {"offsets", 0, NULL, "first and next offset of each partition too"},
    NO_OPTION,
};
static const struct example topic_describe_examples[] = {
    {"topic describe hello --offsets", "leaders, copies, who is in sync, how much is there"},
    NO_EXAMPLE,
};
static const struct option topic_trim_options[] = {
    {"before", 0, "OFFSET|end", "records before it are deleted"},
    {"partition", 'p', "N", "only this one"},
    YES_OPTION,
    NO_OPTION,
};
static const struct example topic_trim_examples[] = {
    {"topic trim hello --before end --yes", "empties the topic"},
    {"topic trim hello -p 0 --before 1000", "partition 0 begins at 1000 then"},
    NO_EXAMPLE,
};
static const struct option change_options[] = {DRY_OPTION, NO_OPTION};
static const struct example topic_set_examples[] = {
    {"topic set hello retention.ms=3600000 max.message.bytes=2097152", "two settings in one step"},
    NO_EXAMPLE,
};
static const struct option config_get_options[] = {
    {"all", 'a', NULL, "defaults too"},
    NO_OPTION,
};
static const struct example config_get_examples[] = {
    {"config get topic hello", "what differs from the defaults"},
    {"config get node 2 log.dirs", "one key"},
    {"config get topic hello --all -o json", "everything, for programs"},
    NO_EXAMPLE,
};
static const struct example config_set_examples[] = {
    {"config set topic hello retention.ms=3600000", "one topic"},
    {"config set group billing consumer.session.timeout.ms=60000", "one group of the consumer protocol"},
    {"config set cluster message.max.bytes=2097152", "the default of all nodes"},
    NO_EXAMPLE,
};
static const struct example config_unset_examples[] = {
    {"config unset topic hello retention.ms", "back to the default"},
    NO_EXAMPLE,
};
static const struct example group_lag_examples[] = {
    {"group lag", "all groups: records that are left to read, and how long the first of them waits"},
    {"group lag billing -o json", "one group by partition, for programs"},
    NO_EXAMPLE,
};
static const struct option group_seek_options[] = {
    {"to", 't', "POSITION", "beginning, end, 123, -123 (before the end), s@MS or s@-1h (time)"},
    {"partition", 'p', "N", "only this one"},
    {"dry-run", 0, NULL, "show it, change nothing"},
    YES_OPTION,
    NO_OPTION,
};
static const struct example group_seek_examples[] = {
    {"group seek billing orders --to beginning --dry-run", "what would change"},
    {"group seek billing orders --to s@-1h --yes", "the last hour once more"},
    NO_EXAMPLE,
};
static const struct option group_delete_options[] = {YES_OPTION, NO_OPTION};

static const struct example txn_ls_examples[] = {
    {"txn ls", "who holds readers up, since when, and in which partitions"},
    NO_EXAMPLE};
static const struct option txn_abort_options[] = {YES_OPTION, NO_OPTION};
static const struct option status_options[] = {
    {"wait", 'w', NULL, "until all is well, at most --timeout"},
    {"watch", 'W', NULL, "again every second, until interrupted"},
    NO_OPTION,
};
static const struct example status_examples[] = {
    {"status", "one sentence and the numbers behind it; exit code 1 if not all is well"},
    {"status --wait --timeout 60", "in scripts, after a start"},
    NO_EXAMPLE,
};
static const struct option node_drain_options[] = {
    {"no-wait", 0, NULL, "begin and return"},
    NO_OPTION,
};
static const struct example node_drain_examples[] = {
    {"node drain 3", "its partitions go to other nodes, while they are written and read; then it can be stopped"},
    NO_EXAMPLE,
};
static const struct option node_remove_options[] = {
    {"force", 0, NULL, "even if it has replicas: they are lost"},
    YES_OPTION,
    NO_OPTION,
};
static const struct example leader_prefer_examples[] = {
    {"leader prefer", "after a restart, without waiting for leader.imbalance.check.interval.seconds"},
    NO_EXAMPLE,
};
static const struct option move_plan_options[] = {
    {"from", 0, "NODE", "everything leaves this node"},
    {"replicas", 'r', "N", "each partition gets so many copies"},
    NO_OPTION,
};
static const struct example move_plan_examples[] = {
    {"move plan > plan.json", "nodes hold equally much, with as few moves as that takes; then: move apply plan.json"},
    {"move plan orders --replicas 3 | millrace move apply -", "a topic of one copy gets three"},
    NO_EXAMPLE,
};
static const struct option user_create_options[] = {
    {"password-file", 0, "PATH", "its first line is the password; -: standard input"},
    {"mechanism", 0, "NAME", "only SCRAM-SHA-256 or SCRAM-SHA-512 (default: both, and PLAIN)"},
    NO_OPTION,
};
static const struct example user_create_examples[] = {
    {"user create alice", "asks for the password, which is not shown"},
    {"user create billing --password-file billing.secret", "for scripts"},
    NO_EXAMPLE,
};
static const struct option user_delete_options[] = {YES_OPTION, NO_OPTION};

static const struct option upgrade_options[] = {
    {"dry-run", 0, NULL, "show what would be possible, change nothing"},
    NO_OPTION,
};
static const struct example upgrade_examples[] = {
    {"upgrade --dry-run", "where the formats are, and how far they can go"},
    NO_EXAMPLE,
};
static const struct option log_dump_options[] = {
    {"records", 'r', NULL, "the records of each batch too"},
    NO_OPTION,
};
static const struct example log_examples[] = {
    {"log dump --records .local/data/node-1/hello-0/00000000000000000000.log", "what is in a segment"},
    {"log verify .local/data/node-1/*/*.log", "checksums, offsets, indexes"},
    NO_EXAMPLE,
};
static const struct option generate_prometheus_options[] = {
    {"name", 0, "NAME", "what the cluster is called in labels (default millrace)"},
    {"partitions", 0, NULL, "scrape the nodes' pages with a line for each partition too"},
    NO_OPTION,
};
static const struct example generate_examples[] = {
    {"generate prometheus --name orders > prometheus.yml", "scrapes all members of this cluster"},
    {"generate alerts > alerts.yml", "rules that tell when something is wrong"},
    {"generate grafana > dashboard.json", "to be imported into Grafana"},
    NO_EXAMPLE,
};
static const struct example explain_examples[] = {
    {"explain 19", "by number"},
    {"explain not-enough-replicas", "by name"},
    {"explain", "all of them"},
    NO_EXAMPLE,
};
static const struct example api_examples[] = {
    {"api localhost:9093", "of this server; without an address: of any node"},
    NO_EXAMPLE,
};

static const struct option produce_options[] = {
    {"partition", 'p', "N", "write to this partition instead of choosing by key"},
    {"delimiter", 'D', "TEXT", "ends a record, instead of the end of a line"},
    {"whole", 'w', NULL, "each file is one record"},
    {"key-delimiter", 'K', "TEXT", "ends the key at the beginning of a record"},
    {"key", 'k', "TEXT", "key of every record that has none"},
    {"header", 'H', "NAME=VALUE", "a header of every record; may be repeated"},
    {"json", 'J', NULL, "read JSON lines: key, value, headers, timestamp, partition"},
    {"null", 'Z', NULL, "empty keys and values are null (a null value deletes in a compacted topic)"},
    {"compression", 'z', "CODEC", "none, gzip, snappy, lz4 or zstd"},
    {"acks", 'a', "all|1|0", "who has to have it before it counts (default all)"},
    NO_OPTION,
};
static const struct example produce_examples[] = {
    {"produce hello <<< 'Hello, stream!'", "one record"},
    {"produce users -K : < users.txt", "lines like alice:{\"age\": 30}, keyed by name"},
    {"produce logs yesterday.log today.log", "the lines of two files"},
    {"produce images --whole photo.jpg scan.png", "each file is one record"},
    {"consume old -J -e | millrace produce new -J", "copies a topic with keys, headers and times"},
    {"produce logs -z zstd -X linger.ms=50 -X batch.size=262144 < big.log", "large compressed batches"},
    NO_EXAMPLE,
};

static const struct option consume_options[] = {
    {"from", 'o', "POSITION",
     "beginning (default), end, 123, -123 (before the end), 1h (ago), 2026-12-24T18:30 (UTC); e@TIME: stop there"},
    {"partition", 'p', "N", "only this one; may be repeated"},
    {"group", 'G', "NAME", "as a member of this group: its share, from where the group has committed"},
    {"count", 'c', "N", "stop after so many records"},
    {"exit", 'e', NULL, "stop at the end instead of waiting for more"},
    {"format", 'f', "TEXT", "%s value %S its size %k key %K its size %t topic %p partition %o offset %T ms %h headers"},
    {"json", 'J', NULL, "a JSON object a line, as kcat's envelope"},
    {"delimiter", 'D', "TEXT", "behind each record (default \\n)"},
    {"key-delimiter", 'K', "TEXT", "print the key and this before the value"},
    {"null", 'Z', NULL, "print null keys and values as NULL"},
    {"quiet", 'q', NULL, "no count at the end"},
    NO_OPTION,
};
static const struct example consume_examples[] = {
    {"consume hello", "from the beginning, then whatever comes"},
    {"consume hello -o -10 -e", "the last ten of each partition"},
    {"consume hello -o 1h -e -f '%T %p@%o %k = %s\\n'", "the last hour with times, places and keys"},
    {"consume hello -p 0 -o 100 -c 1 -J", "one record as JSON"},
    {"consume orders --group billing", "shared with the group's other members; millrace group lag billing"},
    NO_EXAMPLE,
};

static const struct option dev_up_options[] = {
    {"controllers", 0, "N", "number of controllers (default 3)"},
    {"nodes", 0, "N", "number of storage nodes (default 3)"},
    {"port", 0, "PORT", "of the first node; others follow in steps of 1000, controllers one above (default 9092)"},
    {"secure", 0, NULL, "with TLS and passwords, and an authority and users made for it"},
    {"set", 0, "KEY=VALUE", "a line for the nodes' properties; may be repeated"},
    {"set-controller", 0, "KEY=VALUE", "a line for the controllers' properties; may be repeated"},
    DIR_OPTION,
    NO_OPTION,
};
static const struct example dev_up_examples[] = {
    {"dev up", "three controllers and three nodes in ./.local; also starts members that have ended"},
    {"dev up --secure", "the same with TLS and passwords; .local/client.properties says how applications get in"},
    {"dev up --controllers 1 --nodes 1 --dir /srv/try --port 19092", "a small one elsewhere"},
    NO_EXAMPLE,
};
static const struct option dev_run_options[] = {
    {"controllers", 0, "N", "number of controllers (default 1)"},
    {"nodes", 0, "N", "number of storage nodes (default 1)"},
    {"secure", 0, NULL, "with TLS and passwords, and an authority and users made for it"},
    {"set", 0, "KEY=VALUE", "a line for the nodes' properties; may be repeated"},
    {"set-controller", 0, "KEY=VALUE", "a line for the controllers' properties; may be repeated"},
    {"dir", 0, "PATH", "directory of the cluster (default: a new one, in memory if there is room)"},
    NO_OPTION,
};
static const struct example dev_run_examples[] = {
    {"dev run", "until Ctrl-C"},
    {"dev run --nodes 3 -o json", "from a test: read a line, then hold standard input open as long as it is needed"},
    NO_EXAMPLE,
};
static const struct option dev_down_options[] = {
    {"purge", 0, NULL, "remove data, logs and settings too"},
    YES_OPTION,
    DIR_OPTION,
    NO_OPTION,
};
static const struct option dev_options[] = {DIR_OPTION, NO_OPTION};
static const struct option dev_logs_options[] = {
    {"lines", 'n', "N", "how many of each (default 20)"},
    DIR_OPTION,
    NO_OPTION,
};
static const struct example dev_kill_examples[] = {
    {"dev kill node 2", "as a power cut; then watch: millrace status --watch"},
    NO_EXAMPLE,
};
static const struct example dev_restart_examples[] = {
    {"dev restart node 2", "stops it if it runs, starts it, waits until it is back"},
    {"dev restart", "all members, one after the other"},
    NO_EXAMPLE,
};
static const struct example dev_logs_examples[] = {
    {"dev logs", "the ends of all logs"},
    {"dev logs controller 101 -n 100", "of one member"},
    NO_EXAMPLE,
};

const struct command command_table[] = {
    {"topic create", "NAME...", 1, ARGUMENTS_ANY, "Create topics", NULL, topic_create_options, topic_create_examples,
     topic_create_command},
    {"topic ls", "", 0, 0, "List topics", NULL, topic_ls_options, NULL, topic_ls_command},
    {"topic describe", "NAME...", 1, ARGUMENTS_ANY, "Show partitions, leaders and copies of topics", NULL,
     topic_describe_options, topic_describe_examples, topic_describe_command},
    {"topic set", "NAME KEY=VALUE...", 2, ARGUMENTS_ANY, "Change settings of a topic", NULL, change_options,
     topic_set_examples, topic_set_command},
    {"topic trim", "NAME", 1, 1, "Delete the oldest records of a topic", NULL, topic_trim_options, topic_trim_examples,
     topic_trim_command},
    {"topic delete", "NAME...", 1, ARGUMENTS_ANY, "Delete topics with all their records", NULL, topic_delete_options,
     topic_delete_examples, topic_delete_command},
    {"topic grow", "NAME", 1, 1, "Add partitions to a topic", NULL, topic_grow_options, topic_grow_examples,
     topic_grow_command},
    {"group ls", "", 0, 0, "List consumer groups", NULL, NULL, NULL, group_ls_command},
    {"group describe", "NAME...", 1, ARGUMENTS_ANY, "Show members of groups and what they read", NULL, NULL, NULL,
     group_describe_command},
    {"group lag", "[NAME...]", 0, ARGUMENTS_ANY, "How far groups are behind, in records and in time",
     "What is not known is shown as \"-\", never as 0.", NULL, group_lag_examples, group_lag_command},
    {"group watch", "[NAME...]", 0, ARGUMENTS_ANY, "The same again every second, until interrupted", NULL, NULL, NULL,
     group_watch_command},
    {"group seek", "NAME TOPIC", 2, 2, "Have a group without members go on elsewhere", NULL, group_seek_options,
     group_seek_examples, group_seek_command},
    {"group delete", "NAME...", 1, ARGUMENTS_ANY, "Delete groups without members, and what they have committed", NULL,
     group_delete_options, NULL, group_delete_command},
    {"txn ls", "", 0, 0, "List transactions that are not over",
     "Readers of committed data wait at the oldest of each partition.", NULL, txn_ls_examples, txn_ls_command},
    {"txn abort", "ID...", 1, ARGUMENTS_ANY, "End transactions and shut out their producers", NULL, txn_abort_options,
     NULL, txn_abort_command},
    {"produce", "TOPIC [FILE...]", 1, ARGUMENTS_ANY, "Write records to a topic",
     "Reads standard input, or files one after the other (- is standard input), a record a line. Blank lines,\n"
     "byte-order marks and the line ends of Windows are no records; a file that is no text is one record. Records\n"
     "with a key go to the partition that every Kafka client chooses for it. Idempotent: a retry never stores a\n"
     "record twice. Any producer property can be given with -X by its Kafka name. Exit code 1 if any record was not\n"
     "delivered, 130 if interrupted.",
     produce_options, produce_examples, produce_command},
    {"consume", "TOPIC", 1, 1, "Read a topic",
     "Reads all partitions at once from their leaders; checks the checksum of every batch. Records of aborted or open\n"
     "transactions are left out unless -X isolation.level=read_uncommitted. Options are kcat's.",
     consume_options, consume_examples, consume_command},
    {"status", "", 0, 0, "Is everything well?", NULL, status_options, status_examples, status_command},
    {"quorum", "", 0, 0, "The controllers: who leads, how far each has got", NULL, NULL, NULL, quorum_command},
    {"node ls", "", 0, 0, "List storage nodes",
     "After node drain, a running node is \"draining\" while it holds replicas, and then \"drained\".", NULL, NULL,
     node_ls_command},
    {"node drain", "ID", 1, 1, "Move everything off a storage node",
     "The node serves on until each partition has its new replicas in sync, and gets nothing new from now on.",
     node_drain_options, node_drain_examples, node_drain_command},
    {"node undrain", "ID", 1, 1, "Let a drained storage node have replicas again", NULL, NULL, NULL,
     node_undrain_command},
    {"node remove", "ID", 1, 1, "Forget a storage node that was stopped for good", NULL, node_remove_options, NULL,
     node_remove_command},
    {"leader prefer", "[TOPIC...]", 0, ARGUMENTS_ANY, "Give partitions back to their preferred leaders", NULL, NULL,
     leader_prefer_examples, leader_prefer_command},
    {"move plan", "[TOPIC...]", 0, ARGUMENTS_ANY, "Plan where replicas should lie, and print it",
     "A plan is the JSON of kafka-reassign-partitions.sh. It changes nothing.", move_plan_options, move_plan_examples,
     move_plan_command},
    {"move apply", "FILE", 1, 1, "Begin the moves of a plan (-: from standard input)",
     "Where the plan has log_dirs, each replica also moves to the named log directory of its node.", NULL, NULL,
     move_apply_command},
    {"move status", "", 0, 0, "Partitions that are being moved", NULL, NULL, NULL, move_status_command},
    {"move cancel", "[TOPIC...]", 0, ARGUMENTS_ANY, "Take moves back that are under way", NULL, NULL, NULL,
     move_cancel_command},
    {"user create", "NAME", 1, 1, "Let somebody sign in, or give him another password",
     "For listeners with SASL. The password is asked for on the terminal, or is the first line of standard input or\n"
     "of a file: as an argument everybody on this machine could read it.",
     user_create_options, user_create_examples, user_create_command},
    {"user ls", "", 0, 0, "List users with passwords", NULL, NULL, NULL, user_ls_command},
    {"user delete", "NAME...", 1, ARGUMENTS_ANY, "Delete users", NULL, user_delete_options, NULL, user_delete_command},
    {"upgrade", "", 0, 0, "Raise the cluster's formats to what all its servers know",
     "After an upgrade of all controllers and nodes. Servers of the release before cannot join any more from then on.",
     upgrade_options, upgrade_examples, upgrade_command},
    {"disk", "", 0, 0, "Log directories of all nodes: state, sizes, free space", NULL, NULL, NULL, disk_command},
    {"config get", "topic NAME | node ID | cluster [KEY...] | group NAME [KEY...]", 1, ARGUMENTS_ANY,
     "Show settings and where they come from",
     NULL, config_get_options, config_get_examples, config_get_command},
    {"config set", "topic NAME | node ID | cluster KEY=VALUE... | group NAME KEY=VALUE...", 2, ARGUMENTS_ANY,
     "Change settings", NULL,
     change_options, config_set_examples, config_set_command},
    {"config unset", "topic NAME | node ID | cluster KEY... | group NAME KEY...", 2, ARGUMENTS_ANY,
     "Set settings back to their defaults",
     NULL, change_options, config_unset_examples, config_unset_command},
    {"log dump", "FILE...", 1, ARGUMENTS_ANY, "Print the batches of segment files, without a server", NULL,
     log_dump_options, log_examples, log_dump_command},
    {"log verify", "FILE...", 1, ARGUMENTS_ANY, "Check segment files and their indexes, without a server", NULL, NULL,
     log_examples, log_verify_command},
    {"generate prometheus", "", 0, 0, "A configuration for Prometheus that scrapes this cluster", NULL,
     generate_prometheus_options, generate_examples, generate_prometheus_command},
    {"generate grafana", "", 0, 0, "A dashboard for Grafana", NULL, NULL, generate_examples, generate_grafana_command},
    {"generate alerts", "", 0, 0, "Rules for Prometheus that tell when something is wrong", NULL, NULL,
     generate_examples, generate_alerts_command},
    {"explain", "[ERROR]", 0, 1, "What a Kafka error means and what to do", NULL, NULL, explain_examples,
     explain_command},
    {"api", "[HOST:PORT]", 0, 1, "Requests and versions that a server offers", NULL, NULL, api_examples, api_command},
    {"version", "", 0, 0, "The version of this program", NULL, NULL, NULL, version_command},
    {"dev up", "", 0, 0, "Start a local cluster of plain processes",
     "The processes outlive the terminal. Later commands in this directory find the cluster by themselves.",
     dev_up_options, dev_up_examples, dev_up_command},
    {"dev run", "", 0, 0, "Run a cluster for a test, and remove it when standard input ends",
     "Ports are free ones, so that many can run side by side. Nothing is left, however the test ends.", dev_run_options,
     dev_run_examples, dev_run_command},
    {"dev down", "", 0, 0, "Stop the local cluster", NULL, dev_down_options, NULL, dev_down_command},
    {"dev status", "", 0, 0, "Which processes of the local cluster run", NULL, dev_options, NULL, dev_status_command},
    {"dev kill", "ROLE ID", 2, 2, "Kill a member of the local cluster (SIGKILL)", NULL, dev_options, dev_kill_examples,
     dev_kill_command},
    {"dev restart", "[ROLE ID]", 0, 2, "Restart one member of the local cluster, or all in turn", NULL, dev_options,
     dev_restart_examples, dev_restart_command},
    {"dev logs", "[ROLE ID]", 0, 2, "The ends of the members' logs", NULL, dev_logs_options, dev_logs_examples,
     dev_logs_command},
    {NULL, NULL, 0, 0, NULL, NULL, NULL, NULL, NULL},
};
