/* See dead_letters.h. */
#include "storage-node/server/share/dead_letters.h"

#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/batch/dead_letter.h"
#include "common/metadata/dead_letter_owner.h"
#include "common/mirror/mirror.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/auth/on_behalf.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/peer/peer_queue.h"
#include "storage-node/server/shard/auto_topic_creation.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/share/share_read.h"
#include "wire/create_topics.h"
#include "wire/produce.h"

#include <inttypes.h>
#include <stdio.h>

/* The version with topic ids, so that letters cannot reach a re-created topic that has not opted in. */
#define PRODUCE_VERSION 13
#define PRODUCE_TIMEOUT_MS 10000
#define RANGES_MAX 256
/* A batch takes no further letter beyond this size. */
#define BATCH_BYTES THRESHOLD("share.letter_bytes", 512 * 1024, 1, 2000)
/* The memory of all batches of a node. */
#define NODE_BYTES THRESHOLD("share.letter_node_bytes", 64 * 1024 * 1024, 1, 20000)
#define BACKOFF_MIN_NS (50 * NS_PER_MS)
#define BACKOFF_MAX_NS (2 * NS_PER_SECOND)
#define OWN_HEADERS 6
#define REASON_SIZE 400
/* `millrace status` names this many groups; the log names all. */
#define PROBLEM_GROUPS_MAX 10
#define NUMBER_SIZE 24

/* Where letters go. */
struct target {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader;
    size_t size_max;
    size_t size_full; /* a batch takes no further letter beyond this size */
    bool schedules; /* it would obey the delivery headers of the original */
};

struct dead_letter_job {
    struct share_scan scan;
    struct peer_queue_item item;
    struct letter_claim claim;
    struct share_partition *share; /* the worker reads only its key */
    struct target target;
    char *source_topic;
    int64_t wall_ms;
    uint64_t ticket; /* of the write that stores the records as Archiving */
    bool started;    /* its claim was granted, and the fields below are in use */
    bool built;      /* and not sent yet */
    struct batch_builder builder;
    struct space batch;
    size_t range_count;
    size_t range_at; /* the range of `next` */
    int64_t next;    /* the offsets before it have their letters in the batch */
    bool full;
    struct share_range ranges[RANGES_MAX];
};

/* --- building a batch, on a worker --- */

static const char *cause_text(int8_t cause)
{
    switch (cause) {
    case SHARE_CAUSE_REJECTED:
        return DEAD_LETTER_REJECTED;
    case SHARE_CAUSE_EXPIRED:
        return DEAD_LETTER_EXPIRED;
    default:
        return DEAD_LETTER_OUT_OF_ATTEMPTS;
    }
}

static struct record_header header_of(const char *name, struct string value)
{
    return (struct record_header){string_of(name), bytes_of_string(value)};
}

static struct record_header number_header(const char *name, int64_t number, char text[NUMBER_SIZE])
{
    return header_of(name, (struct string){text, (size_t)snprintf(text, NUMBER_SIZE, "%" PRId64, number)});
}

/* Adds the letter of offset `next`, with a copy of `original` unless that is NULL. */
static bool letter_append(struct dead_letter_job *job, const struct record *original)
{
    const struct share_range *range = &job->ranges[job->range_at];
    struct record_header *headers =
        memory_alloc_zero(OWN_HEADERS + (original != NULL ? (size_t)original->header_count : 0), sizeof(*headers));
    struct record_draft draft = {.timestamp = job->wall_ms, .headers = headers};
    char numbers[3][NUMBER_SIZE];
    size_t count = 0;
    bool fits;

    if (original != NULL) {
        draft.key = original->key;
        draft.value = original->value;
        for (struct bytes rest = original->headers; record_header_next(&rest, &headers[count]);) {
            count += !(job->target.schedules && string_starts_with(headers[count].key, STRING("millrace-")));
        }
    }
    headers[count++] = header_of(DEAD_LETTER_HEADER_TOPIC, string_of(job->source_topic));
    headers[count++] = number_header(DEAD_LETTER_HEADER_PARTITION, job->share->key.partition, numbers[0]);
    headers[count++] = number_header(DEAD_LETTER_HEADER_OFFSET, job->next, numbers[1]);
    headers[count++] = header_of(DEAD_LETTER_HEADER_GROUP, job->share->key.group_id);
    headers[count++] = number_header(DEAD_LETTER_HEADER_DELIVERIES, range->deliveries, numbers[2]);
    headers[count++] = header_of(DEAD_LETTER_HEADER_MESSAGE, string_of(cause_text(range->cause)));
    draft.header_count = count;
    fits = batch_builder_append(&job->builder, &draft) == STATUS_OK;
    memory_free(headers);
    return fits;
}

