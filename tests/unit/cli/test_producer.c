/* The producer's decisions: batches, order, retries, identities. A small leader in here keeps what a Kafka leader keeps
 * of an idempotent producer, and tells duplicates and gaps. */
#include "common/client/producer.h"
#include "common/batch/record.h"
#include "common/wire/error.h"
#include "tests/unit/cli/tests.h"

#define MS UINT64_C(1000000)
#define LEADER 1
#define PARTITIONS 3
#define FIRST_ID 77
#define IDENTITIES_MAX 400

struct fixture {
    struct producer producer;
    uint64_t now_ns;
};

static struct producer_options options(void)
{
    struct producer_options made = producer_options_default();

    made.batch_size = 200;
    made.linger_ns = 5 * MS;
    made.retry_backoff_ns = 100 * MS;
    made.delivery_ns = 1000 * MS;
    return made;
}

static void begin(struct fixture *fixture, const struct producer_options *with)
{
    if (fixture->producer.compression != NULL) {
        producer_deinit(&fixture->producer);
    }
    producer_init(&fixture->producer, with, 1);
    producer_set_partition_count(&fixture->producer, PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        producer_set_leader(&fixture->producer, i, LEADER);
    }
    if (with->idempotent) {
        assert_true(producer_wants_identity(&fixture->producer));
        producer_set_identity(&fixture->producer, FIRST_ID, 3);
    }
}

static int setup(void **state)
{
    static struct fixture fixture;
    const struct producer_options with = options();

    fixture = (struct fixture){.now_ns = 1000 * MS};
    begin(&fixture, &with);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    producer_deinit(&fixture->producer);
    return 0;
}

static void add(struct fixture *fixture, int32_t partition, const char *value)
{
    const struct record_draft draft = {.timestamp = 5, .value = bytes_of(value, strlen(value))};

    assert_int_equal(producer_add(&fixture->producer, partition, &draft, fixture->now_ns), STATUS_OK);
}

/* A record that fills a batch of its own. */
static void add_large(struct fixture *fixture, int32_t partition)
{
    char value[160];

    memset(value, 'x', sizeof(value) - 1);
    value[sizeof(value) - 1] = '\0';
    add(fixture, partition, value);
}

/* Asks for one batch of any partition. */
static struct producer_batch *next(struct fixture *fixture)
{
    bool taken[PARTITIONS] = {false};

    return producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken);
}

/* The same of one partition. */
static struct producer_batch *next_of(struct fixture *fixture, int32_t partition)
{
    bool taken[PARTITIONS] = {true, true, true};

    taken[partition] = false;
    return producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken);
}

static struct batch_header header_of(const struct producer_batch *batch)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_CLIENT);
    struct batch_header header;

    assert_int_equal(batch_validate(bytes_of(batch->bytes.data, batch->bytes.size), &limits, &header),
                     BATCH_ERROR_NONE);
    return header;
}

static void records_wait_for_company_until_linger_is_over(void **state)
{
    struct fixture *fixture = *state;

    add(fixture, 0, "a");
    assert_null(next(fixture));
    assert_true(producer_wakeup_ns(&fixture->producer, fixture->now_ns) == fixture->now_ns + 5 * MS);
    fixture->now_ns += 4 * MS;
    add(fixture, 0, "b");
    assert_null(next(fixture));
    fixture->now_ns += 1 * MS;
    struct producer_batch *batch = next(fixture);

    assert_non_null(batch);
    const struct batch_header header = header_of(batch);

    assert_int_equal(header.record_count, 2);
    assert_int_equal(header.base_sequence, 0);
    assert_int_equal(header.producer_id, FIRST_ID);
    assert_int_equal(header.producer_epoch, 3);
    producer_acknowledged(&fixture->producer, batch, 100);
    assert_int_equal(fixture->producer.delivered, 2);
    assert_int_equal(fixture->producer.pending, 0);
    assert_int_equal(fixture->producer.memory, 0);
    assert_int_equal(fixture->producer.partitions[0].first_offset, 100);
    assert_int_equal(fixture->producer.partitions[0].last_offset, 101);
}

