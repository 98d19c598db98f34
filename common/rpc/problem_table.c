/* See problem_table.h. */
#include "common/rpc/problem_table.h"

static const struct problem_kind PROBLEM_KINDS[PROBLEM_COUNT] = {
    /* Servers */
    [PROBLEM_NODE_FENCED] = {
        "node_fenced", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, PROBLEM_DURING_RESTART,
        "A node is fenced: the controllers receive no heartbeats from it.",
        "start it, or check whether its process hangs or its machine is cut off, and see its log for no_controller; "
        "if it is gone for good: millrace node remove",
        "runbooks/dead-host.md"},
    [PROBLEM_NODE_AWAITS_ADDRESS] = {
        "node_awaits_address", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, PROBLEM_DURING_RESTART | PROBLEM_NAMES_SUBJECT,
        "A node runs, but stays fenced while DNS may still give its earlier address.",
        "wait until its advertised.listeners.delay.ms has passed",
        "replication.md#servers-that-change-their-address"},
    [PROBLEM_NO_NODES] = {
        "no_nodes", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, 0,
        "No storage node is registered.",
        "start the nodes, and see their logs for no_controller",
        "troubleshooting.md"},
    [PROBLEM_NODE_UNREACHABLE] = {
        "node_unreachable", PROBLEM_UNHEALTHY, PROBLEM_OF_CLIENT, PROBLEM_DURING_RESTART,
        "A node that is not fenced does not respond, or does not report its state.",
        "check the node and the way to its advertised address: millrace doctor",
        "troubleshooting.md"},
    [PROBLEM_ADDRESS_SHARED] = {
        "address_shared", PROBLEM_UNHEALTHY, PROBLEM_OF_CLIENT, 0,
        "The advertised address of a node leads to another node, so clients cannot reach it.",
        "give each node an address of its own in advertised.listeners",
        "troubleshooting.md"},
    [PROBLEM_WRONG_SERVER] = {
        "wrong_server", PROBLEM_UNHEALTHY, PROBLEM_OF_CLIENT, 0,
        "An address leads to a server of another role or of another cluster.",
        "correct --bootstrap, --controllers or the profile",
        "troubleshooting.md"},
    [PROBLEM_OUT_OF_DESCRIPTORS] = {
        "out_of_descriptors", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node ran out of file descriptors within the last minute, so connections and writes can fail.",
        "raise the open file limit (ulimit -n, LimitNOFILE) and restart the node",
        "limits.md#connections-and-file-descriptors"},
    [PROBLEM_LOOPS_LIMITED] = {
        "loops_limited", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The open file limit allows a node fewer event loops than it should run.",
        "raise the limit or lower num.loops, and restart the node",
        "limits.md#connections-and-file-descriptors"},
    [PROBLEM_OPEN_FILES_LOW] = {
        "open_files_low", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "A server may open fewer than 16384 files and connections.",
        "raise it to 100000 or more: LimitNOFILE in systemd, --ulimit nofile for a container",
        "limits.md#connections-and-file-descriptors"},
    [PROBLEM_CONNECTIONS_NEAR_LIMIT] = {
        "connections_near_limit", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A server has used 80 % of the connections that it allows.",
        "raise that limit, or find the clients with many connections: millrace client ls",
        "limits.md#connections-and-file-descriptors"},
    [PROBLEM_CLOCK_DIFFERS] = {
        "clock_differs", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "A server and the machine that runs the command disagree about the time by more than two seconds.",
        "synchronize both clocks by NTP: timestamps, retention, tokens and certificates depend on them",
        "troubleshooting.md"},
    [PROBLEM_RESTART_PENDING] = {
        "restart_pending", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A server does not run the image or the settings that its deployment describes.",
        "unless an update is in progress, restart the servers in turn",
        "kubernetes.md#restarting-the-servers"},
    [PROBLEM_RELEASES_DIFFER] = {
        "releases_differ", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "The servers run different releases.",
        "finish the upgrade, or take it back",
        "upgrades.md"},
    [PROBLEM_UPGRADE_PENDING] = {
        "upgrade_pending", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "All nodes support a feature level that is not in use yet.",
        "once all controllers run this release, run: millrace upgrade",
        "upgrades.md"},
    [PROBLEM_PROBLEMS_OMITTED] = {
        "problems_omitted", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A server has more than 63 problems, and lists only the most severe.",
        "solve the listed problems to see the others",
        "troubleshooting.md"},

    /* Controllers */
    [PROBLEM_NO_CONTROLLER] = {
        "no_controller", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, PROBLEM_DURING_RESTART,
        "No active controller responds, so topics cannot be changed and leaders cannot be replaced.",
        "start the controllers that are down, or check their logs and the network between them",
        "controllers.md"},
    [PROBLEM_NO_QUORUM] = {
        "no_quorum", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, PROBLEM_DURING_RESTART,
        "A controller has no contact with an active controller.",
        "start a majority of the controllers, or check their logs and the network between them",
        "controllers.md"},
    [PROBLEM_CONTROLLER_UNREACHABLE] = {
        "controller_unreachable", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, PROBLEM_DURING_RESTART,
        "A controller does not respond.",
        "start the controllers that are down, or check their logs and the network between them",
        "runbooks/dead-host.md"},
    [PROBLEM_CONTROLLER_BEHIND] = {
        "controller_behind", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, PROBLEM_DURING_RESTART,
        "A controller has not caught up with the active one.",
        "do not stop another controller yet; if it lasts, check its disk and its log",
        "controllers.md"},
    [PROBLEM_CONTROLLER_DAMAGED] = {
        "controller_damaged", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The log of a controller was damaged, and it waits for a copy from the active controller.",
        "keep all other controllers running; if half of them or more are damaged or lost, use --recover",
        "controllers.md"},
    [PROBLEM_CONTROLLER_EMPTY] = {
        "controller_empty", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The directory of a controller is empty, and no active controller refills it.",
        "start the controllers that are down; if half of the volumes or more are lost, use --recover on a survivor",
        "controllers.md"},
    [PROBLEM_SECOND_QUORUM] = {
        "second_quorum", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "Controllers have different histories of the metadata.",
        "stop the controllers, find the history to keep, and restore the quorum from it",
        "controllers.md#restoring-the-quorum"},
    [PROBLEM_SERVER_TOO_OLD] = {
        "server_too_old", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A server is refused, because its release is older than the previous one, or than the feature levels.",
        "run this release on it; upgrade an old cluster release by release, or stop it and start it on this one",
        "upgrades.md#from-an-older-release"},
    [PROBLEM_METADATA_LOST] = {
        "metadata_lost", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node has metadata that the controllers lack, and does not follow them.",
        "if you have restored the quorum, restart the node; otherwise restore the volumes of the controllers, or the "
        "quorum",
        "controllers.md#restoring-the-quorum"},
    [PROBLEM_CONTROLLER_DISK_HUNG] = {
        "controller_disk_hung", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The disk of a controller completes no write.",
        "check the disk, and do not stop another controller",
        "log-directories.md#disk-failures"},
    [PROBLEM_CONTROLLER_DISK_SLOW] = {
        "controller_disk_slow", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The last writes of a controller took more than a second each.",
        "check the disk and what else uses it",
        "log-directories.md#disk-failures"},
    [PROBLEM_CONTROLLER_DISK_FULL] = {
        "controller_disk_full", PROBLEM_NOTICE, PROBLEM_OF_SERVER, PROBLEM_FAILS_PRODUCTION,
        "The disk of a controller is full, and the controller exits when its log cannot grow.",
        "free some space, or grow the disk",
        "runbooks/full-disk.md"},
    [PROBLEM_CONTROLLER_MOVED] = {
        "controller_moved", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A controller has another address than controller.quorum.voters lists, so nodes may not find it.",
        "correct that setting on all servers",
        "controllers.md"},
    [PROBLEM_VOTERS_OUTDATED] = {
        "voters_outdated", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The voters have changed, and with an empty disk a controller could form a second quorum.",
        "replace controller.quorum.voters by controller.quorum.bootstrap.servers in its file, and set "
        "advertised.listeners",
        "controllers.md"},

    /* Partitions */
    [PROBLEM_PARTITION_OFFLINE] = {
        "partition_offline", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, 0,
        "Partitions have no leader, so they can be neither read nor written.",
        "start the nodes that have their replicas; to list them: millrace topic ls --no-leader",
        "replication.md#leader-election"},
    [PROBLEM_UNDER_MIN_ISR] = {
        "under_min_isr", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, 0,
        "Partitions have fewer in-sync replicas than min.insync.replicas, and refuse writes with acks=all.",
        "start the nodes that are fenced, or repair their disks",
        "runbooks/dead-host.md"},
    [PROBLEM_UNDER_REPLICATED] = {
        "under_replicated", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, PROBLEM_DURING_RESTART,
        "Partitions have replicas that are out of sync.",
        "solve any problem of the nodes or disks that have those replicas, and wait until they have caught up",
        "replication.md"},
    [PROBLEM_LEADER_WAITS] = {
        "leader_waits", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "After a power failure, a leader serves nothing until another replica has confirmed its log.",
        "start the nodes of the other replicas",
        "replication.md#after-a-power-failure"},
    [PROBLEM_WRITES_REFUSED] = {
        "writes_refused", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A partition has a leader, but that has refused all writes for 30 seconds.",
        "check the object store and the disk of the leader: millrace doctor",
        "replication.md#partitions-that-hold-up-writes"},
    [PROBLEM_WRITES_WAIT] = {
        "writes_wait", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A partition with enough in-sync replicas has committed none of its new records for a minute or more, so "
        "producers wait.",
        "check the controllers and the disks of its in-sync replicas, or restart its leader",
        "replication.md#partitions-that-hold-up-writes"},
    [PROBLEM_PRODUCERS_FULL] = {
        "producers_full", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node has no memory left for the state of idempotent producers, and refuses new ones.",
        "find the application that does not reuse its producer, or give the node more memory",
        "limits.md#memory"},
    [PROBLEM_TRANSACTION_HANGING] = {
        "transaction_hanging", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A transaction is still open well after transaction.max.timeout.ms, so read_committed consumers wait at it.",
        "find it with millrace txn ls, and end it with millrace txn abort",
        "transactions.md#hanging-transactions"},
    [PROBLEM_COORDINATOR_NOT_LOADED] = {
        "coordinator_not_loaded", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A partition of an internal topic cannot be read, so its groups or transactions are unavailable.",
        "look for damage with millrace log scrub --wait, and see coordinator_not_loaded in the log of the node",
        "damage.md"},
    [PROBLEM_UNSYNCED_RECORDS_LOST] = {
        "unsynced_records_lost", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Within the last day, a power failure may have taken records of class memory or interval from all replicas. "
        "Their offsets are reused, so groups may skip new records.",
        "find the partitions by unsynced_records_lost in the log of the node, and move their groups back: millrace "
        "group seek",
        "durability.md#crashes-and-power-failures"},
    [PROBLEM_WEAK_INTERNAL_TOPIC] = {
        "weak_internal_topic", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "An internal topic has fewer replicas, or a lower min.insync.replicas, than is configured.",
        "start enough nodes; the replicas are then added automatically",
        "topics.md#internal-topics"},
    [PROBLEM_REPLICAS_SHARE_RACK] = {
        "replicas_share_rack", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, PROBLEM_NAMES_SUBJECT,
        "Replicas of a partition share a rack, so the loss of that rack costs more than one of them.",
        "see what the balancer can do: millrace balance status",
        "balancing.md#racks"},
    [PROBLEM_MACHINE_HOLDS_MAJORITY] = {
        "machine_holds_majority", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, PROBLEM_NAMES_SUBJECT,
        "One of several machines holds a majority of the controllers, or of the replicas of a partition.",
        "move a server to another machine; millrace status names the shared one",
        "replication.md#servers-that-share-a-machine"},
    [PROBLEM_RECORDS_SET_ASIDE] = {
        "records_set_aside", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Records that may have been acknowledged are not served, and were set aside.",
        "save them with millrace log export, then remove their directory",
        "replication.md#records-that-were-set-aside"},
    [PROBLEM_TOPIC_BREAKS_POLICY] = {
        "topic_breaks_policy", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "A topic does not meet the topic policy.",
        "change the topic, or add it to topic.policy.exempt.pattern",
        "topics.md"},

    /* Log directories */
    [PROBLEM_LOG_DIRECTORY_OFFLINE] = {
        "log_directory_offline", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, PROBLEM_NAMES_SUBJECT,
        "A log directory has failed, and its replicas are out of service.",
        "see the log of the node; repair or replace the disk, then restart",
        "log-directories.md#disk-failures"},
    [PROBLEM_LOG_DIRECTORY_FULL] = {
        "log_directory_full", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, PROBLEM_NAMES_SUBJECT,
        "A log directory is full, and its replicas refuse writes.",
        "grow the disk, delete a topic, reduce retention, or move replicas: millrace move plan TOPIC --from NODE",
        "runbooks/full-disk.md"},
    [PROBLEM_DISK_WITHOUT_INODES] = {
        "disk_without_inodes", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The file system of a log directory has used up its inodes, so no segment can begin.",
        "find the many small files with du --inodes and delete them, or raise segment.bytes and segment.ms",
        "runbooks/full-disk.md"},
    [PROBLEM_LOG_DIRECTORY_HUNG] = {
        "log_directory_hung", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, PROBLEM_NAMES_SUBJECT,
        "The disk of a log directory completes no write.",
        "check the disk and the log of the kernel",
        "log-directories.md#disk-failures"},
    [PROBLEM_LOG_DIRECTORY_SLOW] = {
        "log_directory_slow", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, PROBLEM_NAMES_SUBJECT,
        "The syncs of a log directory take far longer than those of other nodes.",
        "check the disk and what else uses it",
        "log-directories.md#disk-failures"},
    [PROBLEM_LOG_DIRECTORY_RECOVERING] = {
        "log_directory_recovering", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, PROBLEM_NAMES_SUBJECT,
        "A log directory works again, but not for long enough to be relied on.",
        "wait: its replicas return within five minutes if it keeps working",
        "log-directories.md#disk-failures"},
    [PROBLEM_DISK_NEARLY_FULL] = {
        "disk_nearly_full", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Less than 15 % of the disk of a log directory is free.",
        "grow the disk, delete a topic, reduce retention, or move replicas: millrace move plan TOPIC --from NODE",
        "runbooks/full-disk.md"},
    [PROBLEM_DISK_FILLING] = {
        "disk_filling", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "At the growth of the last days, the disk of a log directory will be full within four days.",
        "grow the disk, reduce retention, or move replicas; millrace disk says how much time is left",
        "runbooks/full-disk.md"},
    [PROBLEM_DISK_SATURATED] = {
        "disk_saturated", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "Writes queue at the disk of a log directory for 70 % of the time or more.",
        "look for other users of the disk, add disks, or have producers compress and enlarge their batches "
        "(linger.ms)",
        "log-directories.md"},
    [PROBLEM_UNKNOWN_PARTITIONS] = {
        "unknown_partitions", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node has partitions that are missing from the metadata.",
        "restore the metadata of the controllers, or remove the directories if they are not needed",
        "log-directories.md#stray-partitions"},
    [PROBLEM_REPLICA_NOT_OPEN] = {
        "replica_not_open", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node cannot open a replica.",
        "see the log of the node, and check the topic id in the partition.metadata of the replica",
        "log-directories.md#stray-partitions"},
    [PROBLEM_PARTITIONS_SET_ASIDE] = {
        "partitions_set_aside", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A node has set aside directories of partitions that it cannot use.",
        "remove the directories if other replicas have the records",
        "log-directories.md#stray-partitions"},

    /* Damaged files */
    [PROBLEM_NO_INTACT_REPLICA] = {
        "no_intact_replica", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A replica is damaged, and no intact one is available to repair it from.",
        "bring back a replica that is down; for the offsets and the other choices, run: millrace status",
        "damage.md"},
    [PROBLEM_REPLICA_DAMAGED] = {
        "replica_damaged", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A damaged replica waits for its repair.",
        "bring the other replicas in sync, and check the disk",
        "damage.md"},
    [PROBLEM_REPLICA_REPAIRING] = {
        "replica_repairing", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A damaged replica is being copied again from the leader.",
        "wait for the repair, and check the disk",
        "damage.md"},
    [PROBLEM_RECORDS_LOST] = {
        "records_lost", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Damaged records were given up, and no other replica has them.",
        "send them again if they are needed; a restart of the node ends this notice",
        "damage.md"},
    [PROBLEM_SCRUB_OVERDUE] = {
        "scrub_overdue", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The scrub has not completed a pass over a log directory for twice log.scrub.interval.ms.",
        "check log.scrub.max.bytes.per.second, and run: millrace log scrub --wait",
        "damage.md"},

    /* The object store, backups and mirrors */
    [PROBLEM_REMOTE_UNREADABLE] = {
        "remote_unreadable", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "Records in the object store cannot be read.",
        "try the store with millrace doctor; for missing objects, run: millrace store repair",
        "tiering.md#when-the-store-fails"},
    [PROBLEM_STORE_DIFFERS] = {
        "store_differs", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node sees another object store than the cluster uses, and uploads nothing.",
        "give all servers the same remote.storage.* settings",
        "tiering.md#when-the-store-fails"},
    [PROBLEM_STORE_UNUSABLE] = {
        "store_unusable", PROBLEM_NOTICE, PROBLEM_OF_SERVER, PROBLEM_FAILS_PRODUCTION,
        "A server cannot use the object store.",
        "see the cause: millrace doctor",
        "tiering.md#when-the-store-fails"},
    [PROBLEM_STORE_GONE] = {
        "store_unusable", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A node has been unable to use the object store for a minute, so it makes no backups and uploads nothing.",
        "see the cause: millrace doctor",
        "tiering.md#when-the-store-fails"},
    [PROBLEM_UPLOADS_BEHIND] = {
        "uploads_behind", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "Uploads of a tiered partition fail or are overdue.",
        "repair the store or raise remote.log.manager.copy.max.bytes.per.second before the disks fill",
        "tiering.md#when-the-store-fails"},
    [PROBLEM_REMOTE_RECORDS_LOST] = {
        "remote_records_lost", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Records that the object store lacked were given up.",
        "list them, and end this notice: millrace store repair",
        "backup.md"},
    [PROBLEM_BACKUP_OVERDUE] = {
        "backup_overdue", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "Backups or uploads to the object store have stopped.",
        "see the cause: millrace doctor",
        "backup.md"},
    [PROBLEM_BACKUP_DAMAGED] = {
        "backup_damaged", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, PROBLEM_FAILS_PRODUCTION,
        "An object of a backup is missing or damaged, so the backups that need it cannot be restored.",
        "remove bucket rules that expire objects, then run millrace store backup, and millrace store repair, which "
        "ends this notice",
        "backup.md#repairing-the-store"},
    [PROBLEM_REMOVED_WITHOUT_BACKUP] = {
        "removed_without_backup", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, 0,
        "Removed records got no backup: a disk needed the room, backups were turned off, or a mirror set them aside.",
        "restore an earlier backup if you need them; millrace store repair ends this notice",
        "backup.md#undoing-a-removal"},
    [PROBLEM_STORE_BACKUP_FAILED] = {
        "store_backup_failed", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The last backup of the metadata to the object store failed.",
        "see the cause: millrace doctor",
        "backup.md"},
    [PROBLEM_STORE_COPY_FAILED] = {
        "store_copy_failed", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The last backup of group offsets, or of a topic with remote.backup.enable, failed.",
        "see copy_upload_failed in the log of the node",
        "backup.md"},
    [PROBLEM_BACKUP_AWAITS_MIRROR] = {
        "backup_awaits_mirror", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A reversed mirror is being copied again, and gets no new backup until that is done.",
        "wait for the mirror, or repair its link: millrace mirror status",
        "backup.md#what-is-backed-up"},
    [PROBLEM_STORE_GUEST] = {
        "store_not_owned", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The cluster was restored, and writes nothing to an object store that another cluster owns.",
        "unless this is a drill, stop the other cluster for good, and run: millrace store claim",
        "backup.md"},
    [PROBLEM_STORE_NOT_OWNED] = {
        "store_not_owned", PROBLEM_NOTICE, PROBLEM_OF_SERVER, PROBLEM_FAILS_PRODUCTION,
        "A node uploads nothing, because no controller has renewed the claim to the object store for a minute.",
        "see the cause: millrace doctor",
        "backup.md"},
    [PROBLEM_RESTORE_WAITS] = {
        "restore_waits", PROBLEM_UNHEALTHY, PROBLEM_OF_CLUSTER, 0,
        "A restore or an undeletion has not finished.",
        "start the nodes that it waits for; to see which: millrace status",
        "runbooks/lost-cluster.md"},
    [PROBLEM_DELETION_PAUSED] = {
        "deletion_paused", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, PROBLEM_FAILS_PRODUCTION,
        "After a restore, retention and compaction are paused, so the disks fill up.",
        "check the configs of the topics, then unset the setting that millrace status names",
        "runbooks/lost-cluster.md"},
    [PROBLEM_OLD_CLUSTER_KEPT] = {
        "old_cluster_kept", PROBLEM_NOTICE, PROBLEM_OF_CLUSTER, 0,
        "The objects of a former owner of the store are kept.",
        "if that cluster is gone for good, release them as the message says",
        "runbooks/lost-cluster.md"},
    [PROBLEM_MIRROR_PROBLEM] = {
        "mirror_problem", PROBLEM_NOTICE, PROBLEM_OF_CLIENT, 0,
        "A link does not copy from its source.",
        "see the cause and what to do: millrace mirror status",
        "mirroring.md#states"},
    [PROBLEM_MIRROR_STOPPED] = {
        "mirror_stopped", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A mirror has stopped, because further copying would make it incorrect.",
        "see the cause and what to do: millrace mirror status",
        "mirroring.md#states"},
    [PROBLEM_MIRROR_STALLED] = {
        "mirror_stalled", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A mirror has been unable to copy from its source for five minutes.",
        "see the cause and what to do: millrace mirror status",
        "mirroring.md#states"},
    [PROBLEM_MIRROR_STRANDED] = {
        "mirror_stranded", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The source of a link has records that the promoted topics lack.",
        "see the cause and what to do: millrace mirror status",
        "mirroring.md#differences"},

    /* Security */
    [PROBLEM_CERTIFICATE_REFUSED] = {
        "certificate_refused", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A server has refused a changed certificate file, and would not start with it.",
        "correct the file; the server reloads it without a restart",
        "tls.md#rotating-certificates"},
    [PROBLEM_CERTIFICATE_EXPIRED] = {
        "certificate_expired", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The certificate of a listener has expired, so new connections fail.",
        "replace the certificate file; the server reloads it without a restart",
        "tls.md#rotating-certificates"},
    [PROBLEM_CERTIFICATE_EXPIRING] = {
        "certificate_expiring", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The certificate of a listener expires within 7 days. The command doctor warns 30 days ahead.",
        "replace the certificate file; the server reloads it without a restart",
        "tls.md#rotating-certificates"},
    [PROBLEM_KEY_SET_MISSING] = {
        "key_set_missing", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "A listener has no key set of the token issuer, and refuses all OAuth tokens.",
        "check sasl.oauthbearer.jwks.endpoint.url, and that the server reaches the issuer",
        "oauth.md#key-sets"},
    [PROBLEM_KEY_SET_STALE] = {
        "key_set_stale", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The key set of the token issuer cannot be loaded in full. The keys that the server has serve for a limited "
        "time, and not after a restart.",
        "check sasl.oauthbearer.jwks.endpoint.url, and that the server reaches the issuer",
        "oauth.md#key-sets"},
    [PROBLEM_AUDIT_LOG_STALLED] = {
        "audit_log_stalled", PROBLEM_UNHEALTHY, PROBLEM_OF_SERVER, 0,
        "The audit log cannot be written, so administrative changes are refused.",
        "see the log of the server, and repair the disk of audit.log.file",
        "audit.md#disk-failures-and-crashes"},
    [PROBLEM_AUTHORIZER_MISSING] = {
        "authorizer_missing", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Some servers have an authorizer, and others have none.",
        "set authorizer.class.name on all servers or on none",
        "acls.md"},
    [PROBLEM_ACL_SETTINGS_DIFFER] = {
        "acl_settings_differ", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "super.users or allow.everyone.if.no.acl.found differs between servers.",
        "use the same values on all servers",
        "acls.md"},
    [PROBLEM_MEMBERS_NOT_VERIFIED] = {
        "members_not_verified", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A listener cannot tell the servers of the cluster from its clients.",
        "use SASL or client certificates on the listener, and name the servers in cluster.members",
        "security.md#who-is-a-cluster-member"},
    [PROBLEM_TWO_MEMBER_PASSWORDS] = {
        "two_member_passwords", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The user of the members has a second password.",
        "once all servers use the new one, remove sasl.member.alternate.password and restart them in turn",
        "security.md#changing-the-members-password"},

    /* Queues and schemas */
    [PROBLEM_DEAD_LETTERS_DENIED] = {
        "dead_letters_denied", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "Dead letters wait, because the user who set up their topic may no longer write to it.",
        "allow that, or set the dead-letter topic again as a user that may",
        "queues.md#dead-letters"},
    [PROBLEM_SCHEMAS_MISSING] = {
        "schemas_missing", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "A topic has schema validation, but the topic _schemas does not exist, so its records are refused.",
        "start a registry that stores its schemas there, or turn the validation off",
        "schema-registry.md"},
    [PROBLEM_SCHEMAS_UNREADABLE] = {
        "schemas_unreadable", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The topic _schemas cannot be read, so new schema ids get a retriable error.",
        "see its partition: millrace topic describe _schemas",
        "schema-registry.md"},
    [PROBLEM_SCHEMAS_NOT_COMPACTED] = {
        "schemas_not_compacted", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The cleanup.policy of _schemas is not just compact, so schemas can be lost.",
        "run: millrace config set topic _schemas cleanup.policy=compact",
        "schema-registry.md"},
    [PROBLEM_SCHEMAS_NOT_BACKED_UP] = {
        "schemas_not_backed_up", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The topic _schemas is not copied to the store, so records could not be decoded after a restore.",
        "run: millrace config set topic _schemas remote.backup.enable=true",
        "schema-registry.md"},
    [PROBLEM_SCHEMAS_PARTITIONED] = {
        "schemas_partitioned", PROBLEM_NOTICE, PROBLEM_OF_SERVER, 0,
        "The topic _schemas has several partitions, but only the first is read.",
        "move the schemas to a topic with one partition",
        "schema-registry.md"},
};

const struct problem_kind *problem_kind(enum problem_id id)
{
    return &PROBLEM_KINDS[id];
}

const struct problem_kind *problem_kind_named(struct string name, enum problem_severity severity)
{
    for (const struct problem_kind *kind = PROBLEM_KINDS; kind < PROBLEM_KINDS + PROBLEM_COUNT; kind++) {
        if (kind->severity == severity && string_is(name, kind->name)) {
            return kind;
        }
    }
    return NULL;
}

const char *problem_severity_name(enum problem_severity severity)
{
    return severity == PROBLEM_NOTICE ? "notice" : "unhealthy";
}
