/* See agent.h. An agent has five jobs, each of which runs one round at a time. */
#include "storage-node/mirror/agent/agent.h"

#include "common/base/assert.h"
#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/mirror/agent/group_reader.h"
#include "storage-node/mirror/agent/schema_comparison.h"
#include "storage-node/server/shard/coordinator_route.h"
#include "storage-node/server/shard/service.h"

#include <stdio.h>
#include <stdlib.h>

#define RESPONSE_BYTES_MAX (256U << 20)
#define LOCAL_CONNECT_TIMEOUT_MS 3000
#define LOCAL_RECONNECT_MS 100
#define POLL_PROMOTING_NS (200 * NS_PER_MS)
/* A job whose round has failed runs again after this time, which doubles up to its interval. */
#define RETRY_MIN_NS (250 * NS_PER_MS)
/* Transient failures are shown when a job has had failures for so long. */
#define PATIENCE_NS (15 * NS_PER_SECOND)
/* For so long the status tells the outcome of a promotion. */
#define OUTCOME_SHOWN_NS (3600 * NS_PER_SECOND)

enum job_kind { JOB_TOPICS, JOB_GROUPS, JOB_GROUP_CONFIGS, JOB_PROMOTION, JOB_OWN_OFFSETS, JOB_COUNT };

struct job {
    struct agent *agent;
    struct env_timer timer;
    struct round *round;      /* NULL: none is running */
    bool again;               /* the metadata has changed during the round */
    bool outdated;            /* or since the last complete round began */
    struct findings findings; /* of the last round */
    bool partial;             /* that could not compare everything, and has kept the earlier losses */
    uint64_t started_ns;      /* of the running round */
    uint64_t succeeded_ns;    /* when a round last got to its end; 0: never */
    uint64_t failing_ns;      /* since when all rounds have had failures; 0: the last had none */
    uint64_t retry_ns;
    struct schema_comparison *schemas; /* owned between two rounds; may be NULL */
};

struct agent {
    struct list link;
    struct mirror_agents *agents;
    struct mirror_source *source;
    int64_t generation; /* of the link */
    bool active;        /* this node works for the link */
    struct job jobs[JOB_COUNT];
    struct env_step review;      /* compares the following two with the image */
    uint64_t topics_hash;        /* of the generations of the link's topics */
    int64_t deadline_ms;         /* the earliest of its promotions; -1: there is none */
    struct env_timer deadline;   /* runs until that promotion has timed out */
    struct findings outcome; /* why the last promotion has timed out, or which groups it has left behind */
    uint64_t outcome_ns;
    int64_t stranded_records;
    struct mirror_link_status status; /* its counts, and `watched`, which is owned and sorted */
};

/* --- jobs --- */

static void sync_topics(struct round *round)
{
    round_push(round, TOPIC_SYNC_STEPS);
}

static bool has_promoted_topics(const struct round *round)
{
    for (size_t i = 0; i < round->topic_count; i++) {
        if (round->topics[i].state == MIRROR_PROMOTED) {
            return true;
        }
    }
    return false;
}

/* This precedes the requests to the source, which may be gone. */
static void ask_for_stranded(struct round *round)
{
    if (has_promoted_topics(round)) {
        round_ask_status(round, true);
    }
}

static int64_t stranded_of(const struct round *round)
{
    const struct mirror_view *view = &round->status.view;
    int64_t total = 0;

    if (!has_promoted_topics(round)) {
        return 0;
    }
    if (view->link_count == 0 || view->links[0].figures.unreported > 0) {
        return -1;
    }
    for (size_t i = 0; i < view->links[0].differences.unaccepted; i++) {
        const struct mirror_difference *item = &view->links[0].differences.items[i];

        if (item->stranded != NULL && __builtin_add_overflow(total, item->finding.loss, &total)) {
            return -1;
        }
    }
    return total;
}

static bool has_changed_lately(const struct round *round, const struct mirror_topic *topic)
{
    return env_wall_ms(round->env) < time_ms_after(topic->changed_ms, MIRROR_WATCH_MS);
}

static bool lacks_own_offset(const struct round *round, const struct mirror_topic *topic)
{
    struct mirror_partition partition;

    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (!mirror_partition_find(round->image, topic->name, i, &partition) || partition.own_offset < 0) {
            return true;
        }
    }
    return false;
}