static void a_full_batch_and_a_flush_do_not_wait(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    add(fixture, 0, "a");
    struct producer_batch *full = next(fixture);

    assert_non_null(full);
    assert_int_equal(full->record_count, 1);
    assert_null(next(fixture));
    producer_flush(&fixture->producer);
    struct producer_batch *rest = next(fixture);

    assert_non_null(rest);
    assert_int_equal(header_of(rest).base_sequence, 1);
}

static void one_request_takes_one_batch_of_each_partition(void **state)
{
    struct fixture *fixture = *state;
    bool taken[PARTITIONS] = {false};
    int count = 0;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_large(fixture, i);
        add_large(fixture, i);
    }
    while (producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken) != NULL) {
        count++;
    }
    assert_int_equal(count, PARTITIONS);
    assert_null(producer_next(&fixture->producer, LEADER + 1, fixture->now_ns, SIZE_MAX, (bool[PARTITIONS]){false}));
    /* What does not fit into the request waits for the next. */
    assert_null(producer_next(&fixture->producer, LEADER, fixture->now_ns, 10, (bool[PARTITIONS]){false}));
}

static void no_more_than_five_batches_of_a_partition_are_in_flight(void **state)
{
    struct fixture *fixture = *state;
    struct producer_batch *first = NULL;

    for (int i = 0; i < 7; i++) {
        add_large(fixture, 0);
    }
    for (int i = 0; i < 5; i++) {
        struct producer_batch *batch = next(fixture);

        assert_non_null(batch);
        assert_int_equal(batch->sequence, i);
        first = first != NULL ? first : batch;
    }
    assert_null(next(fixture));
    producer_acknowledged(&fixture->producer, first, 0);
    assert_int_equal(next(fixture)->sequence, 5);
}

static void a_first_batch_may_go_alone(void **state)
{
    struct fixture *fixture = *state;

    fixture->producer.options.first_batch_alone = true;
    for (int i = 0; i < 3; i++) {
        add_large(fixture, 0);
    }
    struct producer_batch *first = next(fixture);

    assert_null(next(fixture));
    producer_acknowledged(&fixture->producer, first, 0);
    assert_int_equal(next(fixture)->sequence, 1);
    assert_int_equal(next(fixture)->sequence, 2);
}

static void a_retry_has_the_same_bytes_and_goes_first_and_alone(void **state)
{
    struct fixture *fixture = *state;
    struct producer_batch *batches[3];
    uint8_t bytes[400];

    for (int i = 0; i < 4; i++) {
        add_large(fixture, 0);
    }
    for (int i = 0; i < 3; i++) {
        batches[i] = next(fixture);
    }
    const size_t size = batches[0]->bytes.size;

    memcpy(bytes, batches[0]->bytes.data, size);
    assert_true(producer_refused(&fixture->producer, batches[0], ERROR_NOT_LEADER_OR_FOLLOWER, true, fixture->now_ns));
    /* The later ones are told of a gap, which is our own retry's to fill. */
    assert_true(producer_refused(&fixture->producer, batches[1], ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, false,
                                 fixture->now_ns));
    assert_null(next(fixture));
    assert_true(producer_refused(&fixture->producer, batches[2], ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, false,
                                 fixture->now_ns));
    assert_null(next(fixture));
    assert_true(producer_wakeup_ns(&fixture->producer, fixture->now_ns) == fixture->now_ns + 100 * MS);
    fixture->now_ns += 100 * MS;
    assert_ptr_equal(next(fixture), batches[0]);
    assert_int_equal(batches[0]->bytes.size, size);
    assert_memory_equal(batches[0]->bytes.data, bytes, size);
    assert_null(next(fixture));
    producer_acknowledged(&fixture->producer, batches[0], 0);
    assert_ptr_equal(next(fixture), batches[1]);
    producer_acknowledged(&fixture->producer, batches[1], 1);
    assert_ptr_equal(next(fixture), batches[2]);
    producer_acknowledged(&fixture->producer, batches[2], 2);
    assert_int_equal(next(fixture)->sequence, 3);
    assert_int_equal(fixture->producer.failed, 0);
}

static void a_duplicate_counts_as_delivered(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    assert_false(
        producer_refused(&fixture->producer, next(fixture), ERROR_DUPLICATE_SEQUENCE_NUMBER, false, fixture->now_ns));
    assert_int_equal(fixture->producer.delivered, 1);
    assert_int_equal(fixture->producer.failed, 0);
}

