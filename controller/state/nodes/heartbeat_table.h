/* When each node was last heard of, and how far it had read the metadata log. Volatile: the active controller has it in
 * memory only, and a new one starts by giving every node a whole session. */
#ifndef STATE_HEARTBEAT_TABLE_H
#define STATE_HEARTBEAT_TABLE_H

#include "common/config/machine_defaults.h"
#include "common/metadata/directory_states.h"
#include "common/metadata/image.h"

struct arena;
struct broker_heartbeat_request;
struct broker_heartbeat_response;

/* A node whose connection has closed is probably dead, and its partitions need new leaders. It is fenced unless it is
 * back within this time, or within the time that it has reported for a reconnection, if that is longer. */
#define HEARTBEAT_GRACE_NS UINT64_C(50000000)

/* Silent nodes are fenced before their session ends (decision 60). A node that probes is asked for a heartbeat at this
 * pace. When one is overdue the node is a suspect, and the other nodes, its witnesses, are asked to probe it. */
#define HEARTBEAT_PACE_MS 500
/* While there are suspects. Each heartbeat advances the node's probes and reports their results. */
#define HEARTBEAT_PROBING_PACE_MS 100
/* The controller itself must have missed a node for this long. */
#define HEARTBEAT_SILENCE_NS UINT64_C(2000000000)
/* The limit of the heartbeat's lists. Further suspects wait until these are fenced or heard of. */
#define HEARTBEAT_SUSPECTS_MAX 128

/* Long enough for a snapshot of a large cluster to cross a slow link. */
#define HEARTBEAT_BEHIND_NS UINT64_C(60000000000)

/* Of one log directory, as in `disks` of BrokerHeartbeat. */
struct disk_measurement {
    int64_t latency_us;
    int64_t written_per_second;
    bool saturated;
};

/* A log directory that its node finds full or hung. */
struct stuck_directory {
    enum directory_state state; /* DIRECTORY_HEALTHY: there is none */
    struct uuid id;
    char path[512]; /* a longer one is truncated */
};

struct heartbeat {
    int32_t broker_id;
    int64_t epoch;
    uint64_t contact_ns;      /* of env_now_ns */
    uint64_t stalled_ns;      /* when it last reported a stalled loop; 0: never */
    uint64_t lost_ns;         /* when its connection broke; 0: it stands */
    uint64_t connection;      /* serial of the newest one that it was heard on; 0: none */
    uint64_t pause_ns;        /* between the last two contacts */
    uint64_t interval_ns;     /* of its heartbeats, as it reports; 0: unknown */
    uint64_t reconnect_ns;    /* how long it may need to replace its connection, as it reports; 0: unknown */
    bool abandoned;           /* with lost_ns: the node has probably closed the connection itself, and still runs */
    int64_t metadata_offset;  /* last one it said it has read, -1 if it has not said */
    int64_t awaited_offset;   /* the metadata log's last one at `awaited_ns`; renewed when the node has read it */
    uint64_t awaited_ns;
    bool behind;              /* see heartbeat_table_note_progress */
    int64_t shutdown_offset;  /* what others must have read before it may go; -1: not leaving */
    bool strays_adopted;      /* after a restore: every partition that it has on disk lists it as a replica */
    bool assumed;             /* it was there when this controller became active, which has not heard of it yet */
    bool paced;               /* it was asked to keep HEARTBEAT_PACE_MS */
    bool silent;              /* the controller and all witnesses have lost it, which has ended its session */
    bool address_pending;     /* its last heartbeat said that others may be unable to reach it yet */
    int32_t address_delay_ms; /* for how much longer, as of that heartbeat; 0: unknown */
    char machine_name[MACHINE_NAME_MAX + 1]; /* empty: unknown */
    int32_t missed_count;
    int32_t missed[HEARTBEAT_SUSPECTS_MAX]; /* the nodes that its last heartbeat reported as silent, ascending */
    int32_t disk_count;
    uint64_t disks_ns; /* when it reported them; 0: never */
    struct disk_measurement disks[METADATA_LOG_DIRS_MAX];
    struct stuck_directory stuck; /* the worst of them */
};

struct heartbeat_table {
    uint64_t session_timeout_ns;
    uint64_t contact_ns;   /* the last contact of any node */
    uint64_t listening_ns; /* before this the controller heard no node for a while: it was paused or cut off itself */
    size_t count;
    size_t capacity;
    struct heartbeat *rows; /* ascending by broker id */
};

