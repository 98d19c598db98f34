/* Where a topic's config values come from, and the values as numbers. */
#include "common/config/cluster/topic_config.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/config/cluster/agreed_retention.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/metadata/topic_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What one value takes while it is read, with room for its text; see config_value_parse. */
#define VALUE_ARENA_LIMIT ((size_t)1024 * 1024)
#define BROKER_NAME_MAX 16
#define KEY_VALIDATION "confluent.key.schema.validation"
#define VALUE_VALIDATION "confluent.value.schema.validation"

/* `text` as a value of the topic config: in its unit, in range. False if it is not one. */
static bool value_read(const struct topic_config_definition *definition, int64_t factor, struct string text,
                       struct arena *arena, struct config_value *value)
{
    struct config_problem problem;

    if (factor != 1) {
        const struct config_definition plain = {
            .name = definition->definition.name, .type = CONFIG_TYPE_INT64, .min = INT64_MIN, .max = INT64_MAX};
        int64_t product;

        if (config_value_parse(&plain, text, arena, value, &problem) != STATUS_OK || value->null) {
            return false;
        }
        /* -1 is "no limit" in every unit. */
        if (value->integer == -1) {
            product = -1;
        } else if (__builtin_mul_overflow(value->integer, factor, &product)) {
            product = INT64_MAX;
        }
        text = arena_format(arena, "%" PRId64, product);
    }
    return config_value_parse(&definition->definition, text, arena, value, &problem) == STATUS_OK && !value->null;
}

/* Collects the places in which one config is set. */
struct collector {
    const struct topic_config_definition *definition;
    struct arena *arena;
    struct topic_config_value *values;
    size_t count;
};

static void collect(struct collector *collector, const char *key, int64_t factor, struct string text,
                    enum topic_config_source source)
{
    struct config_value value;

    if (text.data == NULL || !value_read(collector->definition, factor, text, collector->arena, &value)) {
        return;
    }
    ASSERT(collector->count < TOPIC_CONFIG_VALUES_MAX);
    collector->values[collector->count++] =
        (struct topic_config_value){.key = string_of(key), .text = value.text, .source = source};
}

static struct string topic_value(const struct topic_config_sources *sources, struct string key)
{
    if (sources->overrides == NULL) {
        return image_config(sources->image, CONFIG_TOPIC, sources->topic, key);
    }
    for (size_t i = 0; i < sources->override_count; i++) {
        if (string_equal(sources->overrides[i].name, key)) {
            return sources->overrides[i].value;
        }
    }
    return STRING_NULL;
}

/* The broker keys of the config, in one layer. */
static void collect_dynamic(struct collector *collector, const struct topic_config_sources *sources,
                            struct string resource, enum topic_config_source source)
{
    const struct topic_config_synonym *synonyms = collector->definition->synonyms;

    for (size_t i = 0; i < TOPIC_CONFIG_SYNONYMS_MAX && synonyms[i].key != NULL; i++) {
        collect(collector, synonyms[i].key, synonyms[i].factor,
                image_config(sources->image, CONFIG_BROKER, resource, string_of(synonyms[i].key)), source);
    }
}

static void collect_static(struct collector *collector, const struct config *config)
{
    const struct topic_config_synonym *synonyms = collector->definition->synonyms;

    for (size_t i = 0; i < TOPIC_CONFIG_SYNONYMS_MAX && synonyms[i].key != NULL; i++) {
        const struct config_entry *entry = config_find(config, string_of(synonyms[i].key));

        if (entry != NULL && entry->source != CONFIG_SOURCE_DEFAULT && !entry->value.null) {
            collect(collector, synonyms[i].key, synonyms[i].factor, entry->value.text, TOPIC_CONFIG_FROM_FILE);
        }
    }
}

struct string topic_config_of_file(const struct config *config, const struct topic_config_definition *definition,
                                   struct arena *arena)
{
    struct topic_config_value values[TOPIC_CONFIG_SYNONYMS_MAX];
    struct collector collector = {.definition = definition, .arena = arena, .values = values};

    collect_static(&collector, config);
    return collector.count > 0 ? values[0].text : STRING_NULL;
}

