/* See share_partition.h. */
#include "storage-node/server/share/share_partition.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/share/dead_letters.h"
#include "storage-node/server/share/handout.h"
#include "storage-node/server/share/read_ahead.h"
#include "storage-node/server/share/seek_preview.h"
#include "storage-node/server/share/window/window_store.h"

/* The runs of all share-partitions of a node: about 70 MB. */
#define NODE_RUNS_MAX THRESHOLD("share.node_runs", 500000, 0, 100)
/* A share-partition that no request has used for so long is closed. */
#define IDLE_NS ((uint64_t)THRESHOLD("share.idle_ms", 60000, 100, 3000) * NS_PER_MS)
/* The same if its last fetch ended before it was ready. A client with a short max_wait_ms that polls less often than
 * IDLE_NS would otherwise start a new load each time, and never get a record. After this time, by default, a silent
 * connection is closed too. */
#define RETURN_NS (600 * NS_PER_SECOND)
/* The longest sleep, after which a share-partition forgets members and finds that it is idle. */
#define SLEEP_MAX_NS (5 * NS_PER_SECOND)
/* Only a write finds out that the group's offsets were reset or deleted, so one in use writes at least so often. */
#define VERIFY_NS (30 * NS_PER_SECOND)
/* How often a share-partition checks whether its log is back from a worker. */
#define LOG_AWAY_NS (20 * NS_PER_MS)

struct share_member {
    struct list link;
    uint64_t session;
    uint64_t seen_ns;
    struct share_pace pace;
};

static uint64_t key_hash(const struct share_key *key)
{
    return hash_keyed(key->group_id.data, key->group_id.size) + topic_partition_hash(key->topic_id, key->partition);
}

static bool has_key(const void *value, const void *key)
{
    const struct share_key *a = &((const struct share_partition *)value)->key;
    const struct share_key *b = key;

    return a->partition == b->partition && uuid_equal(a->topic_id, b->topic_id) &&
           string_equal(a->group_id, b->group_id);
}

struct share_partition *share_partition_find(const struct share_service *service, const struct share_key *key)
{
    return map_find(&service->partitions, key_hash(key), has_key, key);
}

static struct string string_copy(struct string text)
{
    return (struct string){memory_copy_text(text.data, text.size), text.size};
}

static void string_free(struct string text)
{
    memory_free((void *)(uintptr_t)text.data);
}

void share_partition_wake(struct share_partition *share)
{
    env_at_turn_end(share->shard->env, &share->hook);
}

int64_t share_partition_readable_end(const struct share_partition *share)
{
    return share->committed_only ? partition_stable_end(share->partition) : share->partition->high_watermark;
}

bool share_partition_inspects(const struct share_partition *share)
{
    return share->ordered || share->committed_only || share->window.schedule.floor >= 0 ||
           share->partition->topic->config.cleanup_compact;
}

/* The window's records were inspected under other configs, so none of them may be handed out. */
static bool share_is_outdated(const struct share_partition *share)
{
    return share->ordered != share->config.key_ordering || share->committed_only != share->config.read_committed;
}

/* --- members --- */

static bool member_is(const void *value, const void *key)
{
    return ((const struct share_member *)value)->session == *(const uint64_t *)key;
}

static void member_free(struct share_partition *share, struct share_member *member)
{
    map_remove(&share->members, hash_u64(member->session), member);
    list_remove(&member->link);
    memory_free(member);
}

static struct share_member *member_find(const struct share_partition *share, uint64_t session)
{
    return map_find(&share->members, hash_u64(session), member_is, &session);
}

static struct share_member *member_touch(struct share_partition *share, uint64_t session)
{
    struct share_member *member = member_find(share, session);

    if (member == NULL) {
        member = memory_alloc_zero(1, sizeof(*member));
        member->session = session;
        list_init(&member->link);
        map_insert(&share->members, hash_u64(session), member);
        /* Offsets are reset while a group is empty. If there is nothing to deliver, no other write would notice. */
        share->write_wanted |= share->loaded;
    }
    member->seen_ns = share->time.now_ns;
    list_remove(&member->link);
    list_append(&share->members_by_age, &member->link);
    return member;
}

