/* See recent_keys.h. */
#include "common/client/keys/recent_keys.h"

#include "common/base/crc32c.h"
#include "common/base/encoding.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/batch/consumer.h"
#include "common/batch/murmur2.h"
#include "common/client/fetch.h"
#include "common/schema/framing.h"
#include "common/wire/error.h"

#include <stdio.h>

#define SAMPLE_CANDIDATES 256 /* partitions among which those with records are sought */
#define SAMPLE_PARTITIONS 8
#define SAMPLE_OFFSETS 64
#define SAMPLE_KEYS_MAX 512
#define SAMPLE_FETCH_BYTES 65536
/* A fetch returns at least one whole batch, which counts against the user's quota. After this much, one begins only if
 * the keys have not decided yet. */
#define SAMPLE_BYTES (256U << 10U)
#define SAMPLE_BATCH_BYTES_MAX (8U << 20U)
#define SAMPLE_TIMEOUT_MS 2000
#define OLDER_FETCH_BYTES (256 << 10)
#define OLDER_BYTES (16U << 20U)
/* Fewer keys often fit a hash by chance. */
#define SAMPLE_KEYS_FOR_HASH 3
/* So many hardly ever do, even in two partitions. */
#define SAMPLE_KEYS_FOR_PROOF 16
#define KEY_FORM_TEXT_SIZE 40

enum key_kind { KEY_TEXT, KEY_JSON_STRING, KEY_JSON_OBJECT, KEY_INT32, KEY_INT64, KEY_BINARY, KEY_FRAMED };

struct key_form {
    enum key_kind kind;
    int32_t schema_id; /* 0 unless KEY_FRAMED */
    size_t size;
    uint32_t layout; /* 0 unless KEY_JSON_OBJECT */
};

struct sampled_key {
    uint64_t fingerprint;
    struct key_form form;
    int32_t partition;
};

struct recent_keys {
    struct sampled_key keys[SAMPLE_KEYS_MAX]; /* by fingerprint; a key occurs once for each of its partitions */
    size_t count;
    size_t fits[PARTITIONER_HASHES]; /* keys that are where this partitioner puts them */
    const struct key_form *usual;    /* the form of most keys, or NULL */
    int32_t partition_count;
    int32_t reading; /* the partition */
    size_t fetched_bytes;
    bool saw_tombstone;
    bool stopped; /* by a request that failed or was throttled */
    bool whole;   /* the sample has every key of the topic */
};

/* A hash of the blanks and quotes outside of strings. Writers of the same JSON key differ in these. */
static uint32_t json_key_layout(struct bytes key)
{
    uint32_t layout = 0;
    bool in_string = false;

    for (size_t i = 0; i < key.size; i++) {
        const uint8_t next = key.data[i];

        layout = !in_string && (next == '"' || next <= ' ') ? (layout * 31) + next : layout;
        in_string ^= next == '"';
        i += next == '\\';
    }
    return layout;
}

static struct key_form key_form_of(struct bytes key)
{
    struct key_form form = {.kind = KEY_BINARY, .size = key.size};
    struct schema_frame frame;

    if (utf8_is_plain_text(key)) {
        form.kind = key.data[0] == '"' ? KEY_JSON_STRING : KEY_TEXT;
        form.kind = key.data[0] == '{' ? KEY_JSON_OBJECT : form.kind;
        form.layout = form.kind == KEY_JSON_OBJECT ? json_key_layout(key) : 0;
    } else if (schema_frame_read(&(struct record){.key = key}, RECORD_KEY, &frame) == STATUS_OK) {
        form.kind = KEY_FRAMED;
        form.schema_id = frame.key.id;
    } else if (key.size == sizeof(int32_t) || key.size == sizeof(int64_t)) {
        form.kind = key.size == sizeof(int32_t) ? KEY_INT32 : KEY_INT64;
    }
    return form;
}

