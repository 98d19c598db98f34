/* See jobs.h. A job's value is its number. */
#include "tests/sim/mirror/jobs.h"

#include "common/base/endian.h"
#include "common/batch/delivery.h"
#include "common/mirror/mirror.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clocks.h"
#include "tests/sim/mirror/orders.h"
#include "tests/sim/mirror/visitors.h"
#include "tests/sim/situations.h"
#include "wire/produce.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define JOBS_GROUP "workers"
#define PACE_MOST_NS (300 * NS_PER_MS)
#define HEARTBEAT_NS (1500 * NS_PER_MS)
#define DELAY_LEAST_MS 1500
#define DELAY_MOST_MS 12000
#define FETCH_WAIT_MS 50
#define ACCEPT 1
#define PRODUCE_ONE_IN 3
/* Two configs that do not affect these jobs. One rises, and the other comes and goes. */
#define REVISION_KEY "share.retry.backoff.max.ms"
#define TOGGLED_KEY "share.renew.acknowledge.enable"

WORKLOAD_SITUATIONS("mirror", "met: mirroring, queues", "met: mirroring, scheduling",
                    "mirror: group configs copied");

static int64_t world_ms(const struct jobs *jobs)
{
    return SIM_WALL_START_MS + (int64_t)(sim_now_ns(jobs->pair->world) / NS_PER_MS);
}

/* Whether a response still counts: the application has not stopped since the request. */
static bool worker_is_active(const struct job_worker *worker)
{
    const struct pair *pair = worker->jobs->pair;

    return pair->writing && pair->source == worker->site && worker->era == worker->jobs->era;
}

static void job_sent(void *context, const void *body)
{
    const struct job_worker *worker = context;
    const struct produce_response *response = body;

    if (response != NULL && response->responses[0].partition_responses[0].error_code == ERROR_NONE &&
        worker_is_active(worker)) {
        worker->jobs->rows[worker->number].offset = response->responses[0].partition_responses[0].base_offset;
    }
}

static void worker_send(struct job_worker *worker, const struct topic_image *topic)
{
    struct jobs *jobs = worker->jobs;
    struct job *job = &jobs->rows[jobs->count];
    uint8_t value[sizeof(jobs->count)];
    char due[sizeof("-9223372036854775808")];
    struct record_header header = {.key = STRING(DELIVERY_HEADER_DELIVER_AT)};

    *job = (struct job){.offset = -1, .site = worker->site};
    if (caller_chance(&worker->caller, 3)) {
        job->due_ms = world_ms(jobs) + caller_draw(&worker->caller, DELAY_LEAST_MS, DELAY_MOST_MS);
    }
    header.value = bytes_of(due, (size_t)snprintf(due, sizeof(due), "%" PRId64, job->due_ms));
    worker->number = jobs->count++;
    store_u32(value, worker->number);
    visitor_produce(&worker->caller, topic, 0, bytes_of(value, sizeof(value)), job->due_ms > 0 ? &header : NULL,
                    job_sent);
}

static void heartbeat_done(void *context, const void *body)
{
    struct job_worker *worker = context;
    const struct share_group_heartbeat_response *response = body;

    if (!caller_retries(&worker->caller, (int16_t)(response != NULL ? response->error_code : CALLER_NO_RESPONSE)) &&
        response != NULL) {
        worker->member_epoch = response->error_code == ERROR_NONE ? response->member_epoch : 0;
        if (response->assignment != NULL) {
            worker->assigned = response->assignment->topic_partitions_count > 0;
        }
        worker->heartbeat_ns = sim_now_ns(worker->jobs->pair->world) + HEARTBEAT_NS;
    }
}

static void worker_heartbeat(struct job_worker *worker)
{
    struct rpc_client *rpc = caller_coordinator(&worker->caller);
    struct string topic = STRING(JOBS_TOPIC);
    const struct share_group_heartbeat_request request = {
        .group_id = STRING(JOBS_GROUP),
        .member_id = string_of(worker->member),
        .member_epoch = worker->member_epoch,
        .subscribed_topic_names = &topic,
        .subscribed_topic_names_count = worker->member_epoch == 0 ? 1 : -1};

    if (rpc != NULL) {
        caller_send(&worker->caller, rpc, API_SHARE_GROUP_HEARTBEAT, 1, &request, heartbeat_done);
    }
}