/* A node's own file is higher than the recorded minimum only until the controllers have recorded it. A leader that asks
 * for more in-sync replicas than the controllers assume loses nothing. */
static void collect_min_isr(struct collector *collector, const struct topic_config_sources *sources)
{
    const int64_t recorded = int64_max(reported_number(sources->image, -1, REPORTED_MIN_ISR), 1);

    if (sources->config != NULL && config_is_given(sources->config, REPORTED_MIN_ISR) &&
        config_int32(sources->config, REPORTED_MIN_ISR) > recorded) {
        collect_static(collector, sources->config);
    } else {
        collect(collector, REPORTED_MIN_ISR, 1, reported_value(sources->image, -1, REPORTED_MIN_ISR),
                TOPIC_CONFIG_FROM_FILE);
    }
}

static void collect_retention(struct collector *collector, const struct topic_config_sources *sources)
{
    const struct topic_config_definition *definition = collector->definition;
    const struct string own =
        sources->config != NULL ? topic_config_of_file(sources->config, definition, collector->arena) : STRING_NULL;
    /* A controller deletes no records, so its file has no say. */
    const struct string value =
        retention_in_effect(sources->image, definition, sources->broker_id >= 0 ? own : STRING_NULL);

    if (own.data != NULL && string_equal(value, own)) {
        collect_static(collector, sources->config);
    } else {
        collect(collector, definition->synonyms[0].key, 1, value, TOPIC_CONFIG_FROM_FILE);
    }
}

static void collect_file(struct collector *collector, const struct topic_config_sources *sources)
{
    const char *key = collector->definition->synonyms[0].key;

    if (key == NULL) {
        return;
    }
    const bool of_others = sources->broker_id < 0 || sources->config == NULL;
    const struct string durability = of_others && strcmp(key, REPORTED_DURABILITY) == 0
                                         ? reported_value(sources->image, sources->broker_id, key)
                                         : STRING_NULL;

    if (durability.data != NULL) {
        collect(collector, key, 1, durability, TOPIC_CONFIG_FROM_FILE);
    } else if (strcmp(key, REPORTED_MIN_ISR) == 0) {
        collect_min_isr(collector, sources);
    } else if (retention_is_agreed(collector->definition) && reported_by(sources->image, -1)) {
        collect_retention(collector, sources);
    } else if (sources->config != NULL) {
        collect_static(collector, sources->config);
    }
}

/* The replicas of the topic's first partition, without those that are being added; 0: unknown. */
static int32_t replicas_of(const struct topic_config_sources *sources)
{
    const struct topic_image *topic = image_topic_by_name(sources->image, sources->topic);
    struct partition_image partition;

    return topic != NULL && topic_image_partition(topic, 0, &partition)
               ? partition.replica_count - partition.adding_count
               : sources->replicas;
}

static void collect_default(struct collector *collector, const struct topic_config_sources *sources)
{
    const struct topic_config_definition *definition = collector->definition;
    const char *key = definition->definition.name;
    const struct image *image = sources->image;

    /* Not a synonym: restores and deletions depend on this default, so only the value in the metadata counts. Tools
     * such as MirrorMaker copy a dynamic value to other clusters, so it is shown as one only if somebody has set it. */
    if (strcmp(key, "remote.backup.enable") == 0 && reported_value(image, -1, REPORTED_BACKUP).data != NULL &&
        !topic_name_internal(sources->topic) &&
        !string_is(topic_value(sources, STRING("remote.storage.enable")), "true")) {
        const bool dynamic = image_config(image, CONFIG_BROKER, STRING(""), STRING(REPORTED_BACKUP)).data != NULL;

        collect(collector, REPORTED_BACKUP, 1, STRING("true"),
                dynamic ? TOPIC_CONFIG_FROM_BROKER_DEFAULT : TOPIC_CONFIG_FROM_DEFAULT);
        if (!dynamic) {
            return;
        }
    }
    const int32_t replicas = strcmp(key, REPORTED_MIN_ISR) == 0 ? replicas_of(sources) : 0;

    collect(collector, definition->synonyms[0].key != NULL ? definition->synonyms[0].key : key, 1,
            cluster_default(image, sources->config, key, replicas, string_of(definition->definition.standard)),
            TOPIC_CONFIG_FROM_DEFAULT);
}

