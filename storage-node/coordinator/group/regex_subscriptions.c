/* Resolves the regular expression subscriptions ("patterns") of consumer groups. Patterns are compiled and matched on a
 * worker, because there may be 100,000 topic names. A heartbeat waits for such a job if it brings a new pattern, or if
 * topics or ACLs were created or deleted since the group's patterns were last matched. As in Kafka, a pattern matches
 * only topics that the sender of that heartbeat may describe. */
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/metadata/acls.h"
#include "common/pattern/pattern.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

#define PROBLEM_MAX 256
/* The minimum interval between two refreshes of a group's patterns. */
#define REFRESH_MIN_MS 1000
/* A match reflects the rights of the member whose heartbeat caused it, and that member may have left since. */
#define REFRESH_RIGHTS_MS 60000

struct matched_pattern {
    struct string text; /* owned */
    int32_t count;
    struct string *topics; /* sorted; the array is owned, the names are borrowed from the job's image */
    char problem[PROBLEM_MAX]; /* the compile error; empty if the pattern is valid */
};

struct pattern_job {
    struct env_job job;
    struct group_service *service;
    uint64_t coordinator; /* its serial number: the coordinator may be destroyed while the job runs */
    struct image *image;
    int32_t count;
    struct matched_pattern *patterns;
    bool fresh; /* patterns[0] is the heartbeat's pattern, which the group has not resolved yet */
    /* The heartbeat that waits for the job. */
    struct group_wait *wait;
    const struct consumer_group_heartbeat_request *request;
    const struct group_client *client;
};

/* --- on a worker --- */

static void match_topics(struct matched_pattern *matched, const struct image *image, const struct acl_view *rights)
{
    struct pattern *pattern =
        pattern_create(matched->text.data, matched->text.size, matched->problem, sizeof(matched->problem));
    const size_t count = image_topic_count(image);
    size_t capacity = 0;

    for (size_t i = 0; pattern != NULL && i < count; i++) {
        const struct string name = topic_image_name(image_topic_at(image, i));

        if (!pattern_matches(pattern, name.data, name.size) ||
            !acl_view_allows(rights, ACL_DESCRIBE, ACL_TOPIC, name)) {
            continue;
        }
        MEMORY_GROW(matched->topics, capacity, matched->count + 1);
        matched->topics[matched->count++] = name;
    }
    pattern_destroy(pattern);
}

static void job_work(struct env_job *job)
{
    struct pattern_job *patterns = CONTAINER_OF(job, struct pattern_job, job);
    const struct acl_view *rights = patterns->client->rights;
    struct acl_view current;

    /* The result is recorded as that of the job's image, whose ACLs may be newer than the heartbeat's. */
    if (rights != NULL) {
        current = acl_view_of(image_acls(patterns->image), rights->principal, rights->address, rights->allow_if_no_acl);
        acl_view_set_groups(&current, rights->groups);
        rights = &current;
    }
    for (int32_t i = 0; i < patterns->count; i++) {
        match_topics(&patterns->patterns[i], patterns->image, rights);
    }
}

/* --- on the loop --- */

/* Changes whenever a pattern could match other topics. */
static uint64_t visible_names_hash(const struct image *image)
{
    return image_topic_names_hash(image) + acl_set_hash(image_acls(image));
}

bool group_patterns_take(const struct pattern_job *job, struct consumer_group *group, int64_t wall_ms)
{
    bool changed = false;

    for (int32_t i = 0; i < job->count; i++) {
        const struct matched_pattern *matched = &job->patterns[i];
        struct consumer_pattern *pattern = consumer_pattern_find(group, matched->text);

        if (pattern == NULL && !(job->fresh && i == 0)) {
            continue;
        }
        pattern = consumer_pattern_need(group, matched->text);
        pattern->names_hash = visible_names_hash(job->image);
        if (matched->problem[0] != '\0') {
            continue;
        }
        if (!pattern->resolved || !names_same(pattern->topics, pattern->topic_count, matched->topics, matched->count)) {
            consumer_pattern_set_topics(group, pattern, matched->topics, matched->count);
            changed = changed || pattern->members > 0;
            pattern->changed = true;
        }
        pattern->resolved = true;
        pattern->version = image_offset(job->image);
        pattern->resolved_ms = wall_ms;
    }
    return changed;
}

static struct group_coordinator *job_coordinator(const struct pattern_job *job)
{
    struct group_coordinator *groups;
    bool loading = false;
    size_t at = 0;