static bool topic_has_work(const struct round *round, const struct mirror_topic *topic, enum job_kind kind)
{
    if (kind == JOB_OWN_OFFSETS) {
        return topic->state == MIRROR_PROMOTED && (has_changed_lately(round, topic) || lacks_own_offset(round, topic));
    }
    if (kind == JOB_PROMOTION) {
        return topic->state == MIRROR_PROMOTING;
    }
    return mirror_is_read_only(topic->state);
}

/* Topics are compared for as long as the link exists. */
static bool has_work(const struct round *round, enum job_kind kind)
{
    for (size_t i = 0; i < round->topic_count; i++) {
        if (topic_has_work(round, &round->topics[i], kind)) {
            return true;
        }
    }
    return kind == JOB_TOPICS;
}

static uint64_t job_interval_ns(const struct job *job)
{
    const struct config *config = job->agent->agents->shard->service->config;

    if (job == &job->agent->jobs[JOB_PROMOTION]) {
        return POLL_PROMOTING_NS;
    }
    if (job == &job->agent->jobs[JOB_GROUPS]) {
        return (uint64_t)config_int32(config, "mirror.groups.interval.ms") * NS_PER_MS;
    }
    return (uint64_t)config_int32(config, "mirror.topics.interval.ms") * NS_PER_MS;
}