/* Tells the pace of the item's member about its well-formed acknowledgements. */
static void member_note_done(struct share_partition *share, const struct share_item *item)
{
    struct share_member *member = member_find(share, item->demand->session);

    for (int32_t i = 0; i < item->batch_count && member != NULL; i++) {
        pace_note_done(&member->pace, item->batches[i].last_offset - item->batches[i].first_offset + 1,
                       share->time.now_ns);
    }
}

/* A member that works on its records returns within the lock duration. */
static void members_expire(struct share_partition *share, bool all)
{
    const uint64_t age_ns = (uint64_t)share->config.record_lock_duration_ms * NS_PER_MS;

    for (struct list *link = share->members_by_age.next; link != &share->members_by_age;) {
        struct share_member *oldest = LIST_ENTRY(link, struct share_member, link);

        if (!all && oldest->seen_ns + age_ns >= share->time.now_ns) {
            return;
        }
        link = link->next;
        member_free(share, oldest);
    }
}

/* --- closing --- */

/* `acknowledge_error` applies if the item's acknowledgements are not committed. */
static void item_detach(struct share_item *item, int16_t acknowledge_error)
{
    if (!list_empty(&item->commit_link)) {
        item->delivers = false;
        if (item->acknowledge_ticket > item->partition->writes_committed) {
            item->acknowledge_error = acknowledge_error;
        }
    }
    list_remove(&item->waiting_link);
    list_remove(&item->commit_link);
}

