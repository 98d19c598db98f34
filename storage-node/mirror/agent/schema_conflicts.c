/* See schema_conflicts.h. */
#include "storage-node/mirror/agent/schema_conflicts.h"

#include "common/batch/consumer.h"
#include "common/schema/framing.h"

#include <ctype.h>

/* References may form a cycle, so one comparison follows only so many. The rest count as equal. */
#define REFERENCES_MAX 200
#define PARSED_BYTES_MAX (8 * (size_t)SCHEMA_TEXT_MAX)
#define BATCH_BYTES_MAX ((size_t)4 << 20) /* decompressed */

struct conflict_search {
    struct registry_pair pair;
    int32_t id;
};

static const char *const SUBJECT_SUFFIXES[RECORD_PARTS] = {"key", "value"};

static const struct json_value *find_member(const struct json_value *object, struct string name)
{
    const struct json_value *member = object->first;

    while (member != NULL && !string_equal(member->name, name)) {
        member = member->next;
    }
    return member;
}

/* The recursion ends, because json_read limits the depth. */
static bool json_values_equal(const struct json_value *a, const struct json_value *b)
{
    if (b == NULL || a->kind != b->kind) {
        return false;
    }
    if (a->kind != JSON_ARRAY && a->kind != JSON_OBJECT) {
        return a->kind == JSON_STRING ? string_equal(a->text, b->text) : string_equal(a->source, b->source);
    }
    const struct json_value *x = a->first;
    const struct json_value *y = b->first;

    for (; x != NULL && y != NULL; x = x->next, y = y->next) {
        const bool in_order = a->kind == JSON_ARRAY || string_equal(x->name, y->name);

        if (!json_values_equal(x, in_order ? y : find_member(b, x->name))) {
            return false;
        }
    }
    return x == NULL && y == NULL;
}

static size_t skip_white_space(struct string text, size_t at)
{
    while (at < text.size && isspace((unsigned char)text.data[at]) != 0) {
        at++;
    }
    return at;
}

static bool equal_without_white_space(struct string a, struct string b)
{
    size_t i = skip_white_space(a, 0);
    size_t k = skip_white_space(b, 0);

    while (i < a.size && k < b.size && a.data[i] == b.data[k]) {
        i = skip_white_space(a, i + 1);
        k = skip_white_space(b, k + 1);
    }
    return i == a.size && k == b.size;
}

/* Each registry stores a schema in a format of its own. */
static bool texts_equal(const struct schema_definition *a, const struct schema_definition *b)
{
    struct json_value *x = NULL;
    struct json_value *y = NULL;
    struct arena arena;
    size_t error_at = 0;

    if (equal_without_white_space(a->text, b->text)) {
        return true;
    }
    arena_init(&arena, PARSED_BYTES_MAX);
    const bool equal = json_read(a->text, &arena, &x, &error_at) == STATUS_OK &&
                       json_read(b->text, &arena, &y, &error_at) == STATUS_OK && json_values_equal(x, y);

    arena_deinit(&arena);
    return equal;
}

static const struct schema_entry *find_referenced(const struct schema_table *table,
                                                  const struct schema_reference *reference)
{
    return schema_table_find(table, &(struct schema_key){.subject = reference->subject, .version = reference->version});
}

static const struct schema_reference *find_reference(const struct schema_definition *definition, struct string name)
{
    for (size_t i = 0; i < definition->reference_count; i++) {
        if (string_equal(definition->references[i].name, name)) {
            return &definition->references[i];
        }
    }
    return NULL;
}