static void a_final_failure_spends_the_identity(void **state)
{
    struct fixture *fixture = *state;
    struct producer_batch *batches[3];

    for (int i = 0; i < 3; i++) {
        add_large(fixture, 0);
    }
    batches[0] = next(fixture);
    batches[1] = next(fixture);
    assert_false(producer_refused(&fixture->producer, batches[0], ERROR_MESSAGE_TOO_LARGE, false, fixture->now_ns));
    assert_int_equal(fixture->producer.failed, 1);
    assert_false(producer_wants_identity(&fixture->producer));
    /* The gap is ours: the next one is not lost. */
    assert_true(producer_refused(&fixture->producer, batches[1], ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, false,
                                 fixture->now_ns));
    assert_true(producer_wants_identity(&fixture->producer));
    fixture->now_ns += 100 * MS;
    assert_null(next(fixture));
    producer_set_identity(&fixture->producer, 78, 0);
    assert_ptr_equal(next(fixture), batches[1]);
    const struct batch_header header = header_of(batches[1]);

    assert_int_equal(header.producer_id, 78);
    assert_int_equal(header.base_sequence, 0);
    producer_acknowledged(&fixture->producer, batches[1], 0);
    batches[2] = next(fixture);
    assert_int_equal(header_of(batches[2]).base_sequence, 1);
}

/* The one whose answer was lost may be stored, which only its old sequence tells. */
static void a_new_identity_leaves_alone_what_may_be_stored(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    add_large(fixture, 1);
    add_large(fixture, 0);
    struct producer_batch *lost = next_of(fixture, 0);
    struct producer_batch *refused = next_of(fixture, 1);

    assert_true(producer_refused(&fixture->producer, lost, ERROR_NETWORK_EXCEPTION, true, fixture->now_ns));
    assert_false(producer_refused(&fixture->producer, refused, ERROR_MESSAGE_TOO_LARGE, false, fixture->now_ns));
    assert_true(producer_wants_identity(&fixture->producer));
    producer_set_identity(&fixture->producer, 78, 0);
    fixture->now_ns += 100 * MS;
    assert_ptr_equal(next(fixture), lost);
    assert_int_equal(header_of(lost).producer_id, FIRST_ID);
    /* It was not stored, and a gap is before it: that is told of the old sequence alone. */
    assert_true(producer_refused(&fixture->producer, lost, ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, false, fixture->now_ns));
    assert_false(producer_wants_identity(&fixture->producer));
    fixture->now_ns += 100 * MS;
    assert_ptr_equal(next(fixture), lost);
    assert_int_equal(header_of(lost).producer_id, 78);
    assert_int_equal(header_of(lost).base_sequence, 0);
    producer_acknowledged(&fixture->producer, lost, 0);
    assert_int_equal(header_of(next(fixture)).base_sequence, 1);
}

static void a_real_gap_is_a_failure(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    assert_false(
        producer_refused(&fixture->producer, next(fixture), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, false,
                         fixture->now_ns));
    assert_int_equal(fixture->producer.failed, 1);
    assert_true(producer_wants_identity(&fixture->producer));
}

static void a_forgotten_producer_begins_anew_without_loss(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    assert_true(producer_refused(&fixture->producer, next(fixture), ERROR_UNKNOWN_PRODUCER_ID, false, fixture->now_ns));
    assert_true(producer_wants_identity(&fixture->producer));
    assert_int_equal(fixture->producer.failed, 0);
}

static void what_is_too_old_fails(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    producer_set_leader(&fixture->producer, 0, PRODUCER_LEADER_NONE);
    fixture->now_ns += 999 * MS;
    assert_int_equal(producer_expire(&fixture->producer, fixture->now_ns), 0);
    assert_true(producer_wakeup_ns(&fixture->producer, fixture->now_ns) == fixture->now_ns + MS);
    fixture->now_ns += MS;
    assert_int_equal(producer_expire(&fixture->producer, fixture->now_ns), 1);
    assert_int_equal(fixture->producer.pending, 0);
    /* It never had a sequence, so nobody misses it. */
    assert_false(producer_wants_identity(&fixture->producer));
    producer_set_leader(&fixture->producer, 0, LEADER);
    add_large(fixture, 0);
    struct producer_batch *batch = next(fixture);

    fixture->now_ns += 1000 * MS;
    assert_false(producer_refused(&fixture->producer, batch, ERROR_REQUEST_TIMED_OUT, true, fixture->now_ns));
    assert_int_equal(fixture->producer.failed, 2);
}

