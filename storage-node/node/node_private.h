/* What the parts of a node know of it: node.c builds and stops it, metadata_publisher.c carries changes of the metadata
 * to the loops, checkpoints.c keeps checkpoints, producer ids and topic creation. */
#ifndef NODE_NODE_PRIVATE_H
#define NODE_NODE_PRIVATE_H

#include "common/config/addresses.h"
#include "common/env/agreed_time.h"
#include "common/env/disk.h"
#include "common/metrics/histogram.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/cluster/incarnation.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/node/address_delay.h"
#include "storage-node/node/node.h"
#include "storage-node/server/shard/broadcast.h"
#include "storage-node/server/shard/service.h"

enum node_state { NODE_NEW, NODE_STARTING, NODE_RUNNING, NODE_STOPPING, NODE_STOPPED };

struct node_listener {
    struct node *node;
    uint32_t index;
    struct listener *listener;
};

struct alter_partition_sender;
struct directory_assignments;
struct directory_watch;
struct stall_watch;

/* The latest load sample (load_reports.c). The lists hold struct broker_heartbeat_request_partition_loads. */
struct load_reports {
    int64_t number; /* 0: there is none yet */
    bool sampling;  /* the next one is being taken; the shards must not stop meanwhile */
    uint64_t listed_ns;
    struct buffer loads;
    size_t sent; /* elements of `loads` */
    struct buffer moving;
    int64_t disk_total;
    int64_t disk_used;
    struct buffer directories; /* of struct broker_heartbeat_request_directories */
    int64_t directories_offset;
    bool copying;              /* replicas were being copied to this node or between its directories */
    int64_t listed_used;       /* `disk_used` and the node's holdings when its partitions were last listed */
    int32_t listed_replicas;
    int32_t listed_leading;
    bool filling[DIRECTORIES_MAX]; /* sustained growth fills the directory's disk within DISK_FILLING_DAYS */
    char rack_notice[512]; /* from the last heartbeat response */
    int32_t produce_p99_us;
    struct histogram latency; /* of all Produce requests up to the sample */
};

struct node {
    struct node_options options;
    struct env *env; /* of the first loop */
    struct arena arena; /* what lives as long as the node */
    struct credentials *logins;
    struct keystore *security; /* keys and certificates */
    _Atomic uint16_t http_port; /* on which the HTTP listener has opened; 0: none */
    _Atomic int64_t scraped_ms; /* see struct monitor_server */
    struct audit_log *audit;   /* NULL: none */
    int32_t id;
    struct incarnation incarnation;
    struct file_system file_systems[DIRECTORIES_MAX]; /* of the log directories; sync_method.c */
    enum node_state state;
    struct service service;
    struct controller_link_options link_options;
    struct agreed_time agreed_time; /* written by the link, read by all shards */
    struct node_listener *listeners;
    struct image *image; /* last one carried to the loops, or on its way there */
    struct image *next_image; /* to be carried behind it; NULL: none */
    struct publication *publication; /* of `image`, as long as parts of it are to be begun */
    uint32_t publishing; /* parts of publications that the loops are at */
    struct env_step publish_step;
    uint32_t next_shard; /* for the next connection */
    bool ready;
    bool fenced;                 /* as the last heartbeat said */
    struct address_delay address_delay;
    struct env_timer registration_timer;         /* runs until the node is registered */
    struct list waiting_connections; /* accepted before the node was ready */
    size_t waiting_count;
    struct rpc_gate gate;
    struct env_timer checkpoint_timer;
    bool checkpointing;
    _Atomic bool set_aside_listed; /* `strays` includes all that were set aside; any shard clears it */
    int64_t silence_offset;        /* of the last heartbeat response that has prompted the consumers */
    bool restore_judged;   /* missed_restore.c: this process has set aside what has missed the restore */
    uint64_t checkpoints;        /* that were begun */
    uint64_t checkpoint_written; /* the last one that was written to all directories; 0: none yet */
    uint64_t checkpointed_ns; /* when the last one began that was written to all directories; 0: none yet */
    void (*last_checkpoint)(struct node *node); /* a stop waits to write its own; what follows that */
    struct list losses; /* of struct replica_report: to be told when the node has caught up with the metadata */
    struct list strays;    /* stray_partitions.c: directories that are kept for the operator */
    int64_t restore_seen;   /* the highest restore mark of a log directory at the start; -1: none */
    int64_t restore_marked; /* the lowest mark now */
    struct event_reports *event_reports;
    struct directory_assignments *place_reports; /* as the next */
    struct alter_partition_sender *alter_partition_sender; /* NULL before the node starts, and when it has stopped */
    struct stall_watch *stall_watch; /* NULL: there is none */
    struct directory_watch *directory_watch; /* NULL if `stall_watch` is */
    struct sync_check *sync_check;   /* of the unsynced mark that the metadata has; NULL: there is none */
    struct load_reports load;
    struct env_timer stop_timer;
    bool stop_round_started;
    void (*stopped)(void *context);
    void *stopped_context;
};

