/* A share-partition's window under seeded sequences of events, with failovers that lose unwritten changes, against a
 * model that knows each record. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/env/env.h"
#include "common/wire/error.h"
#include "storage-node/server/share/window/window_store.h"

#include <inttypes.h>
#include <stdlib.h>

#define SEEDS 400
#define STEPS 1500
#define RECORDS 150
#define OWNERS 3
#define LOCK_MS 300

#define CHECK(model, condition)                                                                                        \
    do {                                                                                                               \
        if (!(condition)) {                                                                                            \
            fail_msg("seed %" PRIu64 ": %s", (model)->seed, #condition);                                               \
        }                                                                                                              \
    } while (0)

struct model_record {
    bool exists;
    uint64_t key;
    int64_t due_ms;
    uint64_t owner; /* 0: none */
    uint64_t locked_until_ns;
    bool finished;
    bool finish_stored;
};

struct model {
    uint64_t seed;
    struct prng prng;
    struct share_config config;
    struct share_tally tally;
    struct share_window window;
    struct share_state stored;
    struct share_time time;
    bool scheduled;
    bool calm; /* every delivery is accepted, and no leader fails */
    int64_t log_end;
    int64_t searched_end; /* the limits of the search in flight */
    int64_t searched_ms;
    struct model_record records[RECORDS];
};

static int64_t below(struct model *m, int64_t bound)
{
    return (int64_t)prng_below(&m->prng, (uint64_t)bound);
}

static bool inspects(const struct model *m)
{
    return m->scheduled || m->config.key_ordering;
}

static void produce(struct model *m)
{
    for (int64_t count = below(m, 4); count > 0 && m->log_end < RECORDS; count--) {
        m->records[m->log_end++] = (struct model_record){
            .exists = !inspects(m) || below(m, 10) > 0,
            .key = m->config.key_ordering ? (uint64_t)below(m, 5) : 0,
            .due_ms = m->scheduled && below(m, 2) > 0 ? m->time.wall_ms / 100 * 100 + below(m, 8) * 100 : 0};
    }
}

static void read_ahead(struct model *m)
{
    struct share_records found[RECORDS];
    struct share_range unread;
    size_t count = 0;

    if (m->window.end < m->log_end) {
        window_admit(&m->window, m->window.end + below(m, m->log_end - m->window.end),
                     inspects(m) ? SHARE_UNREAD : SHARE_READY);
    }
    if (window_collect(&m->window, SHARE_UNREAD, &unread, 1) == 0) {
        return;
    }
    unread.last = unread.first + below(m, m->window.end - unread.first);
    for (int64_t i = unread.first; i <= unread.last; i++) {
        const struct model_record *record = &m->records[i];

        if (record->exists && count > 0 && found[count - 1].last == i - 1 && found[count - 1].key + record->key == 0 &&
            found[count - 1].times.due_ms == record->due_ms) {
            found[count - 1].last = i;
        } else if (record->exists) {
            found[count++] = (struct share_records){i, i, record->key, {record->due_ms, DELIVERY_NEVER}};
        }
    }
    window_inspect(&m->window, unread.first, unread.last, found, count, &m->time);
}

static int key_compare(const void *a, const void *b)
{
    return due_key_before(*(const struct due_key *)a, *(const struct due_key *)b) ? -1 : 1;
}

