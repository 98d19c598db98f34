/* See copier.h. This file has the component's life cycle, its links and its status. */
#include "common/base/memory.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/auth/on_behalf.h"
#include "common/rpc/server/quota/quota_ledger.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/markers.h"
#include "storage-node/mirror/copy/copier_private.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/server/shard/service.h"

#include <math.h>
#include <stdio.h>

#define TICK_NS (THRESHOLD("mirror.tick_ms", UINT64_C(1000), 100, 500) * NS_PER_MS)
/* A failure is not reported before it has lasted this long: every election at the source causes one. */
#define FAILURE_REPORT_NS (3 * NS_PER_SECOND)
/* The time after which the alert MillraceMirrorStalled fires too. */
#define STALL_UNHEALTHY_NS (300 * NS_PER_SECOND)
#define RESPONSE_OVERHEAD_BYTES (16 << 20)

/* --- links --- */

bool copy_link_owner(const struct copy_link *link, struct audit_actor *owner)
{
    *owner = (struct audit_actor){link->stored.owner, link->stored.owner_address, STRING(COPY_CLIENT_ID)};
    return link->stored.owner.size > 0;
}

double copy_link_rate(const struct copy_link *link)
{
    struct audit_actor owner;
    const double rate = link->stored.rate > 0 ? (double)link->stored.rate : (double)INFINITY;
    const double quota =
        copy_link_owner(link, &owner) ? rpc_user_produce_rate(link->copier->shard->server, &owner) : (double)INFINITY;

    return quota < rate ? quota : rate;
}

uint64_t copy_link_charge(const struct copy_link *link, size_t bytes)
{
    const struct mirror_copier *copier = link->copier;
    struct audit_actor owner;
    uint64_t pause_ns = 0;

    if (link->stored.rate > 0) {
        /* The node's quota ledger shares the rate among the loops. */
        struct quota_limit limit = quota_limit_for_all(QUOTA_PRODUCE, (double)link->stored.rate);

        limit.key = (limit.key ^ hash_bytes(link->name, strlen(link->name))) | 1;
        pause_ns = quota_ledger_charge(copier->ledger, &limit, (double)bytes, env_now_ns(copier->env));
    }
    const uint64_t quota_ns =
        copy_link_owner(link, &owner) ? rpc_user_charge_produce(copier->shard->server, &owner, bytes) : 0;

    return quota_ns > pause_ns ? quota_ns : pause_ns;
}

static bool link_read(struct copy_link *link)
{
    const bool found = mirror_link_find(link->copier->image, string_of(link->name), NULL, &link->stored);

    if (!found) {
        mirror_link_init(&link->stored);
    }
    return found;
}

struct copy_link *copier_link(struct mirror_copier *copier, struct string name)
{
    struct copy_link *link = NULL;

    LIST_EACH(each, &copier->links)
    {
        if (string_is(name, LIST_ENTRY(each, struct copy_link, link)->name)) {
            link = LIST_ENTRY(each, struct copy_link, link);
        }
    }
    if (link == NULL) {
        link = memory_alloc_zero(1, sizeof(*link));
        link->copier = copier;
        link->response_limit = COPY_RESPONSE_BYTES;
        (void)snprintf(link->name, sizeof(link->name), "%.*s", STRING_ARGS(name));
        list_init(&link->copies);
        list_init(&link->fetchers);
        lookups_init(link);
        list_append(&copier->links, &link->link);
        (void)link_read(link);
    }
    if (link->source == NULL) {
        link->source = mirror_source_acquire(&copier->sources, name);
    }
    return link;
}

/* Releases the sources that no partition needs, and frees the links that the metadata has lost. Returns whether a
 * source is still in use. */