static inline struct node *node_of_shard(const struct shard *shard)
{
    return CONTAINER_OF(shard->service, struct node, service);
}

/* env_random of the struct env `context`, in the form that uuid_random takes. */
uint64_t node_random(void *context);
/* node.c: initialises shard->replicas, with callbacks that report to the node. */
void shard_create_replicas(struct shard *shard);
/* Every loop serves by this image. The first one that has the node among those that are in service ends the
 * start. */
void node_published(struct node *node, const struct image *image);

/* limits.c */
/* Connections that clients may open from now on, in all and from one address; INT32_MAX: as many as there can be, which
 * leaves enough descriptors to the logs. Who came before addresses were counted is not counted. */
void node_tune_gate(struct node *node, int64_t connections, int64_t connections_per_address);
/* After that: reserves as many connections as the other nodes of `image` can open, as far as descriptors allow. */
void node_reserve_connections(struct node *node, const struct image *image);
/* The bound of a loop's waiting requests, if the node has so few loops that its budget lends nothing. */
size_t node_held_bytes_per_loop(const struct node *node);
/* Before the shards are created. */
void node_init_budgets(struct node *node);

/* metadata_publisher.c */
void node_publish_init(struct node *node);
/* Has the loops do what the image says, and serve by it. */
void node_publish(struct node *node, struct image *image);
/* The node stops: what was not begun is left. */
void node_publish_end(struct node *node);

/* replica_requests.c: a partition's wish for another ISR, as in struct replica_set_options. */
void shard_isr_proposed(void *context, struct partition *partition, const struct isr_member *isr, size_t count);

/* A replica has lost records, as in struct replica_set_options. */
void shard_wait_expired(void *context, struct partition *partition);
void shard_records_lost(void *context, struct partition *partition, bool refusable);
void node_note_outdated(void *context, struct uuid directory_id); /* for the controller link; `context` is the node */
void node_abandon_incarnation(void *context); /* likewise; it ends the process */
/* ... is open, and may have another try where it lies. */
void shard_tell_place(struct shard *shard, const struct partition *partition);
/* Tells the controllers how long the log is if nobody leads it. */
void shard_tell_end(struct shard *shard, const struct partition *partition);
/* ... has got another directory. */
void shard_replica_moved(void *context, struct partition *partition, uint16_t source, bool retired);
/* A replica cannot open its log, as `resign` in struct replica_set_options. */
void shard_replica_resigns(void *context, struct partition *partition);
/* As `remote_producers` there. */
bool shard_remote_producers(void *context, const struct partition *partition, struct buffer *out);
void shard_replica_takes_over(void *context, struct partition *partition);
/* What the controllers made of a loss, as in struct directory_assignments_options. */
void node_loss_told(void *context, struct uuid topic_id, int32_t partition, bool noted);
/* Tells those that were found before now. */
void node_tell_losses(struct node *node);

/* Whether the connection comes from where another node of the cluster is reached: it may be a follower's. */
bool node_expects(const struct node *node, const struct net_accepted *accepted);

/* directory_failure.c: the callback `directory_failed` of a shard's replica set. */
void shard_directory_failed(void *context, uint16_t directory, enum status status);

/* stray_partitions.c: when the node has caught up with the metadata. */
void node_remove_strays(struct node *node);
/* After a restore of the metadata, tells the controllers which partitions of known topics node_remove_strays kept. */
void node_tell_strays(struct node *node);
/* The metadata has stopped assigning the partition at `path` to this node, without recording its removal. */
void node_keep_stray(struct node *node, const char *path);
/* The metadata has changed: deletes the kept directories for which there is proof now. */
void node_judge_strays(struct node *node);
/* Reports the kept directories, and forgets those that the operator has removed. May read the disk. */
void node_report_strays(struct node *node, struct problems *problems);
/* The callback `set_aside` of a shard's replica set. */
void shard_records_set_aside(void *context);
/* Frees node->strays. */
void node_drop_strays(struct node *node);
/* A partition waits for the name of this directory, which is not its own. If the node has caught up with the metadata
 * and the directory is not that of a topic of today, it goes; only if it is `late` one that was opened by this
 * process, or that does not say whose it is, since somebody may still be busy there; never while a loop still uses
 * the name. */