/* Begins a search, or ends the one in flight, so that other events happen in between. */
static void search(struct model *m)
{
    const struct share_schedule *schedule = &m->window.schedule;
    const size_t count_max = 1 + (size_t)below(m, 5);
    struct due_key keys[RECORDS];
    size_t all = 0;
    size_t count = 0;

    if (!schedule->searching) {
        if (schedule->floor >= 0 && schedule->next_due_ms <= m->time.wall_ms) {
            m->searched_end = m->window.end;
            m->searched_ms = m->time.wall_ms;
            window_begin_search(&m->window);
        }
        return;
    }
    for (int64_t i = schedule->floor; i < m->searched_end; i++) {
        keys[all] = (struct due_key){m->records[i].due_ms, i};
        all += keys[all].due_ms != 0 && due_key_before(schedule->cursor, keys[all]);
    }
    qsort(keys, all, sizeof(keys[0]), key_compare);
    while (count < all && count < count_max && keys[count].due_ms <= m->searched_ms) {
        count++;
    }
    window_revive(&m->window, keys, count,
                  count == count_max ? keys[count - 1] : (struct due_key){m->searched_ms, INT64_MAX},
                  count < all ? keys[count].due_ms : INT64_MAX, (int64_t)(all - count));
}

static bool is_locked(const struct model *m, const struct model_record *record)
{
    return record->owner != 0 && record->locked_until_ns > m->time.now_ns;
}

static void check_delivery(const struct model *m, int64_t offset)
{
    const struct model_record *record = &m->records[offset];

    CHECK(m, record->exists && !record->finished);
    CHECK(m, !is_locked(m, record));
    CHECK(m, record->due_ms <= m->time.wall_ms);
    for (int64_t i = 0; i < m->log_end && record->key != 0; i++) {
        const struct model_record *other = &m->records[i];

        if (other->exists && other->key == record->key) {
            CHECK(m, !is_locked(m, other));
            CHECK(m, i >= offset || other->finished || other->due_ms != 0 || record->due_ms != 0);
        }
    }
}

static void acquire(struct model *m)
{
    const uint64_t owner = 1 + (uint64_t)below(m, OWNERS);
    struct share_range next;

    if (!window_next(&m->window, SHARE_SUSPECT, &m->time, &next) &&
        !window_next(&m->window, SHARE_READY, &m->time, &next)) {
        return;
    }
    CHECK(m, next.deliveries <= m->config.delivery_count_limit);
    next.last = next.first + below(m, next.last - next.first + 1);
    window_acquire(&m->window, &next, owner, false, &m->time);
    if (!m->calm && below(m, 10) == 0) {
        window_return(&m->window, &next, owner, &m->time);
        return;
    }
    for (int64_t i = next.first; i <= next.last; i++) {
        check_delivery(m, i);
        m->records[i].owner = owner;
        m->records[i].locked_until_ns = m->time.now_ns + LOCK_MS * NS_PER_MS;
    }
}

static void acknowledge(struct model *m)
{
    int8_t types[4];
    struct share_acknowledgement_batch batch = {.first_offset = below(m, RECORDS), .acknowledge_types = types};
    bool held = true;

    while (batch.first_offset < RECORDS - 1 && m->records[batch.first_offset].owner == 0) {
        batch.first_offset++;
    }
    const uint64_t owner = m->records[batch.first_offset].owner;

    for (int64_t i = batch.first_offset, end = i + 1 + below(m, 4); i < end && i < RECORDS; i++) {
        types[batch.acknowledge_types_count++] = (int8_t)(m->calm ? SHARE_ACK_ACCEPT : 1 + below(m, 4));
        held = held && is_locked(m, &m->records[i]) && m->records[i].owner == owner;
        batch.last_offset = i;
    }
    CHECK(m, window_acknowledge(&m->window, &batch, 1, owner, true, &m->time) ==
                 (held ? ERROR_NONE : ERROR_INVALID_RECORD_STATE));
    for (int32_t i = 0; held && i < batch.acknowledge_types_count; i++) {
        struct model_record *record = &m->records[batch.first_offset + i];

        record->finished = types[i] == SHARE_ACK_ACCEPT;
        record->owner = types[i] == SHARE_ACK_RENEW ? owner : 0;
        record->locked_until_ns = m->time.now_ns + LOCK_MS * NS_PER_MS;
    }
}