static bool links_sweep(struct mirror_copier *copier)
{
    bool used = false;

    for (struct list *each = copier->links.next; each != &copier->links;) {
        struct copy_link *link = LIST_ENTRY(each, struct copy_link, link);

        each = each->next;
        if (link->source != NULL && list_empty(&link->copies) && list_empty(&link->fetchers)) {
            lookups_cancel(link);
            mirror_source_release(link->source);
            link->source = NULL;
        }
        used |= link->source != NULL;
        if (!link_read(link) && link->source == NULL) {
            list_remove(&link->link);
            memory_free(link);
        }
    }
    return used;
}

/* --- scheduling --- */

void copier_wake(struct copy *copy)
{
    struct mirror_copier *copier = copy->copier;

    if (list_empty(&copy->due_link)) {
        list_append(&copier->due, &copy->due_link);
        env_step_later(copier->env, &copier->step);
    }
}

static void copier_review(struct env_step *step)
{
    struct mirror_copier *copier = CONTAINER_OF(step, struct mirror_copier, step);

    while (!list_empty(&copier->due)) {
        copy_review(LIST_ENTRY(list_take_first(&copier->due), struct copy, due_link));
        if (env_step_spend(copier->env, step, 1)) {
            return;
        }
    }
}

static void copier_wake_all(struct mirror_copier *copier)
{
    LIST_EACH(each, &copier->copies)
    {
        copier_wake(LIST_ENTRY(each, struct copy, all_link));
    }
}

static void copier_tick(void *context)
{
    struct mirror_copier *copier = context;

    copier_wake_all(copier);
    if (links_sweep(copier) || !list_empty(&copier->copies)) {
        env_timer_start(copier->env, &copier->tick, TICK_NS);
    }
}

static void copier_source_changed(void *context, struct mirror_source *source)
{
    struct mirror_copier *copier = context;

    LIST_EACH(each, &copier->copies)
    {
        struct copy *copy = LIST_ENTRY(each, struct copy, all_link);

        if (copy->link != NULL && copy->link->source == source) {
            fetcher_remove(copy);
            copy->leader = NULL; /* the file may lead to another cluster now */
            copier_wake(copy);
        }
    }
}

/* --- the component --- */

void mirror_copier_create(struct shard *shard, const uint8_t *secret, struct quota_ledger *ledger)
{
    const struct config *config = shard->service->config;
    const int64_t batch_bytes_max = config_int64(config, "socket.request.max.bytes");
    struct mirror_copier *copier = memory_alloc_zero(1, sizeof(*copier));
    const struct mirror_sources_options sources = {
        .env = shard->env,
        .directory = config_string(config, "mirror.links.dir"),
        .environment = config_environment(config),
        .secret = secret,
        .response_size_max = (uint32_t)batch_bytes_max + RESPONSE_OVERHEAD_BYTES,
        .changed = copier_source_changed,
        .context = copier};

    copier->shard = shard;
    copier->env = shard->env;
    copier->ledger = ledger;
    copier->image = image_ref(shard->image);
    copier->batch_bytes_max = (size_t)batch_bytes_max;
    mirror_sources_init(&copier->sources, &sources);
    list_init(&copier->links);
    list_init(&copier->copies);
    list_init(&copier->due);
    list_init(&copier->step.link);
    copier->step.run = copier_review;
    env_timer_init(&copier->tick, copier_tick, copier);
    copy_changes_init(copier);
    shard->copier = copier;
}

void mirror_copier_stop(struct shard *shard)
{
    struct mirror_copier *copier = shard->copier;

    copier->stopping = true;
    while (!list_empty(&copier->copies)) {
        copy_destroy(LIST_ENTRY(copier->copies.next, struct copy, all_link));
    }
    LIST_EACH(each, &copier->links)
    {
        lookups_cancel(LIST_ENTRY(each, struct copy_link, link));
    }
    env_timer_stop(copier->env, &copier->tick);
    env_step_cancel(&copier->step);
    copy_changes_stop(copier);
    mirror_sources_stop(&copier->sources);
}

bool mirror_copier_idle(const struct shard *shard)
{
    const struct mirror_copier *copier = shard->copier;

    return copier->jobs == 0 && mirror_sources_idle(&copier->sources) &&
           !kafka_client_is_closing(&copier->changes.cluster);
}