/* A large integer or a binary UUID may begin like a schema's prefix. */
static bool key_forms_agree(struct key_form a, struct key_form b)
{
    return (a.kind == b.kind && a.schema_id == b.schema_id && a.layout == b.layout) ||
           (a.size == b.size && a.kind >= KEY_INT64 && b.kind >= KEY_INT64 &&
            (a.size == sizeof(int64_t) || a.kind != b.kind));
}

static const char *key_form_text(struct key_form form, char text[KEY_FORM_TEXT_SIZE])
{
    static const char *const KINDS[] = {"plain text",       "text in quotes",    "a JSON object",
                                        "a 4-byte integer", "an 8-byte integer", "binary data"};

    (void)snprintf(text, KEY_FORM_TEXT_SIZE, "%sschema %d", form.size == sizeof(int64_t) ? "an integer or " : "",
                   form.schema_id);
    return form.kind == KEY_FRAMED ? text : KINDS[form.kind];
}

static uint64_t key_fingerprint(struct bytes key)
{
    return (uint64_t)crc32c(key.data, key.size) << 32U | murmur2(key);
}

/* The index of the first key whose fingerprint is not lower. */
static size_t sample_position(const struct recent_keys *keys, uint64_t fingerprint)
{
    size_t low = 0;

    for (size_t high = keys->count; low < high;) {
        const size_t middle = (low + high) / 2;

        if (keys->keys[middle].fingerprint < fingerprint) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* A partition in which the key was seen, which is `preferred` if possible; -1 if there is none. */
static int32_t sample_find(const struct recent_keys *keys, uint64_t fingerprint, int32_t preferred)
{
    int32_t found = -1;
    size_t i = sample_position(keys, fingerprint);

    for (; i < keys->count && keys->keys[i].fingerprint == fingerprint && found != preferred; i++) {
        found = keys->keys[i].partition;
    }
    return found;
}

/* Tombstones are left out, so that those which went astray do not make a second attempt look right. */
static enum consumer_verdict sample_record(void *context, const struct batch_header *batch UNUSED,
                                           const struct record *record)
{
    struct recent_keys *keys = context;

    keys->saw_tombstone |= record->value.data == NULL;
    if (record->key.size == 0 || record->value.data == NULL || keys->count == SAMPLE_KEYS_MAX) {
        return CONSUMER_MORE;
    }
    const uint64_t fingerprint = key_fingerprint(record->key);
    const size_t at = sample_position(keys, fingerprint);

    if (sample_find(keys, fingerprint, keys->reading) != keys->reading) {
        memmove(&keys->keys[at + 1], &keys->keys[at], (keys->count++ - at) * sizeof(*keys->keys));
        keys->keys[at] = (struct sampled_key){fingerprint, key_form_of(record->key), keys->reading};
        for (enum partitioner each = 0; each < PARTITIONER_HASHES; each++) {
            keys->fits[each] += partitioner_place(each, record->key, keys->partition_count) == keys->reading;
        }
    }
    return CONSUMER_MORE;
}

/* Fetches from row->start, and advances that. Sets `stopped` if further fetches would repeat a failure, or wait for the
 * quota. Only a `patient` fetch is retried, and has the runner's timeout. */
static void sample_partition(struct recent_keys *keys, const struct kafka_runner *runner, struct partition_offsets *row,
                             bool patient)
{
    const struct consumer_limits limits = {.offset_stop = row->end, .records_max = SAMPLE_BATCH_BYTES_MAX};
    const struct kafka_position from = {.topic = row->topic, .partition = row->partition, .offset = row->start};
    const struct kafka_fetch_options patiently = {
        .bytes = OLDER_FETCH_BYTES, .min_bytes = 1, .wait_ms = SAMPLE_TIMEOUT_MS / 4, .retry = KAFKA_RETRY_RETRIABLE};
    struct consumer consumer;
    struct kafka_fetch fetch;

    keys->reading = row->partition;
    consumer_init(&consumer);
    kafka_fetch_init(&fetch, from, patient ? patiently : (struct kafka_fetch_options){.bytes = SAMPLE_FETCH_BYTES});
    fetch.call.timeout_ms = patient ? 0 : SAMPLE_TIMEOUT_MS;
    runner->call(runner->context, &fetch.call, 1);
    keys->stopped = kafka_fetch_finish(&fetch) != ERROR_NONE ||
                    consumer_read(&consumer, fetch.records, &limits, &row->start, sample_record, keys) != STATUS_OK ||
                    fetch.call.throttle_ms > 0;
    keys->fetched_bytes += fetch.records.size;
    kafka_fetch_deinit(&fetch);
    consumer_deinit(&consumer);
}

/* Four fifths, so that a few stray records do not hide the rule. */
static bool is_most_of_sample(const struct recent_keys *keys, size_t count)
{
    return count * 5 >= keys->count * 4;
}

static const struct key_form *usual_key_form(const struct recent_keys *keys)
{
    for (size_t i = 0; i < keys->count; i++) {
        size_t agreeing = 0;

        for (size_t k = 0; k < keys->count; k++) {
            agreeing += key_forms_agree(keys->keys[i].form, keys->keys[k].form);
        }
        if (is_most_of_sample(keys, agreeing)) {
            return &keys->keys[i].form;
        }
    }
    return NULL;
}

bool recent_keys_allow(const struct recent_keys *keys, enum partitioner hash)
{
    return is_most_of_sample(keys, keys->fits[hash]);
}

static enum partitioner best_partitioner(const struct recent_keys *keys)
{
    enum partitioner best = 0;

    for (enum partitioner each = 1; each < PARTITIONER_HASHES; each++) {
        best = keys->fits[each] > keys->fits[best] ? each : best;
    }
    return best;
}

/* Whether enough keys follow one hash, and no other. */
static bool is_decided(const struct recent_keys *keys)
{
    size_t candidates = 0;

    for (enum partitioner each = 0; each < PARTITIONER_HASHES; each++) {
        candidates += recent_keys_allow(keys, each);
    }
    return keys->count >= SAMPLE_KEYS_FOR_HASH && candidates == 1;
}

/* The start and end offsets of the first `count` partitions, for memory_free. */
static struct partition_offsets *find_ranges(const struct kafka_runner *runner, struct string topic, size_t count,
                                             struct offsets_options options)
{
    struct partition_offsets *rows = memory_alloc_zero(count, sizeof(*rows));

    for (size_t i = 0; i < count; i++) {
        rows[i] = (struct partition_offsets){.topic = topic, .partition = (int32_t)i};
    }
    options.start = options.end = true;
    runner->offsets(runner->context, options, rows, count);
    return rows;
}

static bool has_unread(const struct partition_offsets *row)
{
    return row->start >= 0 && row->start < row->end;
}

/* For a sample that has read every partition from its beginning. */
static bool is_all_read(const struct recent_keys *keys, const struct partition_offsets *rows, size_t count)
{
    bool all = count == (size_t)keys->partition_count && keys->count < SAMPLE_KEYS_MAX;

    for (size_t i = 0; i < count; i++) {
        all = all && rows[i].start >= 0 && rows[i].end >= 0 && !has_unread(&rows[i]);
    }
    return all;
}

/* The first fetch of a partition. Returns whether it has left older records out. */
static bool sample_tail(struct recent_keys *keys, const struct kafka_runner *runner, struct partition_offsets *row)
{
    struct partition_offsets older = *row;
    const size_t before = keys->count;

    older.end = row->start = int64_max(row->start, row->end - SAMPLE_OFFSETS);
    sample_partition(keys, runner, row, false);
    /* After many deletions, only older records show where keys belong. */
    if (!keys->stopped && keys->saw_tombstone && keys->count == before && has_unread(&older)) {
        sample_partition(keys, runner, &older, false);
    }
    return has_unread(&older);
}

struct recent_keys *recent_keys_read(const struct kafka_runner *runner, struct string topic, int32_t partition_count)
{
    const size_t count = partition_count < SAMPLE_CANDIDATES ? (size_t)partition_count : SAMPLE_CANDIDATES;
    struct partition_offsets *rows =
        find_ranges(runner, topic, count, (struct offsets_options){.timeout_ms = SAMPLE_TIMEOUT_MS});
    struct recent_keys *keys = memory_alloc_zero(1, sizeof(*keys));
    size_t tails[SAMPLE_PARTITIONS];
    size_t tail_count = 0;
    bool skipped = false;
    bool gaining = false;

    keys->partition_count = partition_count;
    for (size_t i = 0; i < count && tail_count < SAMPLE_PARTITIONS; i++) {
        if (has_unread(&rows[i])) {
            tails[tail_count++] = i;
        }
    }
    /* A fetch of large records brings only one key, so the partitions take turns for as long as new keys can decide. */
    for (size_t turn = 0; turn < tail_count * SAMPLE_KEYS_FOR_PROOF && !keys->stopped; turn++) {
        struct partition_offsets *row = &rows[tails[turn % tail_count]];
        const bool open = gaining && partition_count > 1 && keys->count < SAMPLE_KEYS_FOR_PROOF && !is_decided(keys) &&
                          recent_keys_allow(keys, best_partitioner(keys));
        const size_t before = keys->count;

        if (turn < tail_count && (open || keys->fetched_bytes < SAMPLE_BYTES)) {
            skipped = sample_tail(keys, runner, row) || skipped;
            gaining = keys->count > before;
        } else if (open && has_unread(row)) {
            sample_partition(keys, runner, row, false);
            gaining = keys->count > before;
        }
    }
    keys->whole = !skipped && is_all_read(keys, rows, count);
    keys->usual = usual_key_form(keys);
    memory_free(rows);
    return keys;
}

bool recent_keys_suffice(const struct recent_keys *keys)
{
    return keys->whole || keys->count == SAMPLE_KEYS_MAX || (keys->partition_count == 1 && keys->count > 0) ||
           (keys->count >= SAMPLE_KEYS_FOR_PROOF && is_decided(keys));
}

void recent_keys_read_older(struct recent_keys *keys, const struct kafka_runner *runner, struct string topic,
                            uint32_t patience_ms)
{
    if (recent_keys_suffice(keys)) {
        return;
    }
    const size_t count = (size_t)keys->partition_count;
    const size_t limit = keys->fetched_bytes + OLDER_BYTES;
    struct partition_offsets *rows =
        find_ranges(runner, topic, count, (struct offsets_options){.patience_ms = patience_ms});

    keys->stopped = false;
    for (size_t i = 0; i < count; i++) {
        keys->stopped = keys->stopped || rows[i].error != ERROR_NONE;
    }
    /* It ends once a whole round has brought nothing. */
    for (size_t i = 0, idle = 0; idle < count && !keys->stopped && keys->fetched_bytes < limit &&
                                 !recent_keys_suffice(keys); i = (i + 1) % count) {
        const int64_t before = rows[i].start;

        if (has_unread(&rows[i])) {
            sample_partition(keys, runner, &rows[i], true);
        }
        idle = rows[i].start > before ? 0 : idle + 1;
        keys->stopped = keys->stopped || (idle == count && !is_all_read(keys, rows, count));
    }
    keys->whole = is_all_read(keys, rows, count);
    keys->usual = usual_key_form(keys);
    memory_free(rows);
}

bool recent_keys_are_unknown(const struct recent_keys *keys)
{
    return keys->stopped && !recent_keys_suffice(keys) && !is_decided(keys);
}

bool recent_keys_encoded_unlike(const struct recent_keys *keys, struct bytes key, char warning[KEY_WARNING_SIZE])
{
    char texts[2][KEY_FORM_TEXT_SIZE];

    if (keys->usual == NULL || key_forms_agree(*keys->usual, key_form_of(key))) {
        return false;
    }
    if (keys->usual->kind == KEY_JSON_OBJECT && key_form_of(key).kind == KEY_JSON_OBJECT) {
        (void)snprintf(warning, KEY_WARNING_SIZE, "a JSON key has other blanks or quotes than the topic's recent keys");
        return true;
    }
    (void)snprintf(warning, KEY_WARNING_SIZE, "a key is encoded unlike the topic's recent keys: %s instead of %s",
                   key_form_text(key_form_of(key), texts[0]), key_form_text(*keys->usual, texts[1]));
    return true;
}

static const char *followed_partitioner(const struct recent_keys *keys)
{
    const enum partitioner best = best_partitioner(keys);

    return keys->count >= SAMPLE_KEYS_FOR_HASH && recent_keys_allow(keys, best) ? PARTITIONER_NAMES[best] : NULL;
}

enum partitioner recent_keys_partitioner(const struct recent_keys *keys)
{
    if (keys->count == 0 && !recent_keys_are_unknown(keys)) {
        return PARTITIONER_RANDOM;
    }
    return is_decided(keys) ? best_partitioner(keys) : PARTITIONERS;
}

int32_t recent_keys_place(const struct recent_keys *keys, struct bytes key, int32_t partition_count)
{
    const enum partitioner best = best_partitioner(keys);
    const int32_t hashed =
        partitioner_place(recent_keys_allow(keys, best) ? best : PARTITIONER_MURMUR2_RANDOM, key, partition_count);
    const int32_t seen = is_decided(keys) ? -1 : sample_find(keys, key_fingerprint(key), hashed);

    return seen >= 0 ? seen : hashed;
}

/* Whether the sample allows a hash, and all that it allows put the key into one partition. */
static bool candidates_agree(const struct recent_keys *keys, struct bytes key)
{
    const enum partitioner best = best_partitioner(keys);
    bool agree = recent_keys_allow(keys, best);

    for (enum partitioner each = 0; each < PARTITIONER_HASHES; each++) {
        agree = agree && (!recent_keys_allow(keys, each) || partitioner_place(each, key, keys->partition_count) ==
                                                                partitioner_place(best, key, keys->partition_count));
    }
    return agree;
}

size_t recent_keys_partitions_of(const struct recent_keys *keys, struct bytes key)
{
    const uint64_t fingerprint = key_fingerprint(key);
    const size_t first = sample_position(keys, fingerprint);
    size_t end = first;

    while (end < keys->count && keys->keys[end].fingerprint == fingerprint) {
        end++;
    }
    return end - first;
}

bool recent_keys_placed_unlike(const struct recent_keys *keys, struct bytes key, int32_t partition, bool named,
                               char warning[KEY_WARNING_SIZE])
{
    const int32_t seen = sample_find(keys, key_fingerprint(key), partition);
    const char *followed = followed_partitioner(keys);
    const int32_t expected = partitioner_place(best_partitioner(keys), key, keys->partition_count);

    if (seen == partition) {
        return false;
    }
    if (followed != NULL && expected != partition) {
        (void)snprintf(warning, KEY_WARNING_SIZE,
                       "a key goes to partition %d, but the topic's recent keys follow the partitioner %s, which puts "
                       "it in partition %d", partition, followed, expected);
    } else if (seen >= 0) {
        (void)snprintf(warning, KEY_WARNING_SIZE,
                       "a key goes to partition %d, but its recent records are in partition %d", partition, seen);
    } else if (followed == NULL && !named && keys->count >= SAMPLE_KEYS_FOR_HASH) {
        (void)snprintf(warning, KEY_WARNING_SIZE,
                       "a key may miss its earlier records: the topic's recent keys follow no single known "
                       "partitioner, or it has gained partitions");
    } else if (!named && keys->count > 0 && !keys->whole && !candidates_agree(keys, key)) {
        (void)snprintf(warning, KEY_WARNING_SIZE,
                       "a key may miss its earlier records: the topic's recent keys are too few to show their "
                       "partitioner");
    } else {
        return false;
    }
    return true;
}