/* The config that is set on the topic and rules out compaction, or NULL. Compaction would remove a record before it is
 * due, or a dead letter because a later one has the same key, and cannot change what is uploaded. None of these configs
 * has a default outside the topic. */
static const char *compaction_obstacle(const struct topic_config_sources *sources)
{
    static const char *const keys[] = {"delivery.headers.enable", "errors.deadletterqueue.group.enable",
                                       "remote.storage.enable"};

    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        if (string_is(topic_value(sources, string_of(keys[i])), "true")) {
            return keys[i];
        }
    }
    return NULL;
}

bool topic_config_policy_has(struct string policy, const char *word)
{
    for (; policy.size > 0; policy.data++, policy.size--) {
        if (string_starts_with(policy, string_of(word))) {
            return true;
        }
    }
    return false;
}

struct string topic_config_policy(const struct topic_config_sources *sources, struct string policy)
{
    if (!topic_config_policy_has(policy, "compact") || compaction_obstacle(sources) == NULL) {
        return policy;
    }
    return topic_config_policy_has(policy, "delete") ? STRING("delete") : STRING("");
}

size_t topic_config_values(const struct topic_config_sources *sources, const struct topic_config_definition *definition,
                           struct arena *arena, struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX])
{
    struct collector collector = {.definition = definition, .arena = arena, .values = values};
    const char *key = definition->definition.name;

    collect(&collector, key, 1, topic_value(sources, string_of(key)), TOPIC_CONFIG_FROM_TOPIC);
    if (sources->broker_id >= 0) {
        char name[BROKER_NAME_MAX];
        const int size = snprintf(name, sizeof(name), "%" PRId32, sources->broker_id);

        collect_dynamic(&collector, sources, (struct string){name, (size_t)size}, TOPIC_CONFIG_FROM_BROKER);
    }
    collect_dynamic(&collector, sources, STRING(""), TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    collect_file(&collector, sources);
    collect_default(&collector, sources);
    ASSERT(collector.count > 0);
    if (strcmp(key, "cleanup.policy") == 0) {
        values[0].text = topic_config_policy(sources, values[0].text);
    }
    return collector.count;
}

/* Reads effective values one by one; each read forgets the memory of the one before. */
struct value_reader {
    const struct topic_config_sources *sources;
    struct arena arena;
    struct config_value value;
    enum topic_config_source source; /* of `value` */
};

static const struct config_value *effective(struct value_reader *reader, const char *name)
{
    const struct topic_config_definition *definition = topic_config_find(string_of(name));
    struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];
    bool read;

    ASSERT(definition != NULL);
    arena_reset(&reader->arena);
    topic_config_values(reader->sources, definition, &reader->arena, values);
    read = value_read(definition, 1, values[0].text, &reader->arena, &reader->value);
    ASSERT(read);
    reader->source = values[0].source;
    return &reader->value;
}

static int64_t effective_integer(struct value_reader *reader, const char *name)
{
    return effective(reader, name)->integer;
}

static int32_t effective_int32(struct value_reader *reader, const char *name)
{
    return (int32_t)effective(reader, name)->integer;
}

static bool effective_boolean(struct value_reader *reader, const char *name)
{
    return effective(reader, name)->integer != 0;
}

static int32_t effective_min_isr(struct value_reader *reader)
{
    const int32_t minimum = effective_int32(reader, REPORTED_MIN_ISR);

    return reader->source == TOPIC_CONFIG_FROM_DEFAULT && image_has_safe_defaults(reader->sources->image)
               ? MIN_ISR_UNSET
               : minimum;
}

static enum topic_durability effective_durability(struct value_reader *reader)
{
    const struct string text = effective(reader, "durability")->text;

    if (string_is(text, "memory")) {
        return TOPIC_DURABILITY_MEMORY;
    }
    return string_is(text, "interval") ? TOPIC_DURABILITY_INTERVAL : TOPIC_DURABILITY_FSYNC;
}