/* Adds the letters of the offsets up to `last`. `record` is the one at `last`, or NULL. A letter has no copy if the
 * record is gone, or too large for the target. */
static void letters_append_until(struct dead_letter_job *job, int64_t last, const struct record *record)
{
    while (!job->full && job->range_at < job->range_count && job->next <= last) {
        if (!letter_append(job, job->next == last ? record : NULL) &&
            (job->builder.record_count > 0 || !letter_append(job, NULL))) {
            job->full = true;
            return;
        }
        job->full = batch_builder_size(&job->builder) >= job->target.size_full;
        job->next++;
        if (job->next > job->ranges[job->range_at].last && ++job->range_at < job->range_count) {
            job->next = job->ranges[job->range_at].first;
        }
    }
}

static bool letters_visit(struct record_walk *walk, const struct record *record)
{
    struct dead_letter_job *job = CONTAINER_OF(walk, struct dead_letter_job, scan.walk);

    letters_append_until(job, record->offset, record);
    return !job->full;
}

static void letters_conclude(struct share_scan *scan)
{
    struct dead_letter_job *job = CONTAINER_OF(scan, struct dead_letter_job, scan);

    letters_append_until(job, scan->walk.reached, NULL);
    if (job->builder.record_count > 0) {
        job->batch = batch_builder_finish(&job->builder);
    }
}

/* --- on the loop --- */

static void job_free(struct dead_letter_job *job)
{
    job->share->letters = NULL;
    letter_memory_release(&job->share->service->letter_memory, &job->claim);
    if (job->started) {
        batch_builder_deinit(&job->builder);
    }
    memory_free(job->source_topic);
    memory_free(job);
}

static void letters_pause(struct share_partition *share, uint64_t delay_ns)
{
    if (share->letter_pause_ns < share->time.now_ns + delay_ns) {
        share->letter_pause_ns = share->time.now_ns + delay_ns;
    }
}

static void letters_failed(struct share_partition *share, const char *reason)
{
    trace_warn("dead_letters_failed", T_STRING("group", share->key.group_id),
               T_TEXT("topic", share->partition->topic->name), T_INT("partition", share->key.partition),
               T_STRING("target", share->config.dead_letter_topic), T_TEXT("reason", reason));
    share->letter_backoff_ns = backoff_next(share->letter_backoff_ns, BACKOFF_MIN_NS, BACKOFF_MAX_NS);
    letters_pause(share, share->letter_backoff_ns);
}

/* The user for whom the group's letters are written, borrowed from the shard's image. False if there is none. */
static bool owner_find(const struct shard *shard, struct string group_id, struct audit_actor *user,
                       struct rpc_need *need)
{
    struct dead_letter_owner owner;

    if (!dead_letter_owner_find(shard->image, group_id, &owner)) {
        return false;
    }
    *user = (struct audit_actor){owner.principal, owner.address, STRING(DEAD_LETTER_CLIENT_ID)};
    *need = (struct rpc_need){ACL_WRITE, ACL_TOPIC, owner.topic};
    return true;
}

/* The right to write to the group's own dead-letter topic was checked at the set-up, and outlives the owner. */
static bool owner_may_write(const struct shard *shard, struct string group_id, const struct audit_actor *user,
                            const struct rpc_need *need)
{
    return dead_letter_topic_is_own(group_id, need->name) || rpc_user_is_allowed(shard->server, user, need);
}

/* Returns NULL, or why the owner's rights keep the letters waiting, in `reason`. */
static const char *owner_denial(const struct share_partition *share, int16_t api_key, const struct audit_actor *user,
                                const struct rpc_need *need, char reason[REASON_SIZE])
{
    if (rpc_user_authorize(share->shard->server, user, api_key, need)) {
        return NULL;
    }
    snprintf(reason, REASON_SIZE, "%.*s, who named it, needs %s on it", STRING_ARGS(user->principal),
             acl_operation_name(need->operation));
    return reason;
}

