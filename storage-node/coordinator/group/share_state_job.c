/* See share_state_job.h. */
#include "storage-node/coordinator/group/share_state_job.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/share/share_state_client.h"

/* The most calls in flight. */
#define JOB_CALLS THRESHOLD("share.job_calls", 512, 1, 3)

enum job_phase { PHASE_ANNOUNCE, PHASE_CALL, PHASE_CONCLUDE };

struct job_item {
    struct uuid topic_id;
    int32_t partition;
    bool reset;
    struct share_seek seek;
    struct share_progress cursor;
};

struct job_call {
    struct share_state_call call;
    struct share_job *job;
    bool reset;
};

struct share_job {
    struct list link; /* in the coordinator's `share_jobs` */
    struct group_service *service;
    struct group_coordinator *groups; /* NULL: it has resigned, and `group` is invalid */
    struct group *group;              /* it is neither deleted nor converted while it has a job */
    struct group_wait *wait;
    enum share_job_kind kind;
    enum job_phase phase;
    struct group_wait written; /* for the writes of the first and the last phase */
    int16_t error;
    int64_t generation; /* the resets have the next one, so that they prevail over an initialization of this job */
    struct job_item *items;
    size_t item_count;
    size_t item_capacity;
    size_t sent;
    size_t completed;
    struct job_call *calls;
    size_t call_count;
};

static bool job_deletes(const struct share_job *job)
{
    return job->kind == SHARE_JOB_DELETE_TOPICS || job->kind == SHARE_JOB_DELETE_GROUP;
}

static void job_end(struct share_job *job, int16_t error)
{
    for (size_t i = 0; i < job->call_count; i++) {
        share_state_cancel(&job->calls[i].call);
    }
    if (job->groups != NULL) {
        struct share_group *share = job->group->state;

        share->has_job = false;
        share->locked = false;
    }
    if (error == ERROR_NONE && job->kind == SHARE_JOB_DELETE_GROUP) {
        group_coordinator_delete(job->groups, job->group->id, job->wait);
    } else if (job->wait != NULL) {
        *job->wait->error_code = error;
        group_respond(job->service, job->wait);
    }
    list_remove(&job->link);
    memory_free(job->items);
    memory_free(job->calls);
    memory_free(job);
}

/* Writes the group's record of its topics, even if it is unchanged: the commit also proves that this coordinator is not
 * deposed. job_written follows. */
static void job_write(struct share_job *job, enum job_phase phase, struct group_step *step)
{
    job->phase = phase;
    ((struct share_group *)job->group->state)->topics_changed = true;
    group_step_respond(step, &job->written);
    group_step_end(job->groups, job->group, step);
}

static void job_conclude(struct share_job *job)
{
    struct group_step step;

    if (job_deletes(job)) {
        share_topics_deleted(job->group->state);
    } else {
        share_topics_initialized(job->group->state);
    }
    group_step_begin(job->groups, &step);
    job_write(job, PHASE_CONCLUDE, &step);
}

static void call_done(struct share_state_call *base, int16_t error, const struct share_state *result);

static void call_send(struct share_job *job, struct job_call *call, const struct job_item *item)
{
    const enum share_state_operation operation = job_deletes(job) ? SHARE_STATE_DELETE : SHARE_STATE_INITIALIZE;

    *call = (struct job_call){.call = {.operation = operation,
                                       .key = {job->group->id, item->topic_id, item->partition},
                                       .state = SHARE_STATE_NONE,
                                       .done = call_done},
                              .job = job,
                              .reset = item->reset};
    call->call.state.state_epoch = ((const struct epoch_group *)job->group->state)->epoch;
    call->call.state.start_offset = item->seek.offset;
    call->call.state.drop_scheduled = item->seek.drop_scheduled;
    if (item->cursor.due_ms > 0) {
        call->call.state.progress = item->cursor;
    }
    call->call.state.generation = job->generation + (item->reset ? 1 : 0);
    share_state_send(job->service->share_state, &call->call);
}