void mirror_copier_destroy(struct shard *shard)
{
    struct mirror_copier *copier = shard->copier;

    while (!list_empty(&copier->links)) {
        memory_free(LIST_ENTRY(list_take_first(&copier->links), struct copy_link, link));
    }
    mirror_sources_deinit(&copier->sources);
    copy_changes_deinit(copier);
    image_unref(copier->image);
    memory_free(copier);
}

void mirror_copier_on_image(struct shard *shard)
{
    struct mirror_copier *copier = shard->copier;

    if (!copier->stopping) {
        image_unref(copier->image);
        copier->image = image_ref(shard->image);
        (void)links_sweep(copier);
        copier_wake_all(copier);
    }
}

void mirror_copier_on_partition(struct shard *shard, struct partition *partition)
{
    struct mirror_copier *copier = shard->copier;
    const bool wanted = partition->role.leader && partition->role.mirror.active && !copier->stopping;
    struct copy *copy = list_empty(&copier->copies) ? NULL : copy_find(partition);

    if (copy != NULL && !wanted) {
        copy_destroy(copy);
    } else if (copy != NULL) {
        copier_wake(copy);
    } else if (wanted) {
        copy_create(copier, partition);
        if (!env_timer_active(&copier->tick)) {
            env_timer_start(copier->env, &copier->tick, TICK_NS);
        }
    }
}

/* --- status --- */

static const char *copy_waiting(const struct copy *copy, struct copy_time time)
{
    if (copy->rules.config.partition.stop != MIRROR_STOP_NONE || copy->rules.config.state == MIRROR_PAUSED) {
        return "";
    }
    if (copy->rules.stop.reason != MIRROR_STOP_NONE) {
        return mirror_stop_text((int8_t)copy->rules.stop.reason);
    }
    if (copy->held != NULL) {
        return copy->held;
    }
    return copy->failing_ns > 0 && time.now_ns - copy->failing_ns >= FAILURE_REPORT_NS ? copy->failure : "";
}

/* After these stops the source's end says nothing about what the copy lacks. */
static bool source_is_another_log(int8_t stop)
{
    return stop == MIRROR_STOP_DIVERGED || stop == MIRROR_STOP_RECREATED || stop == MIRROR_STOP_DELETED ||
           stop == MIRROR_STOP_OTHER_CLUSTER;
}

static void copy_describe(const struct copy *copy, struct mirror_partition_status *row)
{
    const struct copy_time time = copier_time(copy->copier);
    const struct copy_rules *rules = &copy->rules;
    const struct partition *partition = copy->partition;
    struct copy_log log;

    row->waiting = string_of(copy_waiting(copy, time));
    row->throttled = copy->fetcher != NULL && fetcher_is_throttled(copy->fetcher);
    row->source_end = rules->source.end.known ? rules->source.end.offset : -1;
    row->source_age_ms = rules->source.end.known ? (int64_t)((time.now_ns - rules->source.contact_ns) / NS_PER_MS) : -1;
    row->records_per_second = byte_rate_per_second(copy->records, time.now_ns);
    row->bytes_per_second = byte_rate_per_second(partition->produced, time.now_ns);
    if (!copy_read_log(copy, &log)) {
        return;
    }
    row->lag_ms = copy_rules_lag_ms(rules, &log, time);
    row->open_transactions = (int32_t)partition_log_copied_transactions(partition->log, INT64_MAX, NULL, 0);
    if (source_is_another_log(rules->config.partition.stop)) {
        row->source_end = -1;
        row->source_age_ms = -1;
        row->lag_ms = -1;
    }
    /* The source may be the only place that still has those records. */
    if (partition_log_damage(partition->log, NULL)) {
        row->waiting = STRING("mirrored records are damaged; if millrace status shows no intact replica, delete the "
                              "mirror and add it again while the source has them");
        return;
    }
    row->drained_generation = copy_rules_drained(rules, &log, time) ? rules->config.generation : -1;
}