    do {
        groups = group_service_next(job->service, &at, &loading);
    } while (groups != NULL && groups->serial != job->coordinator);
    return groups;
}

static void refuse_pattern(const struct pattern_job *job, int16_t error, const char *problem)
{
    struct consumer_group_heartbeat_response *response = job->wait->response;

    response->error_code = error;
    if (problem != NULL) {
        response->error_message = arena_format(job->wait->arena, "The pattern is not a valid regular expression: %s",
                                               problem);
    }
    group_respond(job->service, job->wait);
}

static void job_free(struct pattern_job *job)
{
    for (int32_t i = 0; i < job->count; i++) {
        free_string(job->patterns[i].text);
        memory_free(job->patterns[i].topics);
    }
    memory_free(job->patterns);
    image_unref(job->image);
    memory_free(job);
}

static void job_done(struct env_job *done)
{
    struct pattern_job *job = CONTAINER_OF(done, struct pattern_job, job);
    struct group_coordinator *groups = job_coordinator(job);

    job->service->pattern_jobs--;
    if (groups == NULL) {
        refuse_pattern(job, ERROR_NOT_COORDINATOR, NULL);
    } else if (job->fresh && job->patterns[0].problem[0] != '\0') {
        refuse_pattern(job, ERROR_INVALID_REGULAR_EXPRESSION, job->patterns[0].problem);
    } else {
        group_consumer_heartbeat(groups, job->request, job->client, job->wait, job);
    }
    job_free(job);
}

static struct pattern_job *job_make(struct group_coordinator *groups, int32_t capacity)
{
    struct pattern_job *job = memory_alloc_zero(1, sizeof(*job));

    job->job = (struct env_job){.work = job_work, .done = job_done};
    job->service = groups->service;
    job->coordinator = groups->serial;
    job->image = image_ref(*groups->service->image);
    job->patterns = memory_alloc_zero((size_t)capacity, sizeof(*job->patterns));
    return job;
}

/* Whether topics or ACLs have changed since any of the group's patterns was matched. Each pattern has its own hash,
 * because a job's results are dropped if its heartbeat is rejected, and jobs may finish out of order. */
static bool patterns_are_old(const struct consumer_group *group, const struct image *image, bool restricted,
                             int64_t wall_ms)
{
    const int64_t age_ms = wall_ms - group->matched_ms; /* negative if the clock was set back */

    if (age_ms >= 0 && age_ms < REFRESH_MIN_MS) {
        return false;
    }
    LIST_EACH(link, &group->patterns)
    {
        if (LIST_ENTRY(link, struct consumer_pattern, link)->names_hash != visible_names_hash(image) ||
            (restricted && (age_ms < 0 || age_ms >= REFRESH_RIGHTS_MS))) {
            return true;
        }
    }
    return false;
}

static void job_add_known(struct pattern_job *job, struct consumer_group *group, int64_t wall_ms)
{
    group->matched_ms = wall_ms;
    LIST_EACH(link, &group->patterns)
    {
        const struct string text = LIST_ENTRY(link, struct consumer_pattern, link)->text;

        if (!job->fresh || !string_equal(text, job->patterns[0].text)) {
            job->patterns[job->count++].text = own_string(text);
        }
    }
}

bool group_pattern_wait(struct group_coordinator *groups, struct consumer_group *group,
                        const struct consumer_group_heartbeat_request *request, const struct group_client *client,
                        struct group_wait *wait)
{
    const struct string text = request->subscribed_topic_regex;
    const struct consumer_pattern *known = text.size > 0 && group != NULL ? consumer_pattern_find(group, text) : NULL;
    const bool fresh = text.size > 0 && (known == NULL || !known->resolved);
    const int64_t wall_ms = env_latest_ms(groups->service->env);
    const bool old = group != NULL && patterns_are_old(group, *groups->service->image, client->rights != NULL, wall_ms);
    struct pattern_job *job;
    int32_t capacity = 1;

    if (!fresh && !old) {
        return false;
    }
    for (const struct list *link = old ? group->patterns.next : NULL; old && link != &group->patterns;
         link = link->next) {
        capacity++;
    }
    job = job_make(groups, capacity);
    job->fresh = fresh;
    if (fresh) {
        job->patterns[job->count++].text = own_string(text);
    }
    if (old) {
        job_add_known(job, group, wall_ms);
    }
    job->wait = wait;
    job->request = request;
    job->client = client;
    job->service->pattern_jobs++;
    env_submit(job->service->env, ENV_LANE_COMPUTE, &job->job);
    return true;
}