/* A full disk, say: that the node can be reached helps nobody. */
static void a_leader_that_takes_nothing_is_given_up_like_none(void **state)
{
    struct fixture *fixture = *state;
    struct producer_batch *batch;

    add_large(fixture, 0);
    add_large(fixture, 1);
    producer_reach(&fixture->producer, LEADER, fixture->now_ns);
    for (int tries = 0; tries < 3; tries++) {
        while ((batch = next(fixture)) != NULL) {
            assert_true(producer_refused(&fixture->producer, batch, ERROR_KAFKA_STORAGE_ERROR, true, fixture->now_ns));
        }
        assert_int_equal(producer_give_up(&fixture->producer, 300 * MS, fixture->now_ns), 0);
        fixture->now_ns += 100 * MS;
        producer_reach(&fixture->producer, LEADER, fixture->now_ns);
    }
    /* One partition goes on, the other does not. */
    batch = next(fixture);
    const int32_t written = batch->partition->index;

    producer_acknowledged(&fixture->producer, batch, 0);
    add_large(fixture, written);
    producer_reach(&fixture->producer, LEADER, fixture->now_ns);
    assert_int_equal(producer_give_up(&fixture->producer, 300 * MS, fixture->now_ns), 1);
    assert_int_equal(fixture->producer.pending, 1);
    fixture->now_ns += 300 * MS;
    producer_reach(&fixture->producer, LEADER, fixture->now_ns);
    assert_int_equal(producer_give_up(&fixture->producer, 300 * MS, fixture->now_ns), 0);
}

static void memory_and_request_size_are_bounded(void **state)
{
    struct fixture *fixture = *state;
    struct producer_options with = options();
    char value[2000];
    struct record_draft draft = {.timestamp = 1, .value = {(const uint8_t *)value, sizeof(value)}};

    memset(value, 'v', sizeof(value));
    with.request_size_max = 1024;
    with.memory_max = 1000;
    begin(fixture, &with);
    assert_int_equal(producer_add(&fixture->producer, 0, &draft, fixture->now_ns), STATUS_TOO_LARGE);
    assert_int_equal(fixture->producer.failed, 1);
    assert_int_equal(fixture->producer.pending, 0);
    assert_int_equal(fixture->producer.memory, 0);
    while (!producer_is_full(&fixture->producer)) {
        add_large(fixture, 0);
    }
    assert_true(fixture->producer.memory < 1500);
    const int64_t pending = fixture->producer.pending;

    assert_true(pending > 0);
    assert_int_equal(producer_expire(&fixture->producer, fixture->now_ns + with.delivery_ns), pending);
    assert_int_equal(fixture->producer.failed, pending + 1);
    assert_false(producer_is_full(&fixture->producer));
}

static void a_batch_as_large_as_a_request_refuses_no_record(void **state)
{
    struct fixture *fixture = *state;
    struct producer_options with = options();
    char value[300] = {0};

    with.batch_size = 2000;
    with.request_size_max = 1024;
    with.memory_max = SIZE_MAX;
    begin(fixture, &with);
    /* Timestamps far apart make a record longer than it would be alone. */
    for (int64_t i = 0; i < 3000; i++) {
        const struct record_draft draft = {
            .timestamp = i % 2 * 1000000000, .value = bytes_of(value, (size_t)i % sizeof(value))};

        assert_int_equal(producer_add(&fixture->producer, 0, &draft, fixture->now_ns), STATUS_OK);
    }
    assert_int_equal(fixture->producer.failed, 0);
    assert_int_equal(fixture->producer.pending, 3000);
    for (struct producer_batch *batch; (batch = next(fixture)) != NULL;) {
        assert_true(batch->bytes.size <= 1024);
        producer_acknowledged(&fixture->producer, batch, -1);
    }
}