/* Asks for the missing topic as `user`, or as the node if that is NULL. Returns why no letter can be written now. */
static const char *target_create(const struct share_partition *share, const struct audit_actor *user,
                                 char reason[REASON_SIZE])
{
    const struct string name = share->config.dead_letter_topic;
    struct create_topics_request_topics_configs opt_in = {STRING("errors.deadletterqueue.group.enable"),
                                                          STRING("true")};
    const struct create_topics_request_topics topic = {
        .name = name, .num_partitions = -1, .replication_factor = -1, .configs_count = 1, .configs = &opt_in};
    const struct rpc_need on_cluster = {ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME};
    const struct rpc_need on_topic = {ACL_CREATE, ACL_TOPIC, name};

    if (user == NULL) {
        topic_wish_as(share->shard, NULL, &topic);
    } else if (rpc_user_is_allowed(share->shard->server, user, &on_cluster) ||
               owner_denial(share, API_CREATE_TOPICS, user, &on_topic, reason) == NULL) {
        const struct rpc_request sender = {.principal = user->principal,
                                           .role = CALLER_CLIENT,
                                           .address = user->address,
                                           .client_id = user->client_id};

        topic_wish_as(share->shard, &sender, &topic);
    } else {
        return reason;
    }
    return "it does not exist";
}

/* A batch has at most a second's worth of the owner's quota, so that the pause after it is short. */
static size_t batch_size_full(const struct shard *shard, const struct audit_actor *user)
{
    const size_t most = (size_t)BATCH_BYTES;
    const double rate = user != NULL ? rpc_user_produce_rate(shard->server, user) : (double)most;

    return rate < (double)most ? (size_t)rate : most;
}

/* Returns NULL, or why no letter can be written now, which may be in `reason`. */
static const char *target_find(const struct share_partition *share, struct target *target, char reason[REASON_SIZE])
{
    struct shard *shard = share->shard;
    const struct config *config = shard->service->config;
    const struct string name = share->config.dead_letter_topic;
    const struct topic_image *topic = image_topic_by_name(shard->image, name);
    const struct topic_config_sources sources = {
        .image = shard->image, .config = config, .broker_id = shard->node_id, .topic = name};
    struct topic_config effective;
    struct partition_image row;
    struct audit_actor owner;
    struct rpc_need need;
    const struct audit_actor *user = owner_find(shard, share->key.group_id, &owner, &need) ? &owner : NULL;

    if (!string_starts_with(name, string_of(config_string(config, "errors.deadletterqueue.topic.name.prefix")))) {
        return "its name lacks errors.deadletterqueue.topic.name.prefix";
    }
    if (string_starts_with(name, STRING("__")) || string_is(name, share->partition->topic->name)) {
        return "it is the source topic or an internal topic";
    }
    if (user != NULL && !owner_may_write(shard, share->key.group_id, user, &need) &&
        owner_denial(share, API_PRODUCE, user, &need, reason) != NULL) {
        return reason;
    }
    if (topic == NULL) {
        return config_boolean(config, "errors.deadletterqueue.auto.create.topics.enable")
                   ? target_create(share, user, reason)
                   : "it does not exist";
    }
    if (mirror_topic_is_read_only(shard->image, name)) {
        return "it is a mirror, and is read-only until it is promoted";
    }
    topic_config_effective(&sources, &effective);
    if (!effective.dead_letter_enable) {
        return "it does not have errors.deadletterqueue.group.enable=true";
    }
    *target = (struct target){.topic_id = topic_image_id(topic),
                              .partition = share->key.partition % topic_image_partition_count(topic),
                              .size_max = (size_t)effective.max_message_bytes,
                              .size_full = batch_size_full(shard, user),
                              .schedules = effective.delivery_headers_enable};
    target->leader = topic_image_partition(topic, target->partition, &row) ? row.leader : -1;
    return target->leader >= 0 ? NULL : "its partition has no leader";
}

static void letters_built(struct share_scan *scan, bool open)
{
    struct dead_letter_job *job = CONTAINER_OF(scan, struct dead_letter_job, scan);

    job->built = open && job->batch.size > 0;
    if (open && !job->built) {
        letters_failed(job->share, scan->status != STATUS_OK ? "the records cannot be read"
                                                             : "its max.message.bytes is too small");
    }
    if (job->built) {
        letter_memory_resize(&job->share->service->letter_memory, &job->claim, sizeof(*job) + job->batch.size);
    } else {
        job_free(job);
    }
}

static void job_granted(struct letter_claim *claim)
{
    share_partition_wake(CONTAINER_OF(claim, struct dead_letter_job, claim)->share);
}