static void partition_describe(const struct partition *partition, struct buffer *rows)
{
    const struct copy *copy = copy_find(partition);
    struct mirror_partition_status row;

    mirror_partition_status_init(&row);
    row.topic_id = partition->topic->id;
    row.index = partition->index;
    row.leader_epoch = partition->role.leader_epoch;
    if (partition->state == PARTITION_ONLINE) {
        row.start_offset = partition_start_offset(partition);
        /* The records that a reversal is about to discard would hide the lag. */
        row.end_offset =
            partition_end_is_known(partition) && !partition_has_doomed_tail(partition) ? partition->high_watermark : -1;
    }
    if (partition->state == PARTITION_ONLINE && partition->role.mirror.first_own_epoch > 0) {
        const int64_t local_end = partition_copied_end(partition);
        struct epoch_end copied;

        /* The first own record may have left the disk. It is unknown until the manifest is loaded. */
        if (partition_epoch_end(partition, partition->role.mirror.first_own_epoch - 1, NULL, &copied) == STATUS_OK) {
            row.own_offset = copied.offset >= 0 ? copied.offset : local_end;
        }
        row.open_transactions = (int32_t)partition_log_copied_transactions(partition->log, local_end, NULL, 0);
    }
    if (copy != NULL) {
        copy_describe(copy, &row);
    }
    buffer_append(rows, &row, sizeof(row));
}

void mirror_copier_status(struct shard *shard, struct string link, struct string topic, struct buffer *rows)
{
    const size_t count = topic.size > 0 ? 1 : mirror_topic_count(shard->image);

    for (size_t i = 0; i < count && !shard->replicas.stopping; i++) {
        struct mirror_topic stored;

        if (!mirror_topic_find(shard->image, topic.size > 0 ? topic : mirror_topic_name_at(shard->image, i), &stored) ||
            (link.size > 0 && !string_equal(link, stored.link))) {
            continue;
        }
        for (int32_t index = 0; index < stored.partition_count; index++) {
            const struct partition *partition = replica_set_find(&shard->replicas, stored.id, index);

            if (partition != NULL && partition->role.leader) {
                partition_describe(partition, rows);
            }
        }
    }
}

static void copy_find_problems(const struct copy *copy, struct problems *problems)
{
    const int8_t stop = copy->rules.config.partition.stop;
    const struct copy_time time = copier_time(copy->copier);
    const uint64_t since_ns = copy->held != NULL ? copy->held_ns : copy->failing_ns;

    if (stop != MIRROR_STOP_NONE && stop != MIRROR_STOP_DELETED && !problems_have(problems, PROBLEM_MIRROR_STOPPED)) {
        problems_add(problems, PROBLEM_MIRROR_STOPPED,
                     "a mirror has stopped, because %s: see millrace mirror status %s", mirror_stop_text(stop),
                     copy->link->name);
    }
    if (time.now_ns - since_ns >= STALL_UNHEALTHY_NS && copy_waiting(copy, time)[0] != '\0' &&
        !problems_have(problems, PROBLEM_MIRROR_STALLED)) {
        problems_add(problems, PROBLEM_MIRROR_STALLED,
                     "mirrors cannot follow their source: see millrace mirror status %s", copy->link->name);
    }
}

void mirror_copier_find_problems(const struct shard *shard, struct problems *problems)
{
    LIST_EACH(entry, &shard->copier->links)
    {
        LIST_EACH(each, &LIST_ENTRY(entry, struct copy_link, link)->copies)
        {
            copy_find_problems(LIST_ENTRY(each, struct copy, link_link), problems);
        }
    }
}

void mirror_copier_counters(const struct shard *shard,
                            void (*each)(void *context, struct string link,
                                         const struct mirror_copy_counters *counters),
                            void *context)
{
    LIST_EACH(entry, &shard->copier->links)
    {
        const struct copy_link *link = LIST_ENTRY(entry, struct copy_link, link);

        each(context, string_of(link->name), &link->counters);
    }
}
