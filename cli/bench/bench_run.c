/* The three measurements of `millrace bench`: see bench.h.
 *
 * The consumer has a session of its own, because a fetch that waits for records would hold up produce requests on the
 * same connection. It reads on a second thread, which owns `struct bench_reader` until the join. */
#include "cli/bench/bench.h"

#include "cli/consume/consume.h"
#include "cli/produce/produce.h"
#include "common/base/endian.h"
#include "common/base/memory.h"

#include <inttypes.h>
#include <pthread.h>

/* Values are pieces of this many random bytes, so that a codec finds nothing to compress. */
#define RANDOM_BYTES ((size_t)8 << 20)
/* Between two sends, so that the first requests need not wait until buffer.memory is full. */
#define BYTES_PER_ITERATION ((int64_t)1 << 20)
#define WAIT_MS 100
#define JOIN_POLL_MS 10

struct bench_reader {
    struct cli cli; /* a copy of the command's, for the second session */
    struct bench *bench;
    struct consume *consume;
    struct positions positions;
    int64_t run;
    bool timed;
    int64_t received;
    _Atomic int64_t expected; /* INT64_MAX while the producer runs */
    pthread_t thread;
    uint64_t took_ns;
    atomic_bool done;
};

struct bench_writer {
    struct produce produce;
    struct bench *bench;
    int64_t run;
    uint8_t *random;
    size_t random_at;
};

static uint64_t clock_of(const struct session *session)
{
    return env_clock_ns(session->env);
}

/* --- the consumer --- */

static void on_record(void *context, const struct placed_record *placed)
{
    const struct record *record = placed->record;
    struct bench_reader *reader = context;

    /* An existing topic may have other producers. */
    if (record->value.size < BENCH_STAMP_SIZE || load_i64(record->value.data) != reader->run) {
        return;
    }
    reader->received++;
    if (reader->timed) {
        latencies_add(&reader->bench->end_to_end,
                      clock_of(reader->consume->session) - (uint64_t)load_i64(record->value.data + sizeof(int64_t)), 1);
    }
}

/* Positions the reader at the end of each partition. False after an error line. */
static bool reader_open(struct bench_reader *reader, struct bench *bench, int64_t run)
{
    struct consume *consume = memory_alloc_zero(1, sizeof(*consume));

    reader->cli = *bench->cli;
    reader->cli.session = NULL;
    reader->bench = bench;
    reader->consume = consume;
    reader->positions.start.kind = POSITION_END;
    reader->run = run;
    *consume = (struct consume){.session = cli_session(&reader->cli),
                                .properties = bench->properties,
                                .positions = &reader->positions,
                                .sink = on_record,
                                .sink_context = reader};
    consume_init(consume, &reader->cli, string_of(bench->topic));
    if (consume->session == NULL || !routes_learn(consume->session, &consume->routes, bench->patience_ms)) {
        return false;
    }
    consume_take_whole_topic(consume);
    return consume_place_all(consume);
}

/* Reads until it has the expected records, or has had none of them for the command's timeout. */
static void *reader_run(void *context)
{
    struct bench_reader *reader = context;
    struct consume *consume = reader->consume;
    const uint64_t began_ns = clock_of(consume->session);
    uint64_t progress_ns = began_ns;

    session_sleep(consume->session, 0); /* the clock of a loop stands still while it does not run */
    while (reader->received < atomic_load(&reader->expected) && !consume->failed &&
           !atomic_load(&reader->bench->interrupted)) {
        const int64_t before = reader->received;

        consume_step(consume);
        if (reader->received > before || atomic_load(&reader->expected) == INT64_MAX) {
            progress_ns = clock_of(consume->session);
        } else if (clock_of(consume->session) - progress_ns > reader->cli.timeout_ms * NS_PER_MS) {
            cli_error("%" PRId64 " acknowledged records were not read back within --timeout",
                      atomic_load(&reader->expected) - reader->received);
            consume->failed = true;
        }
    }
    reader->took_ns = clock_of(consume->session) - began_ns;
    atomic_store(&reader->done, true);
    return NULL;
}

/* False after an error line. */
static bool reader_start(struct bench_reader *reader, int64_t expected)
{
    atomic_store(&reader->expected, expected);
    atomic_store(&reader->done, false);
    if (pthread_create(&reader->thread, NULL, reader_run, reader) != 0) {
        cli_error("cannot create a thread");
        return false;
    }
    return true;
}

/* The command's own loop runs meanwhile, because it handles the signals. False after an error line. */
static bool reader_join(struct bench_reader *reader)
{
    while (!atomic_load(&reader->done)) {
        session_sleep(reader->bench->cli->session, JOIN_POLL_MS);
    }
    (void)pthread_join(reader->thread, NULL);
    return !reader->consume->failed;
}

/* --- the producer --- */

/* `due_ns` is when the record's latency begins. False after an error line. */
static bool add_record(struct bench_writer *writer, uint64_t due_ns)
{
    struct producer *producer = &writer->produce.producer;
    const size_t size = (size_t)writer->bench->size;
    uint8_t *value = writer->random + writer->random_at;
    const struct record_draft draft = {.timestamp = env_wall_ms(writer->produce.session->env),
                                       .value = bytes_of(value, size)};

    writer->random_at = writer->random_at + size < RANDOM_BYTES ? writer->random_at + size : 0;
    store_i64(value, writer->run);
    store_i64(value + sizeof(int64_t), (int64_t)due_ns);
    if (producer_add(producer, producer_choose(producer, BYTES_NULL), &draft, due_ns) != STATUS_OK) {
        cli_error("a record of %zu bytes is larger than max.request.size", size);
        cli_hint("lower --size, or raise -X max.request.size=BYTES and the topic's max.message.bytes");
        return false;
    }
    return true;
}