static void item_fail(struct share_item *item, int16_t error)
{
    item->error = item->fetches || item->demand->describes ? error : ERROR_NONE;
    if (item->demand->describes && error == ERROR_NONE) {
        item->error = ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    item_detach(item, ERROR_NOT_LEADER_OR_FOLLOWER);
    item->demand->changed(item);
}

void share_partition_close(struct share_partition *share, int16_t error)
{
    if (share->partition == NULL) {
        return;
    }
    share->partition = NULL;
    list_remove(&share->reader.link);
    list_remove(&share->download.link);
    map_remove(&share->service->partitions, key_hash(&share->key), share);
    share_state_cancel(&share->call);
    due_query_cancel(&share->query);
    due_query_cancel(&share->preview_query);
    while (!list_empty(&share->waiting)) {
        item_fail(LIST_ENTRY(share->waiting.next, struct share_item, waiting_link), error);
    }
    while (!list_empty(&share->committing)) {
        item_fail(LIST_ENTRY(share->committing.next, struct share_item, commit_link), error);
    }
    share_partition_wake(share);
}

static void share_free(struct share_partition *share)
{
    share->service->tally.partitions--;
    share->service->tally.full_windows -= share->full;
    env_timer_stop(share->shard->env, &share->timer);
    list_remove(&share->link);
    dead_letters_discard(share);
    members_expire(share, true);
    map_deinit(&share->members);
    cold_reads_clear(&share->cold);
    window_deinit(&share->window);
    memory_free(share->call.state.batches);
    string_free(share->config.dead_letter_topic);
    string_free(share->key.group_id);
    memory_free(share);
}

/* Records whose lock ends while they wait for a commit were never sent, so they must not lose an attempt. */
static void share_return_unsent(struct share_partition *share)
{
    LIST_EACH(link, &share->committing)
    {
        struct share_item *item = LIST_ENTRY(link, struct share_item, commit_link);

        if (item->delivers && item->handout->locked_until_ns <= share->time.now_ns) {
            handout_return(share, item);
        }
    }
}

/* Begins an event: reads the clocks and the configs, and ends what has expired. False if `share` is closed. */
static bool share_enter(struct share_partition *share)
{
    struct shard *shard = share->shard;
    const struct partition *partition = share->partition;

    share_partition_wake(share);
    if (partition == NULL) {
        return false;
    }
    /* State that is stored before a reversal's cut would count the records that replace the tail as delivered. */
    if (!partition->role.leader || partition->role.leader_epoch != share->leader_epoch ||
        partition->state == PARTITION_OFFLINE || partition_has_doomed_tail(partition) ||
        partition_awaits_tail(partition)) {
        share_partition_close(share, ERROR_NOT_LEADER_OR_FOLLOWER);
        return false;
    }
    share->time = (struct share_time){.now_ns = env_now_ns(shard->env),
                                      .wall_ms = env_wall_ms(shard->env),
                                      .random = env_random(shard->env),
                                      .lead_ms = env_wall_ms(shard->env) - env_earliest_ms(shard->env)};
    if (!list_empty(&share->waiting)) {
        share->used_ns = share->time.now_ns; /* a request uses it for as long as it waits */
    }
    share->window.compacted |= partition->topic->config.cleanup_compact;
    if (share->config_offset != image_offset(shard->image)) {
        share->config_offset = image_offset(shard->image);
        string_free(share->config.dead_letter_topic);
        share_config_effective(shard->image, shard->service->config, share->key.group_id, &share->config);
        share->config.dead_letter_topic = string_copy(share->config.dead_letter_topic);
    }
    if (window_deadline(&share->window) <= share->time.now_ns) {
        share_return_unsent(share);
        window_tick(&share->window, &share->time);
    }
    return true;
}

bool share_partition_job_done(struct share_partition *share)
{
    share->jobs--;
    return share_enter(share);
}

/* --- the stored state --- */

uint64_t share_partition_ticket(struct share_partition *share, uint64_t after)
{
    share->write_wanted |= share->window.changed || share->writes_begun <= after;
    return share->window.changed || share->writes_begun <= after ? share->writes_begun + 1 : share->writes_begun;
}

static void item_await_commit(struct share_partition *share, struct share_item *item)
{
    item->ticket = share_partition_ticket(share, item->arrival);
    list_remove(&item->commit_link);
    if (item->ticket > share->writes_committed || item->preparing) {
        list_append(&share->committing, &item->commit_link);
    }
}

/* Where the records end that a state of this writer can describe. Those of later leader epochs are new to it, also if
 * they have taken the offsets of records that an unclean election or a power failure has removed. -1: only the
 * partition's manifest can tell, and it is not here. */
static int64_t state_log_end(struct share_partition *share, int32_t writer_epoch)
{
    struct epoch_end end = {.epoch = -1, .offset = -1};

    if (writer_epoch >= 0 && partition_epoch_end(share->partition, writer_epoch, &share->download, &end) != STATUS_OK) {
        return -1;
    }
    return end.offset >= 0 ? end.offset : partition_log_end_offset(share->partition->log);
}

/* Such offsets are inspected before their dead letters are written, because they may have no records. */
static bool state_has_dying(const struct share_state *stored)
{
    for (int32_t i = 0; i < stored->batch_count; i++) {
        if (stored->batches[i].delivery_state == DELIVERY_ARCHIVING) {
            return true;
        }
    }
    return false;
}

static void state_loaded(struct share_partition *share, const struct share_state *stored)
{
    if (share->partition->state != PARTITION_ONLINE) {
        share_partition_close(share, ERROR_NONE);
        return;
    }
    const int64_t log_end = state_log_end(share, stored->progress.writer_epoch);

    if (log_end < 0) {
        share->awaited_epoch = stored->progress.writer_epoch;
        return;
    }
    share->loaded = true;
    share->ordered = share->config.key_ordering;
    share->committed_only = share->config.read_committed;
    share->call.operation = SHARE_STATE_WRITE;
    share->call.state.state_epoch = stored->state_epoch;
    window_restore(&share->window, stored, log_end,
                   share_partition_inspects(share) || share->partition->topic->config.delivery_headers_enable ||
                       state_has_dying(stored),
                   &share->time);
    share->furthest_start = int64_min(stored->progress.furthest_start, share->window.end);
}

/* Reads the stored state again once the manifest that it needs is here. */
static void state_reload(struct share_partition *share)
{
    if (share->awaited_epoch >= 0 && share->partition->state == PARTITION_ONLINE &&
        state_log_end(share, share->awaited_epoch) >= 0) {
        share->awaited_epoch = -1;
        share_state_send(share->shard->share_state, &share->call);
    }
}

static void state_committed(struct share_partition *share)
{
    share->writes_committed = share->writes_begun;
    memory_free(share->call.state.batches);
    share->call.state.batches = NULL;
    for (struct list *link = share->committing.next; link != &share->committing;) {
        struct share_item *item = LIST_ENTRY(link, struct share_item, commit_link);

        link = link->next;
        if (item->ticket <= share->writes_committed && !item->preparing) {
            list_remove(&item->commit_link);
            item->demand->changed(item);
        }
    }
}

static void state_answered(struct share_state_call *call, int16_t error, const struct share_state *result)
{
    struct share_partition *share = CONTAINER_OF(call, struct share_partition, call);

    if (!share_enter(share)) {
        return;
    }
    share->written_ns = share->time.now_ns;
    if (error == ERROR_NONE && share->loaded) {
        state_committed(share);
    } else if (error == ERROR_NONE) {
        state_loaded(share, result);
    } else if (error == ERROR_COORDINATOR_NOT_AVAILABLE && (share->loaded || !list_empty(&share->waiting))) {
        trace_warn("share_state_unavailable", T_STRING("group", share->key.group_id),
                   T_TEXT("topic", share->partition->topic->name), T_INT("partition", share->key.partition));
        share_state_send(share->shard->share_state, call);
    } else if (error == ERROR_FENCED_LEADER_EPOCH) {
        share_partition_close(share, ERROR_NOT_LEADER_OR_FOLLOWER);
    } else {
        /* After a write, the next fetch loads the state that has replaced ours. */
        share_partition_close(share, share->loaded ? ERROR_NONE : ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
}

static void state_write(struct share_partition *share)
{
    const bool in_use = share->members.count > 0 || share->window.records[SHARE_DYING] > 0;
    const bool wanted = share->window.changed || share->write_wanted ||
                        (in_use && share->time.now_ns >= share->written_ns + VERIFY_NS);

    if (wanted && share->window.end >= 0 && share->writes_begun == share->writes_committed) {
        share->write_wanted = false;
        share->writes_begun++;
        window_take_changes(&share->window, &share->call.state);
        share->call.state.progress.writer_epoch = share->leader_epoch;
        share->call.state.progress.furthest_start = share->furthest_start;
        share_state_send(share->shard->share_state, &share->call);
    }
}

/* --- the end of a turn --- */

static bool share_is_online(const struct share_partition *share)
{
    return share->loaded && share->partition->state == PARTITION_ONLINE;
}

static bool share_is_reading(const struct share_partition *share)
{
    return share->scanning || share->prefetching || share->window.schedule.searching;
}

static void item_describe(const struct share_partition *share, struct share_item *item)
{
    const struct share_window *window = &share->window;
    const int64_t untouched = window->end >= 0 ? share_partition_readable_end(share) - window->end : 0;
    struct share_counts *counts = item->counts;

    counts->start_offset = window_start(window);
    counts->waiting = window->records[SHARE_UNREAD] + window->records[SHARE_BLOCKED] + window->records[SHARE_READY] +
                      window->records[SHARE_SUSPECT] + (untouched > 0 ? untouched : 0);
    counts->in_flight = window->records[SHARE_ACQUIRED];
    counts->retrying = window->records[SHARE_DELAYED];
    counts->scheduled = window->schedule.pending;
    counts->dying = window->records[SHARE_DYING];
    counts->dead = window->dead_count;
    counts->blocking_offset = window_longest_line(window, &counts->blocked);
    counts->window_full = window_room(window) == 0;
}

/* Counts are reported once reading ahead has classified what it can, and a write has shown that they are current. */
static void share_serve_describers(struct share_partition *share)
{
    if (share_is_reading(share)) {
        return;
    }
    for (struct list *link = share->waiting.next; link != &share->waiting;) {
        struct share_item *item = LIST_ENTRY(link, struct share_item, waiting_link);

        link = link->next;
        if (item->demand->describes && seek_preview_is_ready(share, item)) {
            item_describe(share, item);
            list_remove(&item->waiting_link);
            if (share->window.end >= 0) {
                item_await_commit(share, item);
            }
            item->demand->changed(item);
        }
    }
}

/* Brings the window up to date with the log. Returns whether records may be handed out. */
static bool share_follow_log(struct share_partition *share)
{
    if (!share_is_online(share) || !read_ahead_find_start(share)) {
        return false;
    }
    const int64_t log_start = partition_start_offset(share->partition);

    if (window_start(&share->window) < log_start) {
        window_drop_below(&share->window, log_start, &share->time);
    }
    /* A scan in flight has not looked for due times if the schedule was off when it began. */
    if (!share->scanning) {
        window_schedule(&share->window, share->partition->topic->config.delivery_headers_enable, &share->time);
    }
    return !share_is_outdated(share);
}

static enum handout_result item_take(struct share_partition *share, struct share_item *item)
{
    return handout_take(share, item, &member_touch(share, item->demand->session)->pace);
}

/* Hands out records in the order in which the fetches arrived. */
static void share_serve(struct share_partition *share)
{
    if (!share_follow_log(share)) {
        return;
    }
    for (struct list *link = share->waiting.next; link != &share->waiting;) {
        struct share_item *item = LIST_ENTRY(link, struct share_item, waiting_link);
        const enum handout_result result = item->fetches ? item_take(share, item) : HANDOUT_NOT_WANTED;

        link = link->next;
        if (result == HANDOUT_NO_RECORDS) {
            break;
        }
        if (result == HANDOUT_TAKEN) {
            list_remove(&item->waiting_link);
            if (item->delivers) {
                item_await_commit(share, item);
            }
            item->demand->changed(item);
        }
    }
}

void share_item_prepared(struct share_item *item)
{
    struct share_partition *share = item->partition;
    /* An item that was abandoned or has failed has left the list, and does not deliver. */
    const bool attached = !list_empty(&item->commit_link) && share_enter(share);

    item->preparing = false;
    if (attached && item->delivers) {
        handout_conclude(share, item);
    }
    if (attached && item->handout == NULL && share_follow_log(share) && item_take(share, item) == HANDOUT_TAKEN) {
        item_await_commit(share, item);
    } else if (attached && item->ticket <= share->writes_committed) {
        list_remove(&item->commit_link);
    }
    item->demand->changed(item);
}

/* Whether closing would lose nothing, and is due. */
static bool share_should_close(const struct share_partition *share)
{
    const struct share_window *window = &share->window;
    const uint64_t idle_ns = share->fetched_early ? RETURN_NS : IDLE_NS;

    if (!share->loaded || share->writes_begun > share->writes_committed || window->records[SHARE_ACQUIRED] > 0 ||
        share->letters != NULL) {
        return false;
    }
    return share_is_outdated(share) ||
           (list_empty(&share->waiting) && window->records[SHARE_DYING] == 0 &&
            (window->run_count == 0 || share->time.now_ns >= window->late_until_ns) &&
            (share->time.now_ns >= share->used_ns + idle_ns || (window->end < 0 && share->members.count == 0)));
}

static void share_sleep(struct share_partition *share)
{
    const uint64_t now_ns = share->time.now_ns;
    const uint64_t deadlines[] = {window_deadline(&share->window), read_ahead_deadline(share), share->letter_pause_ns};
    uint64_t delay_ns = share->partition->state == PARTITION_ONLINE ? SLEEP_MAX_NS : LOG_AWAY_NS;

    for (size_t i = 0; i < ARRAY_COUNT(deadlines); i++) {
        if (deadlines[i] > now_ns && deadlines[i] - now_ns < delay_ns) {
            delay_ns = deadlines[i] - now_ns;
        }
    }
    env_timer_start(share->shard->env, &share->timer, delay_ns);
}

static void share_advance(void *context)
{
    struct share_partition *share = context;
    const bool open = share_enter(share);

    env_hook_cancel(&share->hook);
    if (!open) {
        if (share->jobs == 0) {
            share_free(share);
        }
        return;
    }
    members_expire(share, false);
    state_reload(share);
    share_serve(share);
    if (share_is_online(share)) {
        read_ahead(share);
        dead_letters_advance(share);
        share_serve_describers(share);
        state_write(share);
    }
    share->service->tally.full_windows -= share->full;
    share->full = window_room(&share->window) == 0;
    share->service->tally.full_windows += share->full;
    if (share_should_close(share)) {
        share_partition_close(share, ERROR_NONE);
    } else {
        share_sleep(share);
    }
}

static void share_timer_fired(void *context)
{
    share_partition_wake(context);
}

static void share_partition_changed(struct partition_wait *reader, enum status status)
{
    struct share_partition *share = CONTAINER_OF(reader, struct share_partition, reader);

    (void)status;
    if (share->partition->state == PARTITION_CLOSING) {
        share_partition_close(share, ERROR_NOT_LEADER_OR_FOLLOWER);
    } else if (!list_empty(&share->waiting) || !share->partition->role.leader) {
        share_partition_wake(share);
    }
}

static void share_downloaded(struct partition_wait *download, enum status status)
{
    (void)status;
    share_partition_wake(CONTAINER_OF(download, struct share_partition, download));
}

/* --- requests --- */

static struct share_partition *share_create(struct shard *shard, struct partition *partition, struct share_key key)
{
    struct share_service *service = shard->shares;
    struct share_partition *share = memory_alloc_zero(1, sizeof(*share));

    key.group_id = string_copy(key.group_id);
    share->service = service;
    share->shard = shard;
    share->key = key;
    share->partition = partition;
    share->leader_epoch = partition->role.leader_epoch;
    share->config_offset = INT64_MIN;
    share->reader = (struct partition_wait){.event = WAIT_CHANGES, .done = share_partition_changed};
    partition_wait(partition, &share->reader);
    share->awaited_epoch = -1;
    share->download.done = share_downloaded;
    list_init(&share->download.link);
    list_append(&service->all_partitions, &share->link);
    map_insert(&service->partitions, key_hash(&key), share);
    service->tally.partitions++;
    window_init(&share->window, &share->config, &service->tally, (size_t)NODE_RUNS_MAX / shard->count);
    env_hook_init(&share->hook, share_advance, share);
    env_timer_init(&share->timer, share_timer_fired, share);
    map_init(&share->members);
    list_init(&share->members_by_age);
    list_init(&share->waiting);
    list_init(&share->committing);
    share->call = (struct share_state_call){
        .operation = SHARE_STATE_READ, .key = key, .state = SHARE_STATE_NONE, .done = state_answered};
    share->call.state.leader_epoch = share->leader_epoch;
    share_state_send(shard->share_state, &share->call);
    (void)share_enter(share);
    return share;
}

/* The item's share-partition, entered; or NULL, with an error unless it is merely not loaded and not to be. */
static struct share_partition *item_enter(struct shard *shard, struct share_item *item, bool load, int16_t *error)
{
    const struct share_key key = {item->demand->group_id, item->id.topic_id, item->id.index};
    struct share_partition *share = share_partition_find(shard->shares, &key);
    struct partition *partition;

    *error = ERROR_NONE;
    if (share == NULL || !share_enter(share)) {
        *error = shard_complete_partition(shard, key.topic_id, key.partition, &partition);
        if (*error != ERROR_NONE || !load) {
            return NULL;
        }
        share = share_create(shard, partition, key);
    }
    /* The write of the item's own acknowledgements, while it is in flight, also vouches for its records. */
    if (list_empty(&item->commit_link)) {
        item->acknowledge_ticket = 0;
        item->arrival = share->writes_begun;
    }
    item->partition = share;
    item->lock_duration_ms = share->config.record_lock_duration_ms;
    share->used_ns = share->time.now_ns;
    return share;
}

void share_item_acknowledge(struct shard *shard, struct share_item *item)
{
    struct share_partition *share = item_enter(shard, item, false, &item->acknowledge_error);
    const struct share_demand *demand = item->demand;

    if (share == NULL) {
        item->acknowledge_error = item->acknowledge_error != 0 ? item->acknowledge_error : ERROR_INVALID_RECORD_STATE;
        return;
    }
    item->acknowledge_error = window_acknowledge(&share->window, item->batches, item->batch_count, demand->session,
                                                 demand->renews, &share->time);
    if (item->acknowledge_error == ERROR_NONE) {
        item_await_commit(share, item);
        item->acknowledge_ticket = item->ticket;
        member_touch(share, demand->session); /* a session that only renews still holds locks */
    }
    if (item->acknowledge_error != ERROR_INVALID_REQUEST && !demand->renews) {
        member_note_done(share, item);
    }
}

void share_item_wait(struct shard *shard, struct share_item *item)
{
    struct share_partition *share;

    if (item->error != ERROR_NONE || item->handout != NULL || !list_empty(&item->waiting_link)) {
        return;
    }
    share = item_enter(shard, item, true, &item->error);
    if (share == NULL) {
        item->demand->changed(item);
        return;
    }
    list_append(&share->waiting, &item->waiting_link);
    share->recount |= item->demand->describes;
    if (item->fetches) {
        share->owner = item->demand->owner;
        share->fetched_early = false;
        member_touch(share, item->demand->session);
        share_serve(share);
    }
}

void share_item_stop_waiting(struct shard *shard, struct share_item *item)
{
    item->impatient = true;
    if (list_empty(&item->waiting_link)) {
        share_item_wait(shard, item);
    } else if (share_enter(item->partition)) {
        share_serve(item->partition);
    }
    if (!list_empty(&item->waiting_link)) {
        struct share_partition *share = item->partition;

        share->fetched_early = !share->loaded || share_is_reading(share);
    }
    list_remove(&item->waiting_link);
}

void share_item_abandon(struct share_item *item)
{
    struct share_partition *share = item->partition;

    if ((list_empty(&item->waiting_link) && list_empty(&item->commit_link)) || !share_enter(share)) {
        return;
    }
    if (item->delivers) {
        handout_return(share, item);
    }
    if (item->demand->describes && list_empty(&item->commit_link) && share_is_online(share)) {
        item_describe(share, item);
    } else if (item->demand->describes) {
        item->error = ERROR_REQUEST_TIMED_OUT;
    }
    item_detach(item, ERROR_REQUEST_TIMED_OUT);
}

void share_partitions_end_session(struct share_service *service, uint64_t session)
{
    LIST_EACH(link, &service->all_partitions)
    {
        struct share_partition *share = LIST_ENTRY(link, struct share_partition, link);
        struct share_member *member = member_find(share, session);

        if (member == NULL || !share_enter(share)) {
            continue;
        }
        member_free(share, member);
        for (struct list *next = share->waiting.next; next != &share->waiting;) {
            struct share_item *item = LIST_ENTRY(next, struct share_item, waiting_link);

            next = next->next;
            if (item->demand->session == session) {
                list_remove(&item->waiting_link);
                item->fetches = false;
                item->demand->changed(item);
            }
        }
        /* A fetch that waits for its commit must not send records that another member may have by then. */
        LIST_EACH(next, &share->committing)
        {
            struct share_item *item = LIST_ENTRY(next, struct share_item, commit_link);

            if (item->delivers && item->demand->session == session) {
                handout_return(share, item);
            }
        }
        window_release_all(&share->window, session, &share->time);
    }
}