/* The size of a batch is not known until it is built, so a job first claims the most that the target accepts. */
static void job_create(struct share_partition *share, const struct target *target)
{
    struct dead_letter_job *job = memory_alloc_zero(1, sizeof(*job));

    job->share = share;
    job->claim.granted = job_granted;
    letter_memory_claim(&share->service->letter_memory, &job->claim, target->size_max);
    share->letters = job;
}

static void letters_build(struct share_partition *share, const struct target *target)
{
    const int64_t log_start = partition_start_offset(share->partition);
    const int64_t end = share->partition->high_watermark;
    const char *source = share->partition->topic->name;
    struct dead_letter_job *job = share->letters;
    struct batch_options options = batch_options_default();
    struct share_scan *scan = &job->scan;
    enum read_status status = READ_NOT_YET;

    options.size_max = target->size_max;
    batch_builder_init(&job->builder, &options);
    list_init(&job->item.link);
    letter_memory_resize(&share->service->letter_memory, &job->claim, target->size_max);
    job->started = true;
    job->target = *target;
    job->source_topic = memory_copy_text(source, strlen(source));
    job->wall_ms = share->time.wall_ms;
    job->ticket = share_partition_ticket(share, 0);
    job->range_count = window_collect(&share->window, SHARE_DYING, job->ranges, RANGES_MAX);
    job->next = job->ranges[0].first;
    const bool copies = share->config.dead_letter_copy && job->next >= log_start;
    const int64_t bound = job->next < log_start ? log_start : end;
    const int64_t last = job->ranges[job->range_count - 1].last;

    *scan = (struct share_scan){
        .walk = {.first = job->next, .last = last < bound ? last : bound - 1, .visit = copies ? letters_visit : NULL},
        .conclude = letters_conclude,
        .done = letters_built};
    if (scan->walk.first <= scan->walk.last && (status = share_scan_start(share, scan, READ_UNCOMMITTED)) == READ_OK) {
        return;
    }
    if (status != READ_COLD && status != READ_PENDING) {
        letters_failed(share, "the records cannot be read");
    }
    job_free(job);
}

/* The config and the ACLs may have changed while the batch was built and its records were stored as Archiving. */
static void letters_send(struct share_partition *share)
{
    struct dead_letter_job *job = share->letters;
    const struct topic_image *named = image_topic_by_name(share->shard->image, share->config.dead_letter_topic);
    struct audit_actor user;
    struct rpc_need need;
    const bool owned = owner_find(share->shard, share->key.group_id, &user, &need);

    if (named == NULL || !uuid_equal(topic_image_id(named), job->target.topic_id) ||
        (owned && !owner_may_write(share->shard, share->key.group_id, &user, &need))) {
        job_free(job); /* the next attempt reports the reason */
        return;
    }
    if (owned) {
        letters_pause(share, rpc_user_charge_produce(share->shard->server, &user, job->batch.size));
    }
    job->built = false;
    share->jobs++;
    peer_queue_add(share->service->dead_letters, job->target.leader, &job->item);
}

/* Only a quota causes a pause that is longer than any back-off. It ends early if that quota is changed or removed. */
static bool letters_are_paused(struct share_partition *share)
{
    struct audit_actor user;
    struct rpc_need need;

    if (share->letter_pause_ns > share->time.now_ns + BACKOFF_MAX_NS &&
        !(owner_find(share->shard, share->key.group_id, &user, &need) &&
          rpc_user_charge_produce(share->shard->server, &user, 0) > 0)) {
        share->letter_pause_ns = 0;
    }
    return share->time.now_ns < share->letter_pause_ns;
}

/* Whether there are letters to write now, and `target` takes them. */
static bool letters_are_due(struct share_partition *share, struct target *target)
{
    char reason[REASON_SIZE];
    const char *problem;

    if (share->window.records[SHARE_DYING] == 0 || letters_are_paused(share)) {
        return false;
    }
    if (share->config.dead_letter_topic.size == 0) {
        window_bury(&share->window, 0, share->window.end, false, &share->time);
        share_partition_wake(share);
        return false;
    }
    problem = target_find(share, target, reason);
    if (problem != NULL) {
        letters_failed(share, problem);
    }
    return problem == NULL;
}

void dead_letters_advance(struct share_partition *share)
{
    struct target target = {0};

    if (share->letters != NULL && share->letters->built && share->letters->ticket <= share->writes_committed) {
        letters_send(share);
    }
    if (share->letters != NULL && (share->letters->started || letter_claim_waits(&share->letters->claim))) {
        return;
    }
    if (!letters_are_due(share, &target)) {
        dead_letters_discard(share);
        return;
    }
    if (share->letters == NULL) {
        job_create(share, &target);
    }
    if (!letter_claim_waits(&share->letters->claim)) {
        letters_build(share, &target);
    }
}