static enum topic_compression effective_compression(struct value_reader *reader)
{
    static const struct {
        const char *text;
        enum topic_compression compression;
    } words[] = {{"uncompressed", TOPIC_COMPRESSION_NONE}, {"gzip", TOPIC_COMPRESSION_GZIP},
                 {"snappy", TOPIC_COMPRESSION_SNAPPY},     {"lz4", TOPIC_COMPRESSION_LZ4},
                 {"zstd", TOPIC_COMPRESSION_ZSTD}};
    const struct string text = effective(reader, "compression.type")->text;

    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (string_is(text, words[i].text)) {
            return words[i].compression;
        }
    }
    return TOPIC_COMPRESSION_PRODUCER;
}

static enum subject_strategy effective_subject(struct value_reader *reader, const char *validation,
                                               const char *strategy)
{
    if (!string_is(topic_value(reader->sources, string_of(validation)), "true")) {
        return SUBJECT_UNCHECKED;
    }
    const struct string text = effective(reader, strategy)->text;

    if (string_is(text, "io.confluent.kafka.serializers.subject.RecordNameStrategy")) {
        return SUBJECT_RECORD_NAME;
    }
    return string_is(text, "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy") ? SUBJECT_TOPIC_RECORD_NAME
                                                                                             : SUBJECT_TOPIC_NAME;
}

/* The lower of two limits, of which a negative one is none. */
static int64_t lower_limit(int64_t limit, int64_t outer)
{
    return limit < 0 || (outer >= 0 && outer < limit) ? outer : limit;
}

/* Needs the retention in `config`. */
static void effective_tiering(struct value_reader *reader, struct topic_config *config)
{
    const bool tiered = effective_boolean(reader, "remote.storage.enable");

    config->remote_backup = effective_boolean(reader, "remote.backup.enable");
    config->remote_storage_enable = tiered;
    config->remote_copy_disable = tiered && effective_boolean(reader, "remote.log.copy.disable");
    config->local_retention_bytes = config->retention_bytes;
    config->local_retention_ms = config->retention_ms;
    config->remote_copy_lag_bytes = 0;
    config->remote_copy_lag_ms = 0;
    if (!tiered || config->remote_copy_disable) {
        return;
    }
    config->local_retention_bytes =
        lower_limit(effective_integer(reader, "local.retention.bytes"), config->retention_bytes);
    config->local_retention_ms = lower_limit(effective_integer(reader, "local.retention.ms"), config->retention_ms);
    config->remote_copy_lag_bytes =
        lower_limit(effective_integer(reader, "remote.copy.lag.bytes"), config->local_retention_bytes);
    config->remote_copy_lag_ms =
        lower_limit(effective_integer(reader, "remote.copy.lag.ms"), config->local_retention_ms);
}