static int compare_watched(const void *a, const void *b)
{
    const struct mirror_link_status_watched *x = a;
    const struct mirror_link_status_watched *y = b;
    const int order = uuid_compare(x->topic_id, y->topic_id);

    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

/* An end that the source has not told this time keeps its last value. */
static void keep_watched(struct mirror_link_status *status, const struct round *round)
{
    struct mirror_link_status_watched *rows = memory_alloc_zero((size_t)round->watched_count + 1, sizeof(*rows));

    for (int32_t i = 0; i < round->watched_count; i++) {
        const struct mirror_link_status_watched *known =
            round->watched[i].source_end < 0 && status->watched_count > 0
                ? bsearch(&round->watched[i], status->watched, (size_t)status->watched_count, sizeof(*rows),
                          compare_watched)
                : NULL;

        rows[i] = known != NULL ? *known : round->watched[i];
    }
    qsort(rows, (size_t)round->watched_count, sizeof(*rows), compare_watched);
    memory_free(status->watched);
    status->watched = rows;
    status->watched_count = round->watched_count;
}

static void keep_results(struct job *job, struct round *round)
{
    struct mirror_link_status *status = &job->agent->status;
    const struct findings before = job->findings;

    job->partial = round->aborted || findings_are_partial(&round->findings);
    if (job->partial) {
        findings_keep_losses(&round->findings, &before);
    }
    (void)findings_apply_acceptances(&round->findings, &round->link);
    for (size_t i = 0; i < round->findings.count; i++) {
        const struct mirror_finding *row = &round->findings.items[i].row;
        const bool behind = string_is(row->name, FINDING_GROUP_BEHIND);

        if (behind && round->closing) {
            findings_add(&job->agent->outcome, FINDING_NOTICE, FINDING_GROUP_BEHIND, row->subject, "%.*s",
                         STRING_ARGS(row->message));
            job->agent->outcome_ns = env_now_ns(round->env);
        }
        if ((behind || (row->error && round->findings.items[i].kind != FINDING_TRANSIENT)) &&
            !findings_have(&before, &round->findings.items[i])) {
            trace_warn("mirror_link_problem", T_STRING("link", round->link.name), T_STRING("subject", row->subject),
                       T_STRING("why", row->message));
        }
    }
    job->findings = round->findings;
    round->findings = before;
    if (round->groups_copied >= 0 && !round->closing) {
        status->groups_copied = round->groups_copied;
        status->groups_local = round->groups_local;
    }
    if (job == &job->agent->jobs[JOB_TOPICS] && !round->aborted) {
        status->acls_copied = round->acls_copied;
        keep_watched(status, round);
    }
    if (job == &job->agent->jobs[JOB_TOPICS]) {
        job->agent->stranded_records = stranded_of(round);
    }
}

static bool has_transient(const struct findings *findings)
{
    for (size_t i = 0; i < findings->count; i++) {
        if (findings->items[i].kind == FINDING_TRANSIENT) {
            return true;
        }
    }
    return false;
}

static void job_round_ended(struct round *round)
{
    struct job *job = round->context;
    const uint64_t now_ns = env_now_ns(round->env);
    uint64_t delay_ns = job_interval_ns(job);

    keep_results(job, round);
    job->outdated = job->again;
    if (round->aborted || has_transient(&job->findings)) {
        job->failing_ns = job->failing_ns != 0 ? job->failing_ns : now_ns;
        job->retry_ns = backoff_next(job->retry_ns, RETRY_MIN_NS, delay_ns > RETRY_MIN_NS ? delay_ns : RETRY_MIN_NS);
        delay_ns = job->retry_ns;
    } else {
        const bool skipped = job == &job->agent->jobs[JOB_GROUPS] && round->groups_copied < 0; /* all are paused */

        job->succeeded_ns = skipped ? job->succeeded_ns : now_ns;
        job->failing_ns = 0;
        job->retry_ns = 0;
    }
    env_timer_start(round->env, &job->timer, job->again ? 0 : delay_ns);
    job->schemas = round->schemas;
    round->schemas = NULL;
    job->round = NULL;
    round_destroy(round);
}

/* A job without work has no timer; a change of the link or its topics starts it again. */
static void job_run(void *context)
{
    static const round_step TOPIC_JOB_STEPS[] = {ask_for_stranded, sync_topics, round_find_leftovers,
                                                 round_compare_schemas, NULL};
    static const round_step *const STEPS[JOB_COUNT] = {TOPIC_JOB_STEPS, GROUP_SYNC_STEPS, GROUP_CONFIG_JOB_STEPS,
                                                       PROMOTION_STEPS, OWN_OFFSET_STEPS};
    struct job *job = context;
    struct agent *agent = job->agent;
    const enum job_kind kind = (enum job_kind)(job - agent->jobs);

    ASSERT(agent->active && job->round == NULL);
    job->again = false;
    job->round = round_start(agent->agents, agent->source->name, STEPS[kind], job_round_ended, job);
    job->round->schemas = job->schemas;
    job->schemas = NULL;
    job->started_ns = env_now_ns(job->round->env);
    job->round->expired_ms = env_timer_active(&agent->deadline) ? -1 : agent->deadline_ms;
    if (!has_work(job->round, kind)) {
        round_destroy(job->round);
        job->round = NULL;
        job->partial = job->outdated = false;
        findings_deinit(&job->findings);
    }
}

static void job_hurry(struct job *job)
{
    job->again = job->outdated = true;
    if (job->round == NULL) {
        env_timer_start(job->agent->agents->shard->env, &job->timer, 0);
    }
}

static void job_cancel(struct job *job)
{
    round_destroy(job->round);
    job->round = NULL;
    env_timer_stop(job->agent->agents->shard->env, &job->timer);
}

/* --- agents --- */

/* Notes why the promotion is late, and replaces a round that may be waiting for the source by one that cancels it. */
static void promotion_timed_out(void *context)
{
    struct agent *agent = context;
    struct job *job = &agent->jobs[JOB_PROMOTION];
    /* The findings are the previous round's, which may still have waited for the leaders. */
    const bool drained = job->round != NULL && job->round->closing && job->round->topic_count > 0;

    findings_deinit(&agent->outcome);
    agent->outcome_ns = env_now_ns(agent->agents->shard->env);
    for (size_t i = 0; i < job->findings.count; i++) {
        const struct mirror_finding *row = &job->findings.items[i].row;

        if ((row->loss > 0 && !row->error) || (drained && string_is(row->name, "promotion_waits"))) {
            continue;
        }
        findings_add(&agent->outcome, FINDING_NOTICE, "promotion_timed_out", row->subject,
                     "the promotion has timed out: %.*s", STRING_ARGS(row->message));
    }
    if (agent->outcome.count == 0) {
        findings_add(&agent->outcome, FINDING_NOTICE, "promotion_timed_out", STRING_NULL,
                     "the promotion has timed out before the group offsets were mirrored; allow it more time");
    }
    job_cancel(job);
    job_hurry(job);
}

/* Runs the jobs at once if a topic of the link was created or has changed its state. */
static void review_topics(struct env_step *step)
{
    struct agent *agent = CONTAINER_OF(step, struct agent, review);
    const struct shard *shard = agent->agents->shard;
    int64_t deadline_ms = -1;
    int64_t left_ms = 0;
    uint64_t hash = 0;

    for (size_t i = 0; i < mirror_topic_count(shard->image); i++) {
        struct mirror_topic topic;

        if (mirror_topic_find(shard->image, mirror_topic_name_at(shard->image, i), &topic) &&
            string_equal(topic.link, agent->source->name)) {
            hash += hash_u64(hash_bytes(&topic.id, sizeof(topic.id)) + (uint64_t)topic.generation);
            if (topic.state == MIRROR_PROMOTING && (deadline_ms < 0 || topic.deadline_ms < deadline_ms)) {
                deadline_ms = topic.deadline_ms;
                /* Both times are the controller's, whose clock may differ from this node's by more than that. */
                left_ms = topic.deadline_ms - topic.changed_ms;
            }
        }
    }
    if (deadline_ms != agent->deadline_ms) {
        env_timer_stop(shard->env, &agent->deadline);
        if (deadline_ms >= 0 && agent->deadline_ms < 0) {
            findings_deinit(&agent->outcome);
        }
        if (deadline_ms >= 0) {
            env_timer_start(shard->env, &agent->deadline, left_ms > 0 ? (uint64_t)left_ms * NS_PER_MS : 0);
        }
        agent->deadline_ms = deadline_ms;
    }
    for (int i = 0; hash != agent->topics_hash && i < JOB_COUNT; i++) {
        job_hurry(&agent->jobs[i]);
    }
    agent->topics_hash = hash;
}

static void agent_reset(struct agent *agent)
{
    for (int i = 0; i < JOB_COUNT; i++) {
        struct job *job = &agent->jobs[i];

        job_cancel(job);
        schema_comparison_destroy(job->schemas);
        job->schemas = NULL;
        findings_deinit(&job->findings);
        job->partial = job->outdated = false;
        job->succeeded_ns = job->failing_ns = job->retry_ns = 0;
    }
    env_step_cancel(&agent->review);
    env_timer_stop(agent->agents->shard->env, &agent->deadline);
    findings_deinit(&agent->outcome);
    memory_free(agent->status.watched);
    mirror_link_status_init(&agent->status);
    agent->active = false;
    agent->stranded_records = -1;
    agent->generation = -1;
    agent->deadline_ms = -1;
}

static struct agent *agent_create(struct mirror_agents *agents, struct string name)
{
    struct agent *agent = memory_alloc_zero(1, sizeof(*agent));

    agent->agents = agents;
    agent->source = mirror_source_acquire(&agents->sources, name);
    for (int i = 0; i < JOB_COUNT; i++) {
        agent->jobs[i].agent = agent;
        env_timer_init(&agent->jobs[i].timer, job_run, &agent->jobs[i]);
        findings_init(&agent->jobs[i].findings);
    }
    agent->review.run = review_topics;
    list_init(&agent->review.link);
    env_timer_init(&agent->deadline, promotion_timed_out, agent);
    findings_init(&agent->outcome);
    agent_reset(agent);
    list_append(&agents->agents, &agent->link);
    return agent;
}

static void agent_destroy(struct agent *agent)
{
    agent_reset(agent);
    mirror_source_release(agent->source);
    list_remove(&agent->link);
    memory_free(agent);
}

static struct agent *agent_find(const struct mirror_agents *agents, struct string name)
{
    LIST_EACH(link, &agents->agents)
    {
        if (string_equal(LIST_ENTRY(link, struct agent, link)->source->name, name)) {
            return LIST_ENTRY(link, struct agent, link);
        }
    }
    return NULL;
}

static int32_t agent_node(const struct image *image, struct string link)
{
    const struct coordinator_location location = coordinator_location_find(image, COORDINATOR_KEY_GROUP, link);

    for (size_t i = 0; location.error != ERROR_NONE && i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (!broker->fenced && !broker->in_controlled_shutdown) {
            return broker->id;
        }
    }
    return location.error == ERROR_NONE ? location.leader : -1;
}

static void agent_update(struct agent *agent)
{
    const struct shard *shard = agent->agents->shard;
    struct mirror_link link;

    if (!mirror_link_find(shard->image, agent->source->name, NULL, &link)) {
        agent_destroy(agent);
    } else if (agent_node(shard->image, link.name) != shard->node_id) {
        agent_reset(agent);
    } else {
        for (int i = 0; link.generation != agent->generation && i < JOB_COUNT; i++) {
            job_hurry(&agent->jobs[i]);
        }
        agent->active = true;
        agent->generation = link.generation;
        env_step_later(shard->env, &agent->review);
    }
}

static void source_changed(void *context, struct mirror_source *source)
{
    struct agent *agent = agent_find(context, source->name);

    for (int i = 0; agent != NULL && agent->active && i < JOB_COUNT; i++) {
        if (agent->jobs[i].failing_ns != 0) {
            job_hurry(&agent->jobs[i]);
        }
    }
}

/* --- status --- */

static int64_t job_age_ms(const struct job *job, uint64_t now_ns)
{
    return job->succeeded_ns != 0 ? (int64_t)((now_ns - job->succeeded_ns) / NS_PER_MS) : -1;
}

static bool job_is_stale(const struct job *job, uint64_t now_ns)
{
    return job->partial || job->outdated || (job->round != NULL && now_ns - job->started_ns > PATIENCE_NS);
}

/* Omits the timeouts of topics that have been failed over since. */
static void report_outcome(const struct agent *agent, struct arena *arena, struct mirror_link_status *status)
{
    int32_t count = status->findings_count;

    findings_copy(&agent->outcome, true, arena, status->findings, &count);
    for (int32_t i = status->findings_count; i < count; i++) {
        const struct mirror_finding row = status->findings[i];

        if (string_is(row.name, FINDING_GROUP_BEHIND) ||
            mirror_topic_state(agent->agents->shard->image, row.subject) != MIRROR_PROMOTED) {
            status->findings[status->findings_count++] = row;
        }
    }
}

static void agent_report(const struct agent *agent, struct arena *arena, struct mirror_link_status *status)
{
    const uint64_t now_ns = env_now_ns(agent->agents->shard->env);
    const size_t watched_size = (size_t)agent->status.watched_count * sizeof(*status->watched);
    size_t most = agent->outcome.count + 1;

    *status = agent->status;
    status->name = arena_copy_string(arena, agent->source->name);
    status->agent = agent->active;
    status->topics_age_ms = job_age_ms(&agent->jobs[JOB_TOPICS], now_ns);
    status->groups_age_ms = job_age_ms(&agent->jobs[JOB_GROUPS], now_ns);
    status->stale = job_is_stale(&agent->jobs[JOB_TOPICS], now_ns) || job_is_stale(&agent->jobs[JOB_GROUPS], now_ns) ||
                    job_is_stale(&agent->jobs[JOB_GROUP_CONFIGS], now_ns);
    if (watched_size > 0) {
        status->watched = memcpy(arena_need(arena, 1, watched_size), agent->status.watched, watched_size);
    }
    for (int i = 0; i < JOB_COUNT; i++) {
        most += agent->jobs[i].findings.count;
    }
    status->findings = arena_need(arena, most, sizeof(*status->findings));
    if (agent->source->problem.text[0] != '\0') {
        status->findings[status->findings_count++] =
            (struct mirror_finding){.name = STRING("link_file"),
                                    .error = true,
                                    .subject = STRING(""),
                                    .message = arena_copy_string(arena, string_of(agent->source->problem.text))};
    }
    for (int i = 0; i < JOB_COUNT; i++) {
        const struct job *job = &agent->jobs[i];

        findings_copy(&job->findings, now_ns - job->failing_ns >= PATIENCE_NS, arena, status->findings,
                      &status->findings_count);
    }
    if (now_ns - agent->outcome_ns < OUTCOME_SHOWN_NS) {
        report_outcome(agent, arena, status);
    }
}

/* Several jobs may have met the same obstacle. Losses can be many, so they are left to their list, which sorts. */
static void drop_repeated_findings(struct mirror_link_status *status)
{
    int32_t count = 0;

    for (int32_t i = 0; i < status->findings_count; i++) {
        bool repeated = false;

        for (int32_t k = 0; status->findings[i].loss == 0 && k < count && !repeated; k++) {
            repeated = string_equal(status->findings[k].subject, status->findings[i].subject) &&
                       string_equal(status->findings[k].message, status->findings[i].message);
        }
        status->findings[count] = status->findings[i];
        count += !repeated;
    }
    status->findings_count = count;
}

void mirror_agents_report(const struct mirror_agents *agents, struct string link, struct arena *arena,
                          struct mirror_report *report)
{
    report->link_status = arena_need(arena, mirror_link_count(agents->shard->image) + 1, sizeof(*report->link_status));
    for (size_t i = 0; i < mirror_link_count(agents->shard->image); i++) {
        const struct agent *agent = agent_find(agents, mirror_link_name_at(agents->shard->image, i));

        if (agent != NULL && (link.size == 0 || string_equal(link, agent->source->name))) {
            agent_report(agent, arena, &report->link_status[report->link_status_count]);
            drop_repeated_findings(&report->link_status[report->link_status_count++]);
        }
    }
}

int64_t mirror_agents_stranded(const struct mirror_agents *agents, struct string link)
{
    const struct agent *agent = agent_find(agents, link);

    return agent != NULL ? agent->stranded_records : -1;
}

/* --- the component --- */

static enum status local_address(void *context, const struct kafka_server *server, char host[NET_HOST_MAX + 1],
                                 struct rpc_client_options *connection)
{
    const struct shard *shard = ((const struct mirror_agents *)context)->shard;
    const struct service *service = shard->service;

    if (!server->controller) {
        return peer_endpoint(shard->image, shard->node_id, server->id, &service->network, host, connection)
                   ? STATUS_OK
                   : STATUS_UNREACHABLE;
    }
    const struct controller_link_listener *active =
        service->link != NULL ? controller_link_active(service->link) : NULL;

    if (active == NULL) {
        return STATUS_NOT_LEADER;
    }
    (void)controller_address(active, connection);
    (void)snprintf(host, NET_HOST_MAX + 1, "%.*s", STRING_ARGS(active->host));
    connection->client_id = RPC_FORWARD_NODE_CLIENT_ID;
    return STATUS_OK;
}

static int32_t local_leader(void *context, struct string name, int32_t index)
{
    const struct topic_image *topic = image_topic_by_name(((const struct mirror_agents *)context)->shard->image, name);
    struct partition_image partition;

    return topic != NULL && topic_image_partition(topic, index, &partition) ? partition.leader : -1;
}

void mirror_agents_create(struct shard *shard, const uint8_t *secret)
{
    static const struct kafka_directory DIRECTORY = {.address = local_address, .leader = local_leader};

    if (shard->index != 0) {
        return;
    }
    struct mirror_agents *agents = memory_alloc_zero(1, sizeof(*agents));

    agents->shard = shard;
    list_init(&agents->agents);
    list_init(&agents->tasks);
    mirror_sources_init(&agents->sources, &(struct mirror_sources_options){
                                              .env = shard->env,
                                              .directory = config_string(shard->service->config, "mirror.links.dir"),
                                              .environment = config_environment(shard->service->config),
                                              .secret = secret,
                                              .response_size_max = RESPONSE_BYTES_MAX,
                                              .changed = source_changed,
                                              .context = agents});
    kafka_client_init(&agents->local, shard->env,
                      &(struct kafka_client_options){.connection = {.client_id = LAG_CLIENT_ID,
                                                                    .connect_timeout_ms = LOCAL_CONNECT_TIMEOUT_MS,
                                                                    .response_size_max = RESPONSE_BYTES_MAX},
                                                     .directory = &DIRECTORY,
                                                     .reconnect_ms = LOCAL_RECONNECT_MS,
                                                     .context = agents});
    shard->mirror_agents = agents;
    shard->service->report_mirrors = mirror_handle_query;
    shard->service->run_mirror_task = mirror_handle_task;
}

void mirror_agents_on_image(struct shard *shard)
{
    struct mirror_agents *agents = shard->mirror_agents;

    if (agents == NULL || agents->stopped) {
        return;
    }
    for (size_t i = 0; i < mirror_link_count(shard->image); i++) {
        if (agent_find(agents, mirror_link_name_at(shard->image, i)) == NULL) {
            (void)agent_create(agents, mirror_link_name_at(shard->image, i));
        }
    }
    for (struct list *link = agents->agents.next; link != &agents->agents;) {
        struct agent *agent = LIST_ENTRY(link, struct agent, link);

        link = link->next;
        agent_update(agent);
    }
}

void mirror_agents_stop(struct shard *shard)
{
    struct mirror_agents *agents = shard->mirror_agents;

    if (agents == NULL || agents->stopped) {
        return;
    }
    agents->stopped = true;
    mirror_tasks_stop(agents);
    for (struct list *link; (link = list_take_first(&agents->agents)) != NULL;) {
        agent_destroy(LIST_ENTRY(link, struct agent, link));
    }
    mirror_sources_stop(&agents->sources);
    kafka_client_stop(&agents->local);
}

bool mirror_agents_idle(const struct shard *shard)
{
    const struct mirror_agents *agents = shard->mirror_agents;

    return agents == NULL || (mirror_sources_idle(&agents->sources) && !kafka_client_is_closing(&agents->local));
}

void mirror_agents_destroy(struct shard *shard)
{
    struct mirror_agents *agents = shard->mirror_agents;

    if (agents != NULL) {
        mirror_sources_deinit(&agents->sources);
        kafka_client_deinit(&agents->local);
        memory_free(agents);
        shard->mirror_agents = NULL;
    }
}
