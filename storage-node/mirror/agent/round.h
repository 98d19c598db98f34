/* A round is one pass of an agent's work, or one task. It runs a list of steps. A step starts any number of requests,
 * and the next step runs in a later turn when all of them have ended. A round keeps only `schemas` for the
 * next one. */
#ifndef MIRROR_ROUND_H
#define MIRROR_ROUND_H

#include "common/client/mirror_calls.h"
#include "common/client/offsets.h"
#include "storage-node/mirror/agent/findings.h"
#include "storage-node/mirror/source/source.h"
#include "storage-node/server/shard/shard.h"

#include "wire/describe_configs.h"
#include "wire/metadata.h"

#define ROUND_TIMEOUT_MS 10000 /* of one request */
#define ROUND_DEPTH_MAX 4

struct round;
typedef void (*round_step)(struct round *round);

/* What the agents and tasks of a node share. */
struct mirror_agents {
    struct shard *shard;
    struct mirror_sources sources;
    struct kafka_client local; /* to this cluster's nodes and active controller, as a member */
    struct list agents;
    struct list tasks;
    bool stopped;
};

/* A request of a round, and what to do with its result. */
struct round_call {
    struct kafka_call call;
    /* Gets the result, whether the call has succeeded or not. The response is freed afterwards, unless `keep` is set:
     * it then lives as long as the round. */
    void (*take)(struct round *round, struct round_call *call);
    void *item; /* these two are for `take` */
    size_t count;
    bool keep;
    bool local; /* to this cluster instead of the source */
    /* Private. */
    struct list link;
};

struct round {
    struct mirror_agents *agents;
    struct env *env;
    struct mirror_source *source;
    struct arena arena;
    struct findings findings;
    struct image *image; /* from the round's start, or from round_refresh */
    struct mirror_link link;
    struct mirror_link stored_link; /* the same without what a task adds or replaces */
    struct mirror_topic *topics; /* the link's, ascending by name; a step may narrow or replace them */
    size_t topic_count;
    int64_t expired_ms; /* promotions with this deadline have timed out; -1: none */
    bool link_exists;
    bool closing; /* the last copy before `topics` are promoted */
    bool aborted;
    const struct metadata_response *metadata; /* from round_ask_metadata */
    void (*done)(struct round *round);        /* calls round_destroy */
    void *context;

    /* The state of the files that have steps. */
    struct topic_sync *topic_sync;
    struct group_sync *group_sync;
    struct acl_sync *acl_sync;
    struct schema_comparison *schemas; /* owned, or NULL; an agent passes it from one round to the next */
    struct leftover *leftovers;
    size_t leftover_count;
    void *own; /* of the file with the outermost steps */
    /* Results; -1: the round has not got that far. */
    int32_t groups_copied;
    int32_t groups_local;
    int32_t acls_copied;
    int32_t watched_count;
    struct mirror_link_status_watched *watched;
    /* Of a task only. */
    const struct mirror_task *task;
    struct mirror_task_result *result;
    bool dry_run;

    /* At most one of each runs at a time; the results are valid until the next is started. */
    struct offsets_query query;
    struct mirror_changes_call changes;
    struct mirror_status_call status;

    /* Private. */
    const round_step *steps[ROUND_DEPTH_MAX];
    int depth;
    struct env_timer timer;
    struct list queued;
    struct list running;
    struct list kept;
    size_t running_count;
    size_t pending;
    struct buffer change_list;
    void (*take_settings)(struct round *round, const struct describe_configs_response *response);
    bool uses_source;
    uint32_t source_generation;
};

/* `steps` ends with NULL. The first runs in a later turn. */
struct round *round_start(struct mirror_agents *agents, struct string link, const round_step *steps,
                          void (*done)(struct round *round), void *context);
/* Cancels what is running; `done` is not called afterwards. NULL is allowed. */
void round_destroy(struct round *round);

/* --- for steps --- */

/* Runs `steps` before the rest of the current list. */
void round_push(struct round *round, const round_step *steps);
/* Skips the rest of the current list. */
void round_return(struct round *round);
/* Skips all further steps. The caller has added a finding. */
void round_abort(struct round *round);
/* Takes the shard's current image, and reads the link and its topics again. Strings of the old image become invalid. */
void round_refresh(struct round *round);
/* One of round->topics, or NULL. */
const struct mirror_topic *round_topic(const struct round *round, struct string name);
/* `count` zeroed elements that live as long as the round. */
void *round_alloc(struct round *round, size_t count, size_t size);

/* Queues a request; few run at a time. A version_max or timeout_ms of 0 means the default. */
void round_send(struct round *round, const struct round_call *call);
struct kafka_route round_to_node(struct round *round, int32_t id, bool local);
struct kafka_route round_to_controller(struct round *round);
/* Why a call has failed, for people; `error` is from its response. Static. */
const char *round_call_text(const struct round_call *call, int16_t error);
/* Runs round->query, whose options and partitions the caller has set. */
void round_query(struct round *round, bool local);
/* Runs round->status for the link or, at the source, for all links. */
void round_ask_status(struct round *round, bool local);
/* Collects a change, which borrows what it points to. */
void round_change(struct round *round, const struct mirror_change *change);
/* Sends the collected changes. Those that fail become findings. */
void round_send_changes(struct round *round);

/* A step that must precede all requests to the source: waits for the link's file, and aborts if it is unusable. */
void round_open_source(struct round *round);
/* leftovers.c: a step that reports what exists only at the source. round->metadata must list all of its topics. */
void round_find_leftovers(struct round *round);
/* cluster_gaps.c: a step that gives notice of the users, quotas and cluster settings that only the source has. */
void round_find_cluster_gaps(struct round *round);
/* group_sync.c: a step that narrows round->topics to those whose groups are copied, and returns if there is none. */
void round_keep_followed_topics(struct round *round);
/* Asks the source for the metadata of the named topics, or of all if `count` is negative. Aborts the round if there is
 * no response, or if the source is not the link's cluster. */
void round_ask_metadata(struct round *round, struct metadata_request_topics *topics, int32_t count);
/* Asks the source for the settings of topics. `take` gets each response; a request that fails becomes a finding. */
void round_ask_settings(struct round *round, const struct string *names, size_t count,
                        void (*take)(struct round *round, const struct describe_configs_response *response));
/* Asks the source for its own links and mirrors, by a DescribeCluster. Kafka's response has no report. */
void round_ask_source_mirrors(struct round *round, void (*take)(struct round *round, struct round_call *call));

/* --- lists of steps --- */

/* Follows round_ask_metadata for all topics: see source_history.c. It adds changes, and narrows `metadata`. */
void round_ask_source_history(struct round *round);
extern const round_step TOPIC_SYNC_STEPS[];
extern const round_step ACL_SYNC_STEPS[];
extern const round_step GROUP_SYNC_STEPS[];
extern const round_step GROUP_CONFIG_JOB_STEPS[];
/* Needs the source's offsets in round->group_sync. A task only gets the findings. */
extern const round_step GROUP_CONFIG_STEPS[];
extern const round_step PROMOTION_STEPS[];
extern const round_step OWN_OFFSET_STEPS[];
extern const round_step CHECK_STEPS[];
extern const round_step OFFSETS_TO_SOURCE_STEPS[];
extern const round_step PLAN_REVERSE_STEPS[];

/* requests.c: the handlers of struct service, and the end of all tasks when the node stops. */
void mirror_handle_query(struct rpc_request *request);
void mirror_handle_task(struct rpc_request *request);
void mirror_tasks_stop(struct mirror_agents *agents);

#endif
