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
/* A fetch returns at least one whole batch, which counts against the user's quota. None begins after this much. */
#define SAMPLE_BYTES (256U << 10U)
#define SAMPLE_BATCH_BYTES_MAX (8U << 20U)
#define SAMPLE_TIMEOUT_MS 2000
/* Fewer keys often fit a hash by chance. */
#define SAMPLE_KEYS_FOR_HASH 3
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
    bool stopped; /* by a fetch that failed or was throttled */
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

/* False if further fetches would repeat a failure, or wait for the quota. */
static bool sample_partition(struct recent_keys *keys, const struct kafka_runner *runner,
                             const struct partition_offsets *row, int64_t offset)
{
    const struct consumer_limits limits = {.offset_stop = row->end, .records_max = SAMPLE_BATCH_BYTES_MAX};
    struct kafka_position from = {.topic = row->topic, .partition = row->partition, .offset = offset};
    struct consumer consumer;
    struct kafka_fetch fetch;

    keys->reading = row->partition;
    consumer_init(&consumer);
    kafka_fetch_init(&fetch, from, (struct kafka_fetch_options){.bytes = SAMPLE_FETCH_BYTES});
    fetch.call.timeout_ms = SAMPLE_TIMEOUT_MS;
    runner->call(runner->context, &fetch.call, 1);
    const bool more = kafka_fetch_finish(&fetch) == ERROR_NONE &&
                      consumer_read(&consumer, fetch.records, &limits, &from.offset, sample_record, keys) ==
                          STATUS_OK &&
                      fetch.call.throttle_ms == 0;

    keys->fetched_bytes += fetch.records.size;
    kafka_fetch_deinit(&fetch);
    consumer_deinit(&consumer);
    return more;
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

struct recent_keys *recent_keys_read(const struct kafka_runner *runner, struct string topic, int32_t partition_count)
{
    const struct offsets_options options = {.start = true, .end = true, .timeout_ms = SAMPLE_TIMEOUT_MS};
    const size_t count = partition_count < SAMPLE_CANDIDATES ? (size_t)partition_count : SAMPLE_CANDIDATES;
    struct partition_offsets *rows = memory_alloc_zero(count, sizeof(*rows));
    struct recent_keys *keys = memory_alloc_zero(1, sizeof(*keys));

    keys->partition_count = partition_count;
    for (size_t i = 0; i < count; i++) {
        rows[i] = (struct partition_offsets){.topic = topic, .partition = (int32_t)i};
    }
    runner->offsets(runner->context, options, rows, count);
    for (size_t i = 0, left = SAMPLE_PARTITIONS; i < count && left > 0 && keys->fetched_bytes < SAMPLE_BYTES; i++) {
        if (rows[i].start >= 0 && rows[i].end > rows[i].start) {
            const int64_t tail = int64_max(rows[i].start, rows[i].end - SAMPLE_OFFSETS);
            const size_t before = keys->count;
            bool more = sample_partition(keys, runner, &rows[i], tail);

            /* After many deletions, only older records show where keys belong. */
            if (more && keys->saw_tombstone && keys->count == before && tail > rows[i].start) {
                more = sample_partition(keys, runner, &rows[i], rows[i].start);
            }
            keys->stopped = !more;
            left = more ? left - 1 : 0;
        }
    }
    keys->usual = usual_key_form(keys);
    memory_free(rows);
    return keys;
}

bool recent_keys_are_unknown(const struct recent_keys *keys)
{
    return keys->stopped && keys->count == 0;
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

static enum partitioner best_partitioner(const struct recent_keys *keys)
{
    enum partitioner best = 0;

    for (enum partitioner each = 1; each < PARTITIONER_HASHES; each++) {
        best = keys->fits[each] > keys->fits[best] ? each : best;
    }
    return best;
}

static const char *followed_partitioner(const struct recent_keys *keys)
{
    const enum partitioner best = best_partitioner(keys);
    const bool followed = keys->count >= SAMPLE_KEYS_FOR_HASH && is_most_of_sample(keys, keys->fits[best]);

    return followed ? PARTITIONER_NAMES[best] : NULL;
}

enum partitioner recent_keys_partitioner(const struct recent_keys *keys)
{
    if (keys->partition_count == 1 || (keys->count == 0 && !keys->stopped)) {
        return PARTITIONER_RANDOM;
    }
    return keys->count > 0 && is_most_of_sample(keys, keys->fits[best_partitioner(keys)]) ? best_partitioner(keys)
                                                                                         : PARTITIONERS;
}

int32_t recent_keys_place(const struct recent_keys *keys, struct bytes key, int32_t partition_count)
{
    if (followed_partitioner(keys) != NULL) {
        return partitioner_place(best_partitioner(keys), key, partition_count);
    }
    const int32_t by_default = partitioner_place(PARTITIONER_MURMUR2_RANDOM, key, partition_count);
    const int32_t seen = sample_find(keys, key_fingerprint(key), by_default);

    return seen >= 0 ? seen : by_default;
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
    } else {
        return false;
    }
    return true;
}