/* broker.session.timeout.ms of Kafka is 9000. */
void heartbeat_table_init(struct heartbeat_table *table, uint64_t session_timeout_ns);
void heartbeat_table_deinit(struct heartbeat_table *table);
/* This controller became active: forgets all, and counts every unfenced node as heard of now. */
void heartbeat_table_restart(struct heartbeat_table *table, const struct image *image, uint64_t now_ns);

/* The node was heard of. A new epoch starts a new row. */
void heartbeat_table_touch(struct heartbeat_table *table, int32_t broker_id, int64_t epoch, int64_t metadata_offset,
                           uint64_t now_ns);
/* Updates `behind` after heartbeat_table_touch; `last_offset` is the metadata log's. A node is behind once it lacks
 * records that are HEARTBEAT_BEHIND_NS old while most others keep up, and until it keeps up again. */
void heartbeat_table_note_progress(struct heartbeat_table *table, int32_t broker_id, int64_t last_offset,
                                   uint64_t now_ns);
/* The node promises a heartbeat at least every `interval_ms`; 0 or less: it does not say. The row must exist. */
void heartbeat_table_expect(struct heartbeat_table *table, int32_t broker_id, int32_t interval_ms);
/* Keeps the address delay and a valid `machine_name` of a heartbeat. The row must exist. */
void heartbeat_table_note_address(struct heartbeat_table *table, const struct broker_heartbeat_request *request);
/* The node reports that it is running, although one of its loops stands still. That ends its silence, but does not
 * renew its session. Ignored unless this registration has a row. */
void heartbeat_table_note_stall(struct heartbeat_table *table, int32_t broker_id, int64_t epoch, uint64_t now_ns);
/* Keeps the measurements of the request's disks. False: this registration has no row, or the list is too long. */
bool heartbeat_table_note_disks(struct heartbeat_table *table, const struct broker_heartbeat_request *request,
                                uint64_t now_ns);
/* Takes the liveness fields of a heartbeat that has been counted, and fills in those of its response, from `arena`.
 * Returns true if that has ended the session of a silent node. The sender's row must exist. */
bool heartbeat_table_witness(struct heartbeat_table *table, const struct image *image,
                             const struct broker_heartbeat_request *request, struct arena *arena,
                             struct broker_heartbeat_response *response);
/* The node was heard on the connection with this serial, which is higher for newer ones. The row must exist. */
void heartbeat_table_bind(struct heartbeat_table *table, int32_t broker_id, uint64_t connection);
/* This connection broke. False if the node has another one, or is unknown. */
bool heartbeat_table_lose(struct heartbeat_table *table, int32_t broker_id, uint64_t connection, uint64_t now_ns);
/* The node leaves: it may go when every active node has read `offset`. Keeps the first offset. The row must exist. */
void heartbeat_table_leave(struct heartbeat_table *table, int32_t broker_id, int64_t offset);
/* Sets strays_adopted. The row must exist. */
void heartbeat_table_adopted(struct heartbeat_table *table, int32_t broker_id);
/* Allowed if there is none. */
void heartbeat_table_remove(struct heartbeat_table *table, int32_t broker_id);

/* NULL: not heard of. */
const struct heartbeat *heartbeat_table_find(const struct heartbeat_table *table, int32_t broker_id);
/* The nodes with `address_pending`, in `arena`. */
const int32_t *heartbeat_table_pending_addresses(const struct heartbeat_table *table, struct arena *arena,
                                                 int32_t *count);
/* True if this registration is alive and its connection stands: nobody else may have its id. */
bool heartbeat_table_holds(const struct heartbeat_table *table, int32_t broker_id, int64_t epoch, uint64_t now_ns);
/* True if this registration's session has not ended: heard of within the session timeout, not gone for longer than the
 * grace, and not found silent. */
bool heartbeat_table_alive(const struct heartbeat_table *table, int32_t broker_id, int64_t epoch, uint64_t now_ns);
/* A node that is unfenced in the image but not alive; -1 if there is none. */
int32_t heartbeat_table_expired(const struct heartbeat_table *table, const struct image *image, uint64_t now_ns);
/* When the next unfenced node's session ends unless it is heard of; UINT64_MAX if there is none. */
uint64_t heartbeat_table_deadline(const struct heartbeat_table *table, const struct image *image);
/* The least offset that an active node (unfenced, not leaving) has read; INT64_MAX if there is no such node. */
int64_t heartbeat_table_lowest_offset(const struct heartbeat_table *table, const struct image *image);

#endif