/* Uses `call` for the next item, if there is one. */
static void call_send_next(struct share_job *job, struct job_call *call)
{
    if (job->sent < job->item_count) {
        call_send(job, call, &job->items[job->sent++]);
    }
}

static void job_call(struct share_job *job)
{
    job->phase = PHASE_CALL;
    job->call_count = job->item_count < JOB_CALLS ? job->item_count : JOB_CALLS;
    job->calls = memory_alloc_zero(job->call_count, sizeof(*job->calls));
    for (size_t i = 0; i < job->call_count; i++) {
        call_send_next(job, &job->calls[i]);
    }
    if (job->item_count == 0) {
        job_conclude(job);
    }
}

static void call_done(struct share_state_call *base, int16_t error, const struct share_state *result UNUSED)
{
    struct job_call *call = CONTAINER_OF(base, struct job_call, call);
    struct share_job *job = call->job;

    /* A fenced call has met the reset of this job, or the work of a later coordinator. In that case the last phase
     * fails. */
    if (error != ERROR_NONE && (error != ERROR_FENCED_STATE_EPOCH || call->reset)) {
        job_end(job, ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    job->completed++;
    call_send_next(job, call);
    if (job->completed == job->item_count) {
        job_conclude(job);
    }
}

static void job_written(struct group_wait *written)
{
    struct share_job *job = CONTAINER_OF(written, struct share_job, written);

    if (job->groups == NULL) {
        job_end(job, ERROR_NOT_COORDINATOR);
    } else if (job->phase == PHASE_ANNOUNCE && job->error == ERROR_NONE) {
        job_call(job);
    } else {
        if (job->phase == PHASE_CONCLUDE && !job_deletes(job)) {
            share_topics_settle(job->group->state, job->error == ERROR_NONE);
        }
        job_end(job, job->error);
    }
}

static void job_add(struct share_job *job, const struct job_item *item)
{
    MEMORY_GROW(job->items, job->item_capacity, job->item_count + 1);
    job->items[job->item_count++] = *item;
}

struct share_job *share_job_create(struct group_coordinator *groups, struct group *group, enum share_job_kind kind,
                                   struct group_wait *wait)
{
    struct share_job *job = memory_alloc(sizeof(*job));
    struct share_group *share = group->state;
    const struct share_topic *topic;
    size_t at = 0;

    *job = (struct share_job){.service = groups->service, .groups = groups, .group = group, .wait = wait, .kind = kind};
    job->written = (struct group_wait){.error_code = &job->error, .answered = job_written};
    list_init(&job->written.link);
    list_append(&groups->share_jobs, &job->link);
    groups->service->share_generations += 2;
    job->generation = (int64_t)coordinator_epoch(groups->coordinator) << 32 | groups->service->share_generations;
    share->has_job = true;
    share->locked = kind != SHARE_JOB_INITIALIZE;
    while ((topic = map_next(&share->topics, &at)) != NULL) {
        for (int32_t i = topic->ready; topic->deleting == job_deletes(job) && i < topic->planned; i++) {
            job_add(job, &(struct job_item){
                             .topic_id = topic->id, .partition = i, .seek.offset = share_topic_start_offset(topic)});
        }
    }
    return job;
}

void share_job_reset(struct share_job *job, struct uuid topic_id, int32_t partition, struct share_seek seek,
                     struct share_progress cursor)
{
    job_add(job, &(struct job_item){
                     .topic_id = topic_id, .partition = partition, .reset = true, .seek = seek, .cursor = cursor});
}

void share_job_start(struct share_job *job, struct group_step *step)
{
    job_write(job, PHASE_ANNOUNCE, step);
}

void share_jobs_abandon(struct group_coordinator *groups)
{
    struct list *link;

    while ((link = list_take_first(&groups->share_jobs)) != NULL) {
        struct share_job *job = LIST_ENTRY(link, struct share_job, link);

        job->groups = NULL;
        if (job->phase == PHASE_CALL) { /* otherwise it ends with its write */
            job_end(job, ERROR_NOT_COORDINATOR);
        }
    }
}