void dead_letters_discard(struct share_partition *share)
{
    if (share->letters != NULL) {
        job_free(share->letters);
    }
}

static const void *produce_write(void *context, struct list *items, int16_t version, struct arena *arena)
{
    const struct dead_letter_job *job = CONTAINER_OF(items->next, struct dead_letter_job, item.link);
    struct produce_request *request = arena_need(arena, 1, sizeof(*request));
    struct produce_request_topic_data *topic = arena_need(arena, 1, sizeof(*topic));
    struct produce_request_topic_data_partition_data *partition = arena_need(arena, 1, sizeof(*partition));

    (void)context;
    (void)version;
    produce_request_init(request);
    request->acks = -1;
    request->timeout_ms = PRODUCE_TIMEOUT_MS;
    request->topic_data_count = 1;
    request->topic_data = topic;
    produce_request_topic_data_init(topic);
    topic->topic_id = job->target.topic_id;
    topic->partition_data_count = 1;
    topic->partition_data = partition;
    produce_request_topic_data_partition_data_init(partition);
    partition->index = job->target.partition;
    partition->records = (struct records){.data = job->batch.data, .size = job->batch.size};
    return request;
}

static void produce_answered(void *context, struct list *items, const void *response, int16_t version)
{
    const struct produce_response *body = response;
    int16_t error = ERROR_NETWORK_EXCEPTION;
    struct list *link;

    (void)context;
    (void)version;
    if (body != NULL && body->responses_count == 1 && body->responses[0].partition_responses_count == 1) {
        error = body->responses[0].partition_responses[0].error_code;
    }
    while ((link = list_take_first(items)) != NULL) {
        struct dead_letter_job *job = CONTAINER_OF(link, struct dead_letter_job, item.link);
        struct share_partition *share = job->share;
        const bool open = share_partition_job_done(share);

        if (open && error != ERROR_NONE) {
            letters_failed(share, kafka_error_name(error));
        }
        for (size_t i = 0; open && error == ERROR_NONE && i < job->range_count; i++) {
            const struct share_range *range = &job->ranges[i];

            share->letter_backoff_ns = 0;
            window_bury(&share->window, range->first, range->last < job->next ? range->last : job->next - 1, true,
                        &share->time);
        }
        job_free(job);
    }
}

void dead_letters_init(struct share_service *service)
{
    const struct shard *shard = service->shard;
    const struct peer_queue_options options = {.env = shard->env,
                                               .node_id = shard->node_id,
                                               .network = shard->service->network,
                                               .client_id = DEAD_LETTER_CLIENT_ID,
                                               .timeout_ms = 2 * PRODUCE_TIMEOUT_MS,
                                               .count_max = 1,
                                               .api = API_PRODUCE,
                                               .version_min = PRODUCE_VERSION,
                                               .version_max = PRODUCE_VERSION,
                                               .write = produce_write,
                                               .answered = produce_answered};

    service->dead_letters = peer_queue_create(&options);
    letter_memory_init(&service->letter_memory, ((size_t)NODE_BYTES + shard->count - 1) / shard->count);
}

void dead_letters_find_problems(const struct shard *shard, struct problems *problems)
{
    const size_t count = image_config_resource_count(shard->image, CONFIG_GROUP);
    size_t reported = 0;

    for (size_t i = 0; i < count; i++) {
        const struct string group_id = image_config_resource_at(shard->image, CONFIG_GROUP, i);
        struct audit_actor user;
        struct rpc_need need;

        if (owner_find(shard, group_id, &user, &need) && !owner_may_write(shard, group_id, &user, &need) &&
            reported++ < PROBLEM_GROUPS_MAX) {
            problems_add(problems, PROBLEM_DEAD_LETTERS_DENIED,
                         "dead letters of group %.*s wait, because %.*s may no longer write to %.*s: allow that, or "
                         "set " GROUP_CONFIG_DEAD_LETTER_TOPIC " again as a user that may",
                         STRING_ARGS(group_id), STRING_ARGS(user.principal), STRING_ARGS(need.name));
        }
    }
    if (reported > PROBLEM_GROUPS_MAX) {
        problems_add(problems, PROBLEM_DEAD_LETTERS_DENIED,
                     "dead letters wait for a right to write in %zu groups, of which %d are named", reported,
                     PROBLEM_GROUPS_MAX);
    }
}