static void compressed_batches_read_back(void **state)
{
    struct fixture *fixture = *state;
    struct producer_options with = options();

    with.compression = COMPRESSION_ZSTD;
    with.compression_level = compression_level_default(COMPRESSION_ZSTD);
    begin(fixture, &with);
    add(fixture, 1, "hello");
    add_large(fixture, 1);
    producer_flush(&fixture->producer);
    struct producer_batch *batch = next(fixture);
    const struct batch_header header = header_of(batch);
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_CLIENT);
    struct buffer scratch;

    buffer_init(&scratch);
    assert_int_equal(header.compression, COMPRESSION_ZSTD);
    assert_int_equal(batch_validate_records(bytes_of(batch->bytes.data, batch->bytes.size), &header, &limits, NULL,
                                            &scratch, NULL),
                     BATCH_ERROR_NONE);
    buffer_deinit(&scratch);
}

static void keys_go_where_every_client_sends_them(void **state)
{
    struct fixture *fixture = *state;

    producer_set_partition_count(&fixture->producer, 12);
    assert_int_equal(producer_choose(&fixture->producer, bytes_of("foobar", 6)), 6);
    assert_int_equal(producer_choose(&fixture->producer, bytes_of("", 0)), 9);
}

static void records_without_key_stick_until_a_batch_is_full(void **state)
{
    struct fixture *fixture = *state;
    bool seen[PARTITIONS] = {false};

    producer_set_leader(&fixture->producer, 2, PRODUCER_LEADER_NONE);
    for (int i = 0; i < 40; i++) {
        const int32_t first = producer_choose(&fixture->producer, BYTES_NULL);

        assert_int_equal(producer_choose(&fixture->producer, BYTES_NULL), first);
        seen[first] = true;
        add_large(fixture, first);
        assert_int_equal(producer_choose(&fixture->producer, BYTES_NULL), first);
        add_large(fixture, first);
    }
    assert_true(seen[0]);
    assert_true(seen[1]);
    /* Nobody leads it. */
    assert_false(seen[2]);
}

static void partitions_may_be_added_while_batches_wait(void **state)
{
    struct fixture *fixture = *state;

    add_large(fixture, 0);
    add_large(fixture, 0);
    struct producer_batch *flying = next(fixture);

    producer_set_partition_count(&fixture->producer, 50);
    assert_int_equal(flying->partition->index, 0);
    producer_acknowledged(&fixture->producer, flying, 9);
    bool taken[50] = {false};
    struct producer_batch *second =
        producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken);

    assert_int_equal(second->sequence, 1);
    assert_int_equal(fixture->producer.partitions[0].first_offset, 9);
}

/* A leader's memory of one producer: the next sequence of each identity, and every value stored. */
struct small_leader {
    int32_t next_sequence[IDENTITIES_MAX];
    int64_t stored; /* records */
    bool seen[400]; /* by number of the record */
    bool twice;
    int32_t last;   /* number of the last one stored */
    bool reordered;
};