static void worker_take(const struct job_worker *worker, const struct record *record)
{
    struct jobs *jobs = worker->jobs;
    struct sim_world *world = jobs->pair->world;
    const uint32_t number = record->value.size == sizeof(number) ? load_u32(record->value.data) : UINT32_MAX;
    struct job *job = number < jobs->count ? &jobs->rows[number] : NULL;

    if (job == NULL || job->due_ms > clocks_peak_ms(jobs->pair->sites[worker->site].cluster)) {
        sim_fail(world, "M12: the job at offset %" PRId64 " is not due, or was never sent", record->offset);
        return;
    }
    if (record->offset < jobs->finished && worker_is_active(worker)) {
        sim_fail(world, "M13: offset %" PRId64 " is delivered again, and the group had finished all below %" PRId64,
                 record->offset, jobs->finished);
    }
    if (job->site != worker->site && !job->delivered) {
        sim_reached(world, job->due_ms > 0 ? "met: mirroring, scheduling" : "met: mirroring, queues");
    }
    job->delivered = true;
    jobs->started |= worker_is_active(worker);
}

static bool worker_holds(const struct job_worker *worker, int64_t offset)
{
    for (int32_t i = 0; i < worker->held_count; i++) {
        if (worker->held[i].first <= offset && offset <= worker->held[i].last) {
            return true;
        }
    }
    return false;
}