bool schema_id_conflicts(struct registry_pair pair, int32_t id)
{
    const struct schema_key key = {.id = id};
    struct {
        const struct schema_entry *source;
        const struct schema_entry *local;
    } queue[REFERENCES_MAX + 1] = {{schema_table_find(pair.source, &key), schema_table_find(pair.local, &key)}};
    size_t count = 1;

    for (size_t at = 0; at < count; at++) {
        if (queue[at].source == NULL || queue[at].local == NULL) {
            continue;
        }
        const struct schema_definition *source = &queue[at].source->definition;
        const struct schema_definition *local = &queue[at].local->definition;

        if (source->type != local->type || !texts_equal(source, local)) {
            return true;
        }
        for (size_t i = 0; i < source->reference_count && count < ARRAY_COUNT(queue); i++) {
            const struct schema_reference *reference = find_reference(local, source->references[i].name);

            queue[count].source = find_referenced(pair.source, &source->references[i]);
            queue[count++].local = reference != NULL ? find_referenced(pair.local, reference) : NULL;
        }
    }
    return false;
}

struct schema_conflicts schema_conflicts_of_topic(struct registry_pair pair, struct string topic, struct arena *arena)
{
    struct schema_conflicts conflicts = {0};

    for (size_t i = 0; i < ARRAY_COUNT(SUBJECT_SUFFIXES); i++) {
        const struct string subject = arena_format(arena, "%.*s-%s", STRING_ARGS(topic), SUBJECT_SUFFIXES[i]);

        for (const struct schema_version *version = schema_table_newest(pair.source, subject); version != NULL;
             version = schema_version_older(version)) {
            const int32_t id = version->entry->definition.id;

            if (schema_id_conflicts(pair, id)) {
                conflicts.count++;
                conflicts.id = id;
            }
            conflicts.any_absent |= schema_table_find(pair.local, &(struct schema_key){.id = id}) == NULL;
        }
    }
    return conflicts;
}

static bool is_named_after_topic(struct string subject)
{
    struct string topic;

    return schema_name_split(subject, '-', string_of(SUBJECT_SUFFIXES[RECORD_KEY]), &topic) ||
           schema_name_split(subject, '-', string_of(SUBJECT_SUFFIXES[RECORD_VALUE]), &topic);
}

bool schema_conflicts_need_records(struct registry_pair pair)
{
    size_t at = 0;

    for (const struct schema_version *version; (version = schema_table_next(pair.source, &at)) != NULL;) {
        if (!is_named_after_topic(version->subject) && schema_id_conflicts(pair, version->entry->definition.id)) {
            return true;
        }
    }
    return false;
}

int32_t schema_conflict_of_record(struct registry_pair pair, const struct record *record)
{
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        const struct bytes data = part == RECORD_KEY ? record->key : record->value;
        struct schema_frame frame;

        /* A GUID is derived from its schema, so it cannot conflict. */
        if (schema_frame_read(record, part, &frame) != STATUS_OK || frame.key.id == SCHEMA_ID_NONE) {
            continue;
        }
        /* The output of Kafka's LongSerializer looks like a prefix with a small id from the number 2^24 on. */
        const bool may_be_number = frame.header_rest.data == NULL && data.size == sizeof(int64_t);

        if (!may_be_number && schema_id_conflicts(pair, frame.key.id)) {
            return frame.key.id;
        }
    }
    return SCHEMA_ID_NONE;
}

static enum consumer_verdict search_record(void *context, const struct batch_header *batch UNUSED,
                                           const struct record *record)
{
    struct conflict_search *search = context;

    search->id = schema_conflict_of_record(search->pair, record);
    return search->id == SCHEMA_ID_NONE ? CONSUMER_MORE : CONSUMER_ENOUGH;
}

int32_t schema_conflict_of_batches(struct registry_pair pair, struct bytes batches)
{
    const struct consumer_limits limits = {.offset_stop = INT64_MAX, .records_max = BATCH_BYTES_MAX};
    struct conflict_search search = {.pair = pair};
    struct consumer consumer;
    int64_t offset = 0;

    consumer_init(&consumer);
    const enum status status = consumer_read(&consumer, batches, &limits, &offset, search_record, &search);

    consumer_deinit(&consumer);
    return status == STATUS_OK ? search.id : SCHEMA_ID_NONE;
}