static int16_t leader_append(struct small_leader *leader, const struct producer_batch *batch)
{
    const struct batch_header header = header_of(batch);
    struct record_iterator iterator;
    struct record record;

    int32_t *next_sequence = &leader->next_sequence[header.producer_id - FIRST_ID];

    if (header.base_sequence < *next_sequence) {
        return ERROR_DUPLICATE_SEQUENCE_NUMBER;
    }
    if (header.base_sequence > *next_sequence) {
        return ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    *next_sequence += header.record_count;
    record_iterator_init(&iterator, &header,
                         bytes_of(batch->bytes.data + RECORD_BATCH_HEADER_SIZE,
                                  batch->bytes.size - RECORD_BATCH_HEADER_SIZE));
    while (record_next(&iterator, &record) == STATUS_OK) {
        const int32_t number = (int32_t)record.timestamp;

        leader->twice = leader->twice || leader->seen[number];
        leader->reordered = leader->reordered || number < leader->last;
        leader->seen[number] = true;
        leader->last = number;
        leader->stored++;
    }
    return ERROR_NONE;
}

/* Whatever answers get lost and whichever batches are refused for a while: every record is stored once, in order. */
static void any_pattern_of_lost_answers_stores_each_record_once(void **state)
{
    struct fixture *fixture = *state;

    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct producer_options with = options();
        struct small_leader leader = {.last = -1};
        struct producer_batch *flying[5];
        size_t flying_count = 0;
        struct prng prng;
        int32_t added = 0;

        prng_init(&prng, seed);
        with.delivery_ns = UINT64_C(1000000) * MS;
        begin(fixture, &with);
        while (fixture->producer.delivered < 300) {
            while (added < 300 && prng_below(&prng, 4) != 0) {
                const struct record_draft draft = {.timestamp = added++, .value = bytes_of("0123456789", 10)};

                assert_int_equal(producer_add(&fixture->producer, 0, &draft, fixture->now_ns), STATUS_OK);
            }
            if (added == 300) {
                producer_flush(&fixture->producer);
            }
            fixture->now_ns += prng_below(&prng, 30) * MS;
            for (struct producer_batch *batch; flying_count < 5 && (batch = next(fixture)) != NULL;) {
                flying[flying_count++] = batch;
            }
            /* The connection answers in order; it may break, and then nobody knows how far the leader has got. */
            const bool breaks = prng_below(&prng, 5) == 0;
            const size_t reached = breaks ? prng_below(&prng, flying_count + 1) : flying_count;
            const bool refuses = prng_below(&prng, 6) == 0;

            for (size_t i = 0; i < flying_count; i++) {
                int16_t code = ERROR_NETWORK_EXCEPTION;

                if (i < reached) {
                    code = refuses && i == 0 ? (int16_t)ERROR_NOT_LEADER_OR_FOLLOWER : leader_append(&leader,
                                                                                                     flying[i]);
                }
                if (breaks) {
                    code = ERROR_NETWORK_EXCEPTION;
                }
                if (code == ERROR_NONE) {
                    producer_acknowledged(&fixture->producer, flying[i], 0);
                } else {
                    (void)producer_refused(&fixture->producer, flying[i], code, kafka_error_retriable(code),
                                           fixture->now_ns);
                }
            }
            flying_count = 0;
            assert_int_equal(fixture->producer.failed, 0);
        }
        assert_int_equal(leader.stored, 300);
        assert_false(leader.twice);
        assert_false(leader.reordered);
        assert_int_equal(fixture->producer.pending, 0);
        assert_int_equal(fixture->producer.memory, 0);
    }
}

/* One answer of a leader: a batch whose first number ends in 7 is too large for it. */
static int16_t leader_answer(struct small_leader *leader, const struct producer_batch *batch)
{
    const struct batch_header header = header_of(batch);

    return header.base_timestamp % 10 == 7 ? (int16_t)ERROR_MESSAGE_TOO_LARGE : leader_append(leader, batch);
}

/* Two partitions, each on a leader of its own. Some batches are refused for good, each of which ends the identity. */
static void any_pattern_of_refusals_and_lost_answers_stores_nothing_twice(void **state)
{
    struct fixture *fixture = *state;

    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct producer_options with = options();
        struct small_leader leaders[2] = {{.last = -1}, {.last = -1}};
        struct prng prng;
        int32_t added = 0;
        int64_t refused = 0;
        int64_t identity = FIRST_ID;

        prng_init(&prng, seed);
        with.delivery_ns = UINT64_C(1000000) * MS;
        with.batch_size = 70;
        begin(fixture, &with);
        while (added < 300 || fixture->producer.pending > 0) {
            struct producer_batch *flying[2][5];
            size_t counts[2] = {0};

            while (added < 300 && prng_below(&prng, 6) != 0) {
                const struct record_draft draft = {.timestamp = added, .value = bytes_of("0123456789", 10)};

                assert_int_equal(producer_add(&fixture->producer, added++ % 2, &draft, fixture->now_ns), STATUS_OK);
            }
            fixture->now_ns += prng_below(&prng, 200) * MS;
            if (producer_wants_identity(&fixture->producer)) {
                producer_set_identity(&fixture->producer, ++identity, 0);
            }
            for (int i = 0; i < 2; i++) {
                while (counts[i] < 5 && (flying[i][counts[i]] = next_of(fixture, i)) != NULL) {
                    counts[i]++;
                }
            }
            for (int i = 0; i < 2; i++) {
                const size_t told = prng_below(&prng, 3) == 0 ? prng_below(&prng, counts[i] + 1) : counts[i];
                const size_t reached = told + prng_below(&prng, counts[i] - told + 1);

                for (size_t k = 0; k < counts[i]; k++) {
                    const int16_t answer = k < reached ? leader_answer(&leaders[i], flying[i][k]) : (int16_t)ERROR_NONE;
                    const int16_t code = k < told ? answer : (int16_t)ERROR_NETWORK_EXCEPTION;

                    refused += code == ERROR_MESSAGE_TOO_LARGE ? flying[i][k]->record_count : 0;
                    if (code == ERROR_NONE) {
                        producer_acknowledged(&fixture->producer, flying[i][k], 0);
                    } else {
                        (void)producer_refused(&fixture->producer, flying[i][k], code, kafka_error_retriable(code),
                                               fixture->now_ns);
                    }
                }
            }
        }
        assert_false(leaders[0].twice || leaders[1].twice);
        assert_false(leaders[0].reordered || leaders[1].reordered);
        assert_int_equal(leaders[0].stored + leaders[1].stored, fixture->producer.delivered);
        assert_int_equal(fixture->producer.failed, refused);
        assert_int_equal(fixture->producer.delivered + refused, 300);
    }
}