void topic_config_effective(const struct topic_config_sources *sources, struct topic_config *config)
{
    struct value_reader reader = {.sources = sources};

    arena_init(&reader.arena, VALUE_ARENA_LIMIT);
    config->durability = effective_durability(&reader);
    config->cleanup_delete = config_value_has(effective(&reader, "cleanup.policy"), STRING("delete"));
    config->cleanup_compact = config_value_has(effective(&reader, "cleanup.policy"), STRING("compact"));
    config->compression_type = effective_compression(&reader);
    config->compression_gzip_level = effective_int32(&reader, "compression.gzip.level");
    config->compression_lz4_level = effective_int32(&reader, "compression.lz4.level");
    config->compression_zstd_level = effective_int32(&reader, "compression.zstd.level");
    config->key_subject = effective_subject(&reader, KEY_VALIDATION, "confluent.key.subject.name.strategy");
    config->value_subject = effective_subject(&reader, VALUE_VALIDATION, "confluent.value.subject.name.strategy");
    config->delete_retention_ms = effective_integer(&reader, "delete.retention.ms");
    config->delivery_headers_enable = effective_boolean(&reader, "delivery.headers.enable");
    config->delivery_max_delay_ms = effective_integer(&reader, "delivery.max.delay.ms");
    config->dead_letter_enable = effective_boolean(&reader, "errors.deadletterqueue.group.enable");
    config->file_delete_delay_ms = effective_integer(&reader, "file.delete.delay.ms");
    config->flush_messages = effective_integer(&reader, "flush.messages");
    config->flush_ms = effective_integer(&reader, "flush.ms");
    config->index_interval_bytes = effective_int32(&reader, "index.interval.bytes");
    config->max_compaction_lag_ms = effective_integer(&reader, "max.compaction.lag.ms");
    config->max_decompressed_message_bytes = effective_int32(&reader, "max.decompressed.message.bytes");
    config->max_message_bytes = effective_int32(&reader, "max.message.bytes");
    config->message_timestamp_after_max_ms = effective_integer(&reader, "message.timestamp.after.max.ms");
    config->message_timestamp_before_max_ms = effective_integer(&reader, "message.timestamp.before.max.ms");
    config->message_timestamp_append = string_is(effective(&reader, "message.timestamp.type")->text, "LogAppendTime");
    config->min_cleanable_dirty_ratio = effective(&reader, "min.cleanable.dirty.ratio")->number;
    config->min_compaction_lag_ms = effective_integer(&reader, "min.compaction.lag.ms");
    config->min_insync_replicas = effective_min_isr(&reader);
    config->preallocate = effective_boolean(&reader, "preallocate");
    config->retention_bytes = effective_integer(&reader, "retention.bytes");
    config->retention_ms = effective_integer(&reader, "retention.ms");
    config->segment_bytes = effective_int32(&reader, "segment.bytes");
    config->segment_index_bytes = effective_int32(&reader, "segment.index.bytes");
    config->segment_jitter_ms = effective_integer(&reader, "segment.jitter.ms");
    config->segment_ms = effective_integer(&reader, "segment.ms");
    config->unclean_leader_election_enable = effective_boolean(&reader, "unclean.leader.election.enable");
    config->registry_managed = effective_boolean(&reader, REGISTRY_MANAGED);
    effective_tiering(&reader, config);
    arena_deinit(&reader.arena);
}

int64_t topic_config_integer(const struct topic_config_sources *sources, const char *name)
{
    struct value_reader reader = {.sources = sources};
    int64_t integer;

    arena_init(&reader.arena, VALUE_ARENA_LIMIT);
    integer = effective_integer(&reader, name);
    arena_deinit(&reader.arena);
    return integer;
}

int32_t topic_config_min_isr(const struct topic_config_sources *sources)
{
    struct value_reader reader = {.sources = sources};

    arena_init(&reader.arena, VALUE_ARENA_LIMIT);
    const int32_t minimum = effective_min_isr(&reader);

    arena_deinit(&reader.arena);
    return minimum;
}

int64_t topic_config_backup_retention_ms(const struct topic_config_sources *sources)
{
    const int64_t wanted_ms = topic_config_integer(sources, "remote.backup.retention.ms");
    const int64_t own_ms = config_int32(sources->config, REPORTED_BACKUP_INTERVAL);
    const int64_t reported_ms = reported_largest(sources->image, REPORTED_BACKUP_INTERVAL);
    /* The nodes delete the backups, so the time that a user is told must follow their files. No node keeps less. */
    const bool own_counts = reported_ms < 0 || (sources->broker_id >= 0 && own_ms > reported_ms);
    const int64_t interval_ms = own_counts ? own_ms : reported_ms;

    return wanted_ms > interval_ms ? wanted_ms : interval_ms;
}

int64_t topic_config_undelete_ms(const struct topic_config_sources *sources)
{
    const int64_t wanted_ms = topic_config_integer(sources, "remote.undelete.ms");
    const int64_t cap_ms = node_config_number(sources, "log.remote.undelete.max.ms");

    return cap_ms >= 0 && cap_ms < wanted_ms ? cap_ms : wanted_ms;
}

/* Neither config has a default outside the topic. */
static bool has_schema_validation(const struct topic_config_sources *sources)
{
    return string_is(topic_value(sources, STRING(KEY_VALIDATION)), "true") ||
           string_is(topic_value(sources, STRING(VALUE_VALIDATION)), "true");
}

struct string topic_with_schema_validation(const struct image *image)
{
    for (size_t i = 0; i < image_config_resource_count(image, CONFIG_TOPIC); i++) {
        const struct topic_config_sources sources = {.image = image,
                                                     .topic = image_config_resource_at(image, CONFIG_TOPIC, i)};

        if (has_schema_validation(&sources)) {
            return sources.topic;
        }
    }
    return STRING_NULL;
}