/* Adds `count` records, at `rate` a second or, if that is 0, at full speed until `end_ns`. Returns when none is
 * pending; false if it has given up. */
static bool produce_records(struct bench_writer *writer, int64_t count, int64_t rate, uint64_t end_ns)
{
    struct produce *produce = &writer->produce;
    const uint64_t began_ns = clock_of(produce->session);
    int64_t added = 0;

    while (produce_prepare(produce) && produce->producer.failed == 0 && !atomic_load(&writer->bench->interrupted)) {
        const uint64_t now_ns = clock_of(produce->session);
        const int64_t due = rate == 0 ? added + 1 + BYTES_PER_ITERATION / writer->bench->size
                                      : 1 + (int64_t)((double)(now_ns - began_ns) * (double)rate / 1e9);

        count = now_ns >= end_ns && added > 0 ? added : count;
        for (; added < count && added < due && !producer_is_full(&produce->producer); added++) {
            /* A record that the producer could not take on time counts from when it was due. Otherwise a cluster
             * that stalls would hide its worst latencies. The timer's own lateness of up to 2 ms does not count. */
            const uint64_t due_ns =
                rate == 0 ? UINT64_MAX : began_ns + (uint64_t)((double)added * 1e9 / (double)rate) + 2 * NS_PER_MS;
            const uint64_t turn_ns = env_now_ns(produce->session->env);

            if (!add_record(writer, due_ns < turn_ns ? due_ns : turn_ns)) {
                return false;
            }
        }
        if (added == count) {
            producer_flush(&produce->producer);
            if (produce->producer.pending == 0) {
                return true;
            }
        }
        if (!produce_dispatch(produce)) {
            return false;
        }
        produce_wait(produce, added == count || producer_is_full(&produce->producer) ? WAIT_MS : rate > 0 ? 1 : 0);
    }
    return false;
}

static void on_acknowledged(struct produce *produce, const struct producer_batch *batch)
{
    latencies_add(&CONTAINER_OF(produce, struct bench_writer, produce)->bench->acknowledgement,
                  clock_of(produce->session) - batch->created_ns, (size_t)batch->record_count);
}

/* False after an error line. */
static bool writer_open(struct bench_writer *writer, struct bench *bench)
{
    struct produce *produce = &writer->produce;
    struct session *session = bench->cli->session;
    const size_t size = RANDOM_BYTES + (size_t)bench->size + sizeof(int64_t);
    struct prng prng;

    *produce = (struct produce){.cli = bench->cli,
                                .session = session,
                                .properties = bench->properties,
                                .leader_patience_ns = bench->cli->timeout_ms * NS_PER_MS};
    list_init(&produce->calls);
    routes_init(&produce->routes, string_of(bench->topic));
    producer_init(&produce->producer, &produce->properties.producer, env_random(session->env));
    prng_init(&prng, env_random(session->env));
    writer->bench = bench;
    writer->run = (int64_t)prng_next(&prng);
    writer->random = memory_alloc(size);
    for (size_t at = 0; at + sizeof(int64_t) <= size; at += sizeof(int64_t)) {
        store_i64(writer->random + at, (int64_t)prng_next(&prng));
    }
    if (!routes_learn(session, &produce->routes, bench->patience_ms)) {
        return false;
    }
    produce_take_routes(produce);
    bench->partitions = produce->routes.partition_count;
    session->changed = produce_server_changed;
    session->context = produce;
    return produce_prepare(produce);
}

/* --- the measurements --- */

static bool measure_throughput(struct bench *bench, struct bench_writer *writer, struct bench_reader *reader)
{
    const struct session *session = writer->produce.session;
    const uint64_t began_ns = clock_of(session);

    if (!produce_records(writer, bench->records_max, 0, began_ns + (uint64_t)bench->duration_ms * NS_PER_MS)) {
        return false;
    }
    bench->produced = (struct throughput){writer->produce.producer.delivered, clock_of(session) - began_ns};
    if (!reader_start(reader, bench->produced.records) || !reader_join(reader)) {
        return false;
    }
    bench->consumed = (struct throughput){reader->received, reader->took_ns};
    return true;
}

/* The producer has been flushed, so linger.ms no longer applies. */
static bool measure_latency(struct bench *bench, struct bench_writer *writer, struct bench_reader *reader)
{
    bool written;

    writer->produce.acknowledged = on_acknowledged;
    reader->timed = true;
    if (!reader_start(reader, INT64_MAX)) {
        return false;
    }
    written = produce_records(writer, (int64_t)bench->end_to_end.capacity, bench->rate, UINT64_MAX);
    atomic_store(&reader->expected, written ? writer->produce.producer.delivered : 0);
    return reader_join(reader) && written;
}

bool bench_run(struct bench *bench)
{
    struct bench_writer *writer = memory_alloc_zero(1, sizeof(*writer));
    struct bench_reader *reader = memory_alloc_zero(1, sizeof(*reader));
    const struct producer *producer = &writer->produce.producer;
    const bool whole = writer_open(writer, bench) && reader_open(reader, bench, writer->run) &&
                       measure_throughput(bench, writer, reader) && measure_latency(bench, writer, reader);

    bench->failed = producer->failed + producer->pending;
    bench->unread = producer->delivered > reader->received ? producer->delivered - reader->received : 0;
    if (reader->consume != NULL) {
        consume_free(reader->consume);
    }
    /* Nothing may call back into memory that is about to go. */
    session_destroy(writer->produce.session);
    producer_deinit(&writer->produce.producer);
    routes_deinit(&writer->produce.routes);
    memory_free(writer->random);
    memory_free(writer);
    memory_free(reader);
    return whole && !atomic_load(&bench->interrupted);
}