void node_free_name(struct node *node, const char *path, bool late);
/* The partition that waited for this directory's name was closed. A directory that names no topic is removed or set
 * aside as at a start, once the node is ready. */
void node_judge_abandoned(struct node *node, const char *path);

/* missed_restore.c: at the start. */
void node_read_restore_marks(struct node *node);
/* Before `image` is published. After a restore that is new to a log directory, sets aside its copies of partitions
 * whose leaders were elected without it; that blocks on the disk. False: the image must not be published, because it is
 * too old to tell which those are, or the node has failed. */
bool node_handle_restore(struct node *node, const struct image *image);

/* readiness.c: whether no controller has accepted a heartbeat for about a session. A node that is cut off is
 * fenced and never told. After the node has started. */
bool node_is_unheard(const struct node *node, uint64_t now_ns);
/* Whether the node is to stay fenced for now, judging by `image` (address_delay.h). */
bool node_is_held(struct node *node, const struct image *image);
/* `report_address` of struct controller_link_handler. */
void node_report_address(void *context, struct broker_heartbeat_request *request);
/* The node's replicas that are outside the ISR and that it could bring back by catching up. On any thread. */
size_t node_replicas_out_of_sync(const struct image *image, int32_t node_id);

/* liveness.c: `is_silent`, `heard`, `left` and `report_disks` of struct controller_link_handler. */
bool node_probe(void *context, int32_t id);
void node_heard_controller(void *context, const struct broker_heartbeat_response *response);
void node_left_controller(void *context);
void node_report_disks(void *context, struct arena *arena, struct broker_heartbeat_request *request);
/* Starts both watches and sets service.paused_lately, if there is a loop for them. */
void node_create_watch(struct node *node);
/* See stall_watch_is_blocked. */
bool node_is_blocked(const struct node *node);

/* impaired_directories.c: as `backup_cover` in struct replica_set_options, and as `needs_room` of backups_create. */
struct backup_cover shard_backup_cover(void *context, const struct partition *partition);
bool shard_partition_needs_room(const struct shard *shard, const struct partition *partition);
/* Sets node->directory_watch. */
void node_watch_directories(struct node *node);
/* The callback `is_dispensable` of a shard's replica set. */
bool shard_follower_is_dispensable(void *context, const struct partition *partition, int32_t id);
/* Reports the impaired log directories of all nodes. */
void node_check_directories(const struct node *node, struct problems *problems);
/* On any thread: the node's full and hung directories, unless `image` records them so. `image` may be NULL. */
void node_check_own_directories(const struct node *node, const struct image *image, struct problems *problems);

/* problem_checks.c: service.find_problems. */
void node_find_problems(struct service *service, struct problems *problems);
struct problem_set;
/* For a scrape, on the shard's loop: its problems and, on the first loop, the node's. It leaves those of the whole
 * cluster to the active controller. */
void node_note_problems(struct shard *shard, struct problem_set *set);
/* service.report_self. */
void node_report_self(struct service *service, struct rpc_request *request);
/* Reports features that the cluster uses at a lower level than all its nodes support. */
void node_check_upgrade(const struct image *image, struct problems *problems);

/* sync_check.c: every loop has applied `image`. If it has an unsynced mark for this node, confirms the mark to
 * the controllers as soon as the logs of class fsync are durable. */
void node_sync_check(struct node *node, const struct image *image);
void node_sync_check_cancel(struct node *node);

/* load_reports.c: `report` and `accepted` of struct controller_link_handler. */
void node_report_load(void *context, struct broker_heartbeat_request *request);
void node_follow_balancer(void *context, const struct broker_heartbeat_response *response);

/* checkpoints.c */
void node_checkpoint_init(struct node *node);
/* Collects and writes the checkpoints of all directories, behind those on their way; `done` may be NULL. */
void node_checkpoint_start(struct node *node, void (*done)(struct node *node));
/* Whether one is written that began in the last `age_ns`. If not, one is on its way then. */
bool node_checkpointed(struct node *node, uint64_t age_ns);

#endif