/* Why the topic cannot have the schema validation that is set on it, or NULL. */
static const char *schema_validation_obstacle(const struct topic_config_sources *sources)
{
    if (!has_schema_validation(sources)) {
        return NULL;
    }
    if (topic_name_internal(sources->topic) || string_is(sources->topic, "_schemas")) {
        return "is not for internal topics or for _schemas, whose records have no schema ids";
    }
    return NULL;
}

bool topic_is_managed_by_registry(const struct image *image, struct string topic)
{
    return string_is(image_config(image, CONFIG_TOPIC, topic, STRING(REGISTRY_MANAGED)), "true");
}

/* The configs must be the topic's own, so that no change of a default weakens it. */
const char *topic_config_registry_obstacle(const struct topic_config_sources *sources)
{
    const struct topic_image *topic = image_topic_by_name(sources->image, sources->topic);

    if (!string_is(sources->topic, "_schemas") || (topic != NULL && topic_image_partition_count(topic) != 1)) {
        return "the topic _schemas, with one partition";
    }
    return string_is(topic_value(sources, STRING("cleanup.policy")), "compact") &&
                   string_is(topic_value(sources, STRING("durability")), "fsync") &&
                   string_is(topic_value(sources, STRING("unclean.leader.election.enable")), "false")
               ? NULL
               : "cleanup.policy=compact, durability=fsync and unclean.leader.election.enable=false on the topic";
}

enum status topic_config_agree(const struct topic_config_sources *sources, struct config_problem *problem)
{
    const int64_t least = topic_config_integer(sources, "min.compaction.lag.ms");
    const int64_t most = topic_config_integer(sources, "max.compaction.lag.ms");
    const char *obstacle = compaction_obstacle(sources);
    const char *no_validation = schema_validation_obstacle(sources);

    if (string_is(topic_value(sources, STRING(REGISTRY_MANAGED)), "true") &&
        topic_config_registry_obstacle(sources) != NULL) {
        return config_invalid(problem, "the schema registry (" REGISTRY_MANAGED ") needs %s",
                              topic_config_registry_obstacle(sources));
    }
    if (no_validation != NULL) {
        return config_invalid(problem, "schema validation %s", no_validation);
    }
    if (obstacle != NULL && topic_config_policy_has(topic_value(sources, STRING("cleanup.policy")), "compact")) {
        return config_invalid(problem, "%s cannot be combined with cleanup.policy=compact, which could remove "
                                       "records that are still to be delivered", obstacle);
    }
    if (least <= most) {
        return STATUS_OK;
    }
    return config_invalid(problem,
                          "min.compaction.lag.ms (%" PRId64 ") is greater than max.compaction.lag.ms (%" PRId64 ")",
                          least, most);
}

enum topic_durability topic_config_durability(const struct topic_config_sources *sources)
{
    struct value_reader reader = {.sources = sources};
    enum topic_durability durability;

    arena_init(&reader.arena, VALUE_ARENA_LIMIT);
    durability = effective_durability(&reader);
    arena_deinit(&reader.arena);
    return durability;
}

static struct string node_config_text(const struct topic_config_sources *sources, const char *key)
{
    const struct string name = string_of(key);
    char own[BROKER_NAME_MAX];
    struct string text;

    snprintf(own, sizeof(own), "%" PRId32, sources->broker_id);
    text = image_config(sources->image, CONFIG_BROKER, string_of(own), name);
    if (text.data == NULL) {
        text = image_config(sources->image, CONFIG_BROKER, STRING(""), name);
    }
    return text.data != NULL ? text : config_find(sources->config, name)->value.text;
}

bool node_config_flag(const struct topic_config_sources *sources, const char *key)
{
    const struct string text = node_config_text(sources, key);

    return text.size > 0 && (text.data[0] == 't' || text.data[0] == 'T');
}

int64_t node_config_number(const struct topic_config_sources *sources, const char *key)
{
    const struct string text = node_config_text(sources, key);
    char digits[64];
    double value;

    snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(text));
    value = strtod(digits, NULL);
    return value < (double)INT64_MAX ? (int64_t)value : INT64_MAX;
}