static void close_session(struct model *m)
{
    const uint64_t owner = 1 + (uint64_t)below(m, OWNERS);

    window_release_all(&m->window, owner, &m->time);
    for (size_t i = 0; i < RECORDS; i++) {
        m->records[i].owner = m->records[i].owner == owner ? 0 : m->records[i].owner;
    }
}

static void bury(struct model *m)
{
    struct share_range dying;

    if (window_collect(&m->window, SHARE_DYING, &dying, 1) > 0) {
        window_bury(&m->window, dying.first, dying.last, true, &m->time);
        for (int64_t i = dying.first; i <= dying.last; i++) {
            CHECK(m, !m->records[i].finished && dying.deliveries > 0);
            m->records[i].finished = true;
        }
    }
}

static void store(struct model *m)
{
    struct share_state change = SHARE_STATE_NONE;

    window_take_changes(&m->window, &change);
    CHECK(m, share_batches_valid(change.batches, change.batch_count));
    share_state_apply(&m->stored, &change);
    memory_free(change.batches);
    CHECK(m, (size_t)m->stored.batch_count <= 2 * m->window.run_count + 1);
    for (size_t i = 0; i < RECORDS; i++) {
        m->records[i].finish_stored = m->records[i].finished;
    }
}

static void fail_over(struct model *m)
{
    window_deinit(&m->window);
    window_init(&m->window, &m->config, &m->tally, SIZE_MAX);
    window_restore(&m->window, &m->stored, m->log_end, inspects(m), &m->time);
    for (size_t i = 0; i < RECORDS; i++) {
        m->records[i].finished = m->records[i].finish_stored;
        m->records[i].owner = 0;
    }
}

static void step(struct model *m)
{
    static void (*const EVENTS[])(struct model *m) = {produce, read_ahead, read_ahead,  search,      search, acquire,
                                                      acquire, acquire,    acknowledge, acknowledge, bury,   store};
    const int64_t ms = below(m, 8);

    m->time =
        (struct share_time){m->time.now_ns + (uint64_t)ms * NS_PER_MS, m->time.wall_ms + ms, prng_next(&m->prng), 0};
    window_tick(&m->window, &m->time);
    window_schedule(&m->window, m->scheduled, &m->time);
    if (!m->calm && below(m, 50) == 0) {
        (below(m, 2) == 0 ? fail_over : close_session)(m);
    }
    EVENTS[below(m, ARRAY_COUNT(EVENTS))](m);
}

static bool all_finished(const struct model *m)
{
    for (int64_t i = 0; i < m->log_end; i++) {
        if (m->records[i].exists && !m->records[i].finished) {
            return false;
        }
    }
    return m->window.run_count == 0 && m->window.end == RECORDS;
}

static void every_record_is_finished_once_in_order_and_on_time(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct model m = {.seed = seed,
                          .config = {.delivery_count_limit = 4,
                                     .record_lock_duration_ms = LOCK_MS,
                                     .retry_backoff_ms = seed & 4 ? 50 : 0,
                                     .retry_backoff_max_ms = 150,
                                     .renew_enable = true,
                                     .key_ordering = seed & 1,
                                     .dead_letter_topic = STRING("dlq.jobs")},
                          .stored = SHARE_STATE_NONE,
                          .time.wall_ms = 1000000,
                          .scheduled = seed & 2};

        prng_init(&m.prng, seed);
        window_init(&m.window, &m.config, &m.tally, SIZE_MAX);
        window_start_at(&m.window, 0);
        window_schedule(&m.window, m.scheduled, &m.time);
        store(&m);
        for (int i = 0; i < STEPS || !all_finished(&m); i++) {
            CHECK(&m, i < 100 * STEPS);
            m.calm = i >= STEPS;
            step(&m);
        }
        store(&m);
        assert_int_equal(m.stored.start_offset, RECORDS);
        window_deinit(&m.window);
        assert_int_equal(m.tally.runs, 0);
        memory_free(m.stored.batches);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_record_is_finished_once_in_order_and_on_time)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