/* Returns the number of records in the first batch that 100 records of this size make. */
static int32_t first_batch_of(struct fixture *fixture, size_t size, size_t reach)
{
    static const char value[1000];
    const struct record_draft draft = {.timestamp = 5, .value = bytes_of(value, size)};
    const struct producer_options with = options();
    bool taken[PARTITIONS] = {false};

    begin(fixture, &with);
    producer_widen_batches(&fixture->producer, reach);
    for (int i = 0; i < 100; i++) {
        const int32_t partition = producer_choose(&fixture->producer, BYTES_NULL);

        assert_int_equal(producer_add(&fixture->producer, partition, &draft, fixture->now_ns), STATUS_OK);
    }
    const struct producer_batch *batch = producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken);

    assert_true(batch->record_count == 1 || batch->bytes.size <= reach);
    return batch->record_count;
}

static void widened_batches_keep_to_the_topics_limit_and_to_16_records(void **state)
{
    assert_int_equal(first_batch_of(*state, 1000, 0), 1);
    assert_int_equal(first_batch_of(*state, 1000, 10500), 10);
    assert_int_equal(first_batch_of(*state, 1000, 900000), 16);
}

static void a_full_buffer_does_not_linger(void **state)
{
    struct fixture *fixture = *state;
    struct producer_options with = options();
    bool taken[PARTITIONS] = {false};

    with.memory_max = 100;
    begin(fixture, &with);
    add(fixture, 0, "first");
    assert_null(producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken));
    add(fixture, 1, "second");
    assert_true(producer_is_full(&fixture->producer));
    assert_non_null(producer_next(&fixture->producer, LEADER, fixture->now_ns, SIZE_MAX, taken));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int test_producer(void)
{
    const struct CMUnitTest tests[] = {
        TEST(records_wait_for_company_until_linger_is_over),
        TEST(a_full_batch_and_a_flush_do_not_wait),
        TEST(one_request_takes_one_batch_of_each_partition),
        TEST(no_more_than_five_batches_of_a_partition_are_in_flight),
        TEST(a_first_batch_may_go_alone),
        TEST(a_retry_has_the_same_bytes_and_goes_first_and_alone),
        TEST(widened_batches_keep_to_the_topics_limit_and_to_16_records),
        TEST(a_full_buffer_does_not_linger),
        TEST(a_duplicate_counts_as_delivered),
        TEST(a_final_failure_spends_the_identity),
        TEST(a_new_identity_leaves_alone_what_may_be_stored),
        TEST(a_real_gap_is_a_failure),
        TEST(a_forgotten_producer_begins_anew_without_loss),
        TEST(what_is_too_old_fails),
        TEST(a_leader_that_takes_nothing_is_given_up_like_none),
        TEST(memory_and_request_size_are_bounded),
        TEST(a_batch_as_large_as_a_request_refuses_no_record),
        TEST(compressed_batches_read_back),
        TEST(keys_go_where_every_client_sends_them),
        TEST(records_without_key_stick_until_a_batch_is_full),
        TEST(partitions_may_be_added_while_batches_wait),
        TEST(any_pattern_of_lost_answers_stores_each_record_once),
        TEST(any_pattern_of_refusals_and_lost_answers_stores_nothing_twice),
    };

    return cmocka_run_group_tests_name("producer", tests, NULL, NULL);
}
