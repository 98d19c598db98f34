/* See subjects.h. */
#include "common/schema/codec/subjects.h"

#include "common/batch/dead_letter.h"

/* Beyond this many ids, that of a record's other part is not looked up: it may be any binary data. */
#define OTHER_IDS_MAX 256

static const char *const PART_SUFFIXES[RECORD_PARTS] = {"key", "value"};

struct id_subjects {
    struct schema_definition versions; /* without references if the source did not tell */
    uint64_t own_epoch[RECORD_PARTS];
    /* The last question's hash, and its answer. A schema for keys can have thousands of subjects. */
    uint64_t question;
    enum topic_relation answer;
    int32_t id;
};

/* What tells the topic that a record was first written to. */
struct origin_clues {
    struct string dead_letter_of; /* empty: none */
    int32_t other_id;             /* of the other part's schema, or SCHEMA_ID_NONE */
};

void topic_subjects_init(struct topic_subjects *subjects, struct schema_cache *cache)
{
    *subjects = (struct topic_subjects){.cache = cache, .epoch = 1};
    map_init(&subjects->ids);
    arena_init(&subjects->arena, SIZE_MAX); /* topic_subjects_relate limits it */
}

void topic_subjects_deinit(struct topic_subjects *subjects)
{
    buffer_deinit(&subjects->topic);
    map_deinit(&subjects->ids);
    arena_deinit(&subjects->arena);
}

static struct string topic_of(const struct topic_subjects *subjects)
{
    return (struct string){(const char *)subjects->topic.data, subjects->topic.size};
}

void topic_subjects_set_topic(struct topic_subjects *subjects, struct string topic)
{
    if (!string_equal(topic, topic_of(subjects))) {
        buffer_clear(&subjects->topic);
        buffer_append(&subjects->topic, topic.data, topic.size);
        memset(subjects->asked, 0, sizeof(subjects->asked));
        subjects->epoch++;
    }
}

void topic_subjects_forget(struct topic_subjects *subjects)
{
    map_deinit(&subjects->ids);
    map_init(&subjects->ids);
    arena_reset(&subjects->arena);
    subjects->bytes = 0;
    memset(subjects->asked, 0, sizeof(subjects->asked));
}

bool topic_subjects_has_schema(struct topic_subjects *subjects, enum record_part part)
{
    if (!subjects->asked[part] && subjects->topic.size > 0) {
        struct buffer name = {0};

        buffer_append_format(&name, "%.*s-%s", STRING_ARGS(topic_of(subjects)), PART_SUFFIXES[part]);
        const struct schema_key key = {.subject = {(const char *)name.data, name.size},
                                       .version = SCHEMA_VERSION_LATEST};

        subjects->registered[part] = schema_cache_get(subjects->cache, &key, part)->id != SCHEMA_ID_NONE;
        subjects->asked[part] = true;
        buffer_deinit(&name);
    }
    return subjects->topic.size == 0 || subjects->registered[part];
}

static bool has_id(const void *value, const void *id)
{
    return ((const struct id_subjects *)value)->id == *(const int32_t *)id;
}

static struct id_subjects *subjects_of(struct topic_subjects *subjects, int32_t id)
{
    struct id_subjects *found = map_find(&subjects->ids, hash_u64((uint64_t)id), has_id, &id);
    struct schema_source *source = subjects->cache->source;

    if (found != NULL) {
        return found;
    }
    struct schema_definition versions;
    struct schema_problem ignored;
    struct arena response;

    found = arena_need(&subjects->arena, 1, sizeof(*found));
    *found = (struct id_subjects){.id = id};
    arena_init(&response, SCHEMA_TEXT_MAX);
    if (source->find(source, &(struct schema_key){.id = id, .versions = true}, &response, &versions, &ignored) ==
        STATUS_OK) {
        schema_definition_move(&versions, arena_need(&subjects->arena, schema_definition_size(&versions) + 1, 1));
        found->versions = versions;
    }
    arena_deinit(&response);
    subjects->bytes += sizeof(*found) + schema_definition_size(&found->versions);
    map_insert(&subjects->ids, hash_u64((uint64_t)id), found);
    return found;
}

static struct origin_clues read_clues(const struct record *record, enum record_part part)
{
    struct origin_clues clues = {STRING(""), SCHEMA_ID_NONE};
    struct schema_frame frame;
    struct bytes header;

    if (record_header_find(record, DEAD_LETTER_HEADER_TOPIC, &header) == STATUS_OK && header.size > 0) {
        clues.dead_letter_of = (struct string){(const char *)header.data, header.size};
    }
    if (schema_frame_read(record, part == RECORD_KEY ? RECORD_VALUE : RECORD_KEY, &frame) == STATUS_OK) {
        clues.other_id = frame.key.id;
    }
    return clues;
}

/* Whether the record was first written to `topic`, and perhaps mirrored, dead-lettered or copied since. */
static bool comes_from(struct topic_subjects *subjects, const struct origin_clues *clues, enum record_part part,
                       struct string topic)
{
    const enum record_part other = part == RECORD_KEY ? RECORD_VALUE : RECORD_KEY;
    struct string stem;

    if (string_equal(topic_of(subjects), topic) || schema_name_split(topic_of(subjects), '.', topic, &stem) ||
        string_equal(clues->dead_letter_of, topic)) {
        return true;
    }
    if (clues->other_id == SCHEMA_ID_NONE || subjects->ids.count >= OTHER_IDS_MAX) {
        return false;
    }
    const struct schema_definition *versions = &subjects_of(subjects, clues->other_id)->versions;

    for (size_t i = 0; i < versions->reference_count; i++) {
        if (schema_name_split(versions->references[i].subject, '-', string_of(PART_SUFFIXES[other]), &stem) &&
            string_equal(stem, topic)) {
            return true;
        }
    }
    return false;
}

enum topic_relation topic_subjects_relate(struct topic_subjects *subjects, const struct record *record,
                                          enum record_part part, int32_t id, struct string name)
{
    const char *other = PART_SUFFIXES[part == RECORD_KEY ? RECORD_VALUE : RECORD_KEY];

    if (subjects->topic.size == 0) {
        return RELATION_OWN;
    }
    if (subjects->bytes > SCHEMA_TEXT_MAX) {
        topic_subjects_forget(subjects);
    }
    struct id_subjects *found = subjects_of(subjects, id);
    bool own = found->own_epoch[part] == subjects->epoch;
    bool shared = false;
    const struct origin_clues clues = read_clues(record, part);
    const uint64_t terms[] = {subjects->epoch, part, (uint64_t)clues.other_id, hash_string(clues.dead_letter_of),
                              name.size > 0 ? hash_string(name) : 0};
    const uint64_t question = hash_bytes(terms, sizeof(terms));

    if (!own && question == found->question) {
        return found->answer;
    }
    for (size_t i = 0; !own && i < found->versions.reference_count; i++) {
        const struct string subject = found->versions.references[i].subject;
        struct string topic;

        if (schema_name_split(subject, '-', string_of(PART_SUFFIXES[part]), &topic) ||
            schema_name_split(subject, '-', name, &topic)) {
            own = comes_from(subjects, &clues, part, topic);
        } else {
            shared = shared || !schema_name_split(subject, '-', string_of(other), &topic);
        }
    }
    if (own) {
        found->own_epoch[part] = subjects->epoch;
        return RELATION_OWN;
    }
    found->question = question;
    found->answer = found->versions.reference_count > 0 ? RELATION_FOREIGN : RELATION_UNKNOWN;
    found->answer = shared ? RELATION_SHARED : found->answer;
    return found->answer;
}