static void worker_acquire(struct job_worker *worker, struct uuid topic_id,
                           const struct share_fetch_response_responses_partitions *partition)
{
    struct bytes rest = bytes_of(partition->records.data, partition->records.size);
    struct record_iterator iterator;
    struct batch_header header;
    struct record record;
    struct bytes batch;
    size_t intact = 0;

    for (int32_t i = 0; i < partition->acquired_records_count && i < JOBS_RANGES_MAX; i++) {
        worker->held[worker->held_count++] = (struct job_range){.first = partition->acquired_records[i].first_offset,
                                                                .last = partition->acquired_records[i].last_offset};
    }
    while (batch_next(&rest, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK &&
           batch_crc_matches(batch)) {
        intact += batch.size;
        record_iterator_init(&iterator, &header,
                             bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
        while (!header.control && record_next(&iterator, &record) == STATUS_OK) {
            if (worker_holds(worker, record.offset)) {
                worker_take(worker, &record);
            }
        }
    }
    /* Damage can strike between the node's check and its send. The locks then expire, and the jobs come again. */
    if (intact < partition->records.size) {
        const struct received_records received = {
            .topic_id = topic_id,
            .offset = worker->held_count > 0 ? worker->held[0].first : -1,
            .batches = bytes_of(partition->records.data, partition->records.size)};

        if (!ledger_excuses(&worker->jobs->pair->ledger, &received)) {
            sim_fail(worker->jobs->pair->world, "a ShareFetch response for %s has a damaged batch", JOBS_TOPIC);
        }
        worker->held_count = 0;
    }
}

static void fetch_done(void *context, const void *body)
{
    struct job_worker *worker = context;
    const struct share_fetch_response *response = body;
    const bool served = response != NULL && response->error_code == ERROR_NONE;
    const struct share_fetch_response_responses_partitions *partition =
        served && response->responses_count == 1 ? &response->responses[0].partitions[0] : NULL;

    if (partition != NULL && partition->acknowledge_error_code == ERROR_NONE && worker_is_active(worker)) {
        for (int64_t offset = 0; offset < JOBS_MAX && worker->held_count > 0; offset++) {
            worker->jobs->accepted[offset] |= worker_holds(worker, offset);
        }
    }
    worker->held_count = 0;
    worker->session_epoch = served ? worker->session_epoch + 1 : 0;
    if (partition != NULL && partition->error_code == ERROR_NONE) {
        worker_acquire(worker, response->responses[0].topic_id, partition);
    }
}

static void worker_fetch(struct job_worker *worker, const struct topic_image *topic)
{
    int8_t accept = ACCEPT;
    struct share_acknowledgement_batch batches[JOBS_RANGES_MAX];
    struct share_fetch_request_topics_partitions partition = {.acknowledgement_batches = batches};
    struct share_fetch_request_topics row = {
        .topic_id = topic_image_id(topic), .partitions = &partition, .partitions_count = 1};
    struct share_fetch_request request;
    struct partition_image leader;
    struct rpc_client *rpc =
        topic_image_partition(topic, 0, &leader) ? agent_reach_node(&worker->caller.agent, leader.leader) : NULL;

    if (rpc == NULL) {
        return;
    }
    if (worker->session_node != leader.leader || worker->session_epoch == 0) {
        worker->session_node = leader.leader;
        worker->session_epoch = 0;
        worker->held_count = 0;
    }
    for (int32_t i = 0; i < worker->held_count; i++) {
        batches[partition.acknowledgement_batches_count++] =
            (struct share_acknowledgement_batch){.first_offset = worker->held[i].first,
                                                 .last_offset = worker->held[i].last,
                                                 .acknowledge_types = &accept,
                                                 .acknowledge_types_count = 1};
    }
    share_fetch_request_init(&request);
    request.group_id = STRING(JOBS_GROUP);
    request.member_id = string_of(worker->member);
    request.share_session_epoch = worker->session_epoch;
    request.max_wait_ms = FETCH_WAIT_MS;
    request.max_records = JOBS_RANGES_MAX;
    request.batch_size = JOBS_RANGES_MAX;
    request.topics = &row;
    request.topics_count = 1;
    caller_send(&worker->caller, rpc, API_SHARE_FETCH, 1, &request, fetch_done);
}

static void worker_act(void *context)
{
    struct job_worker *worker = context;
    struct jobs *jobs = worker->jobs;
    const struct topic_image *topic = pair_topic(jobs->pair, worker->site, JOBS_TOPIC);

    if (worker->era != jobs->era) {
        worker->era = jobs->era;
        worker->member_epoch = 0;
        worker->assigned = false;
        worker->session_epoch = 0;
        snprintf(worker->member, sizeof(worker->member), "worker-%u", jobs->era);
    }
    if (topic == NULL || !(worker_is_active(worker) || (jobs->finishing && worker->site == jobs->pair->source))) {
        return;
    }
    if (!jobs->resting && !jobs->finishing && jobs->count < JOBS_MAX &&
        caller_chance(&worker->caller, PRODUCE_ONE_IN)) {
        worker_send(worker, topic);
    } else if (worker->member_epoch == 0 || !worker->assigned ||
               sim_now_ns(jobs->pair->world) >= worker->heartbeat_ns) {
        worker_heartbeat(worker);
    } else {
        worker_fetch(worker, topic);
    }
}

void jobs_init(struct jobs *jobs, struct pair *pair)
{
    jobs->pair = pair;
    jobs->era = 1;
    for (unsigned i = 0; i < SITES; i++) {
        struct job_worker *worker = &jobs->workers[i];

        *worker = (struct job_worker){.jobs = jobs, .site = i};
        caller_add(&worker->caller, "worker", i,
                   &(struct caller_options){
                       .scene = &pair->sites[i], .pace_most_ns = PACE_MOST_NS, .act = worker_act, .context = worker});
        caller_set_group(&worker->caller, JOBS_GROUP);
    }
}

bool jobs_install(struct jobs *jobs)
{
    struct orders *orders = jobs->pair->orders;
    const char *const settings[] = {"delivery.headers.enable=true", NULL};
    bool well = pair_create_topic(jobs->pair, JOBS_TOPIC, 1, settings);

    for (unsigned i = 0; well && i < SITES; i++) {
        well = order_setting(orders, i, CONFIG_GROUP, JOBS_GROUP, "share.auto.offset.reset", "earliest");
        sim_process_start(jobs->workers[i].caller.process);
    }
    return well;
}

static struct string jobs_config(const struct image *image, const char *key)
{
    return image_config(image, CONFIG_GROUP, STRING(JOBS_GROUP), string_of(key));
}

static int32_t jobs_revision_in(const struct image *image)
{
    const struct string value = jobs_config(image, REVISION_KEY);
    char text[sizeof("-2147483648")];

    snprintf(text, sizeof(text), "%.*s", STRING_ARGS(value.data != NULL ? value : STRING("0")));
    return (int32_t)strtol(text, NULL, 10);
}

static bool jobs_keep_own_configs(const struct jobs *jobs)
{
    const struct image *image = peek_image(jobs->pair->sites[jobs->pair->source].cluster);

    if (image != NULL && jobs_revision_in(image) < jobs->first_revision) {
        sim_fail(jobs->pair->world, "M25: the group's config is %d, and was set to %d after the cut-over",
                 jobs_revision_in(image), jobs->first_revision);
    }
    return sim_failure(jobs->pair->world) == NULL;
}

bool jobs_configure(struct jobs *jobs)
{
    struct pair *pair = jobs->pair;
    char value[sizeof("-2147483648")];

    if (!pair->plan.queue) {
        return true;
    }
    snprintf(value, sizeof(value), "%d", ++jobs->revision);
    const bool well = jobs_keep_own_configs(jobs) &&
                      order_setting(pair->orders, pair->source, CONFIG_GROUP, JOBS_GROUP, TOGGLED_KEY,
                                    pair_chance(pair, 2) ? "false" : NULL) &&
                      order_setting(pair->orders, pair->source, CONFIG_GROUP, JOBS_GROUP, REVISION_KEY, value);

    jobs->first_revision = jobs->first_revision > 0 ? jobs->first_revision : jobs->revision;
    return well;
}

bool jobs_configs_are_copied(const struct jobs *jobs)
{
    const struct pair *pair = jobs->pair;
    const struct image *source = peek_image(pair->sites[pair->source].cluster);
    const struct image *image = peek_image(pair->sites[pair_mirror(pair)].cluster);
    struct mirror_partition stored;

    /* A delayed request of the operator may have brought an earlier value back at the source. */
    if (!jobs->started || jobs_revision_in(source) != jobs->revision ||
        (mirror_partition_find(image, STRING(JOBS_TOPIC), 0, &stored) && stored.stop != MIRROR_STOP_NONE)) {
        return true;
    }
    if (jobs_revision_in(image) != jobs->revision ||
        string_compare(jobs_config(source, TOGGLED_KEY), jobs_config(image, TOGGLED_KEY)) != 0) {
        return false;
    }
    sim_reached(pair->world, "mirror: group configs copied");
    return true;
}

void jobs_cross(struct jobs *jobs, int64_t end)
{
    jobs->era++;
    jobs->started = false;
    jobs->first_revision = 0;
    if (end < 0) {
        while (jobs->finished < JOBS_MAX && jobs->accepted[jobs->finished]) {
            jobs->finished++;
        }
    } else {
        jobs->finished = 0;
    }
    memset(jobs->accepted, 0, sizeof(jobs->accepted));
    for (uint32_t i = 0; end >= 0 && i < jobs->count; i++) {
        jobs->rows[i].offset = jobs->rows[i].offset < end ? jobs->rows[i].offset : -1;
    }
}

static bool jobs_are_delivered(void *context)
{
    const struct jobs *jobs = context;

    for (uint32_t i = 0; i < jobs->count; i++) {
        if (jobs->rows[i].offset >= 0 && !jobs->rows[i].delivered) {
            return false;
        }
    }
    return true;
}

bool jobs_audit(struct jobs *jobs)
{
    jobs->resting = true;
    return pair_await(jobs->pair, jobs_are_delivered, jobs, "M11: every job is delivered") &&
           jobs_keep_own_configs(jobs);
}
