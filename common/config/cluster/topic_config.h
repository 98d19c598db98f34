/* Topic configs: their definitions, where a topic's value of each comes from, and the values as plain numbers.
 *
 *     set on the topic  >  dynamic, of one broker  >  dynamic, of all brokers  >  the server's file  >  the default
 *
 * Below the topic the keys are the broker's, with its units: retention.ms falls back to log.retention.ms, then
 * log.retention.minutes, then log.retention.hours.
 *
 * For durability, min.insync.replicas and retention, "the file" is what the nodes have reported (reported_settings.h).
 * Some defaults depend on the cluster (safe_defaults.h).
 *
 * Every config that is accepted has its effect. */
#ifndef CONFIG_TOPIC_CONFIG_H
#define CONFIG_TOPIC_CONFIG_H

#include "common/config/config.h"
#include "common/metadata/image.h"
#include "common/metadata/min_isr.h"

#define TOPIC_CONFIG_SYNONYMS_MAX 3

/* A broker key that a topic config falls back to, in the order in which they count. */
struct topic_config_synonym {
    const char *key;   /* NULL: no more */
    int64_t factor;    /* topic value = broker value * factor */
};

struct topic_config_definition {
    struct config_definition definition;
    struct topic_config_synonym synonyms[TOPIC_CONFIG_SYNONYMS_MAX];
};

/* All of them, ascending by name. */
size_t topic_config_count(void);
const struct topic_config_definition *topic_config_at(size_t index);
const struct topic_config_definition *topic_config_find(struct string name); /* NULL: unknown */

/* Judges a value to be set on a topic and gives its canonical text, which lives in `arena`. STATUS_INVALID with
 * `problem` set: unknown keys come with the nearest known one. */
MUST_USE enum status topic_config_check(struct string name, struct string value, struct arena *arena,
                                        struct string *canonical, struct config_problem *problem);
/* Says in `problem` that there is no key `name`. The nearest known one is told to the first few who ask: `hints`, 0 at
 * first, counts for one request. */
void topic_config_unknown(struct string name, int *hints, struct config_problem *problem);

/* The numbers are those of DescribeConfigs. */
enum topic_config_source {
    TOPIC_CONFIG_FROM_TOPIC = 1,
    TOPIC_CONFIG_FROM_BROKER = 2,         /* dynamic, of one broker */
    TOPIC_CONFIG_FROM_BROKER_DEFAULT = 3, /* dynamic, of all brokers */
    TOPIC_CONFIG_FROM_FILE = 4,           /* the server's file, environment or flags */
    TOPIC_CONFIG_FROM_DEFAULT = 5,
    TOPIC_CONFIG_FROM_GROUP = 8,          /* of a consumer group */
};

/* Where values are looked for. Everything is borrowed. */
struct topic_config_sources {
    const struct image *image;
    const struct config *config; /* NULL: only what nodes have reported of their files */
    int32_t broker_id;           /* whose dynamic configs count; -1: nobody's */
    struct string topic;
    const struct config_image *overrides; /* if not NULL: what is set on the topic, instead of what the image says */
    size_t override_count;
    int32_t replicas; /* of a topic that is not in the image yet; 0: the default */
};

/* The present value of a number that may change while a node runs: the node's own, the cluster's, or the file's. */
int64_t node_config_number(const struct topic_config_sources *sources, const char *key);
bool node_config_flag(const struct topic_config_sources *sources, const char *key);

/* One place where a value is set. */
struct topic_config_value {
    struct string key;  /* the topic's or a broker's */
    struct string text; /* canonical, in the topic config's unit */
    enum topic_config_source source;
};

#define TOPIC_CONFIG_VALUES_MAX (1 + 3 * TOPIC_CONFIG_SYNONYMS_MAX + 1)

/* All places where the config has a value, strongest first; the first is the effective one, the last the default. Texts
 * live in `arena` or are borrowed from the sources. Returns their number, at least 1. Values that are out of range now,
 * as a release may change ranges, are passed over. */
size_t topic_config_values(const struct topic_config_sources *sources, const struct topic_config_definition *definition,
                           struct arena *arena, struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX]);

/* The value that a server's file gives the config, in the config's unit and in `arena`; null if it gives none. */
struct string topic_config_of_file(const struct config *config, const struct topic_config_definition *definition,
                                   struct arena *arena);

/* `policy` is a canonical value of cleanup.policy, or null. */
bool topic_config_policy_has(struct string policy, const char *word);
/* What the cleanup.policy `policy` means for the topic. A topic that is tiered, has delivery headers or is for dead
 * letters is never compacted, wherever the policy is set, so for such a topic the result lacks "compact".
 * topic_config_values applies this to the effective value. The result is `policy` or static. */
struct string topic_config_policy(const struct topic_config_sources *sources, struct string policy);

enum topic_durability { TOPIC_DURABILITY_FSYNC, TOPIC_DURABILITY_INTERVAL, TOPIC_DURABILITY_MEMORY };

/* compression.type: the codecs have the numbers of batch attributes. */
enum topic_compression {
    TOPIC_COMPRESSION_PRODUCER = -1, /* keep what the producer chose */
    TOPIC_COMPRESSION_NONE = 0,
    TOPIC_COMPRESSION_GZIP = 1,
    TOPIC_COMPRESSION_SNAPPY = 2,
    TOPIC_COMPRESSION_LZ4 = 3,
    TOPIC_COMPRESSION_ZSTD = 4,
};

/* Under which subject the schema of a key or value must be registered. */
enum subject_strategy {
    SUBJECT_UNCHECKED,        /* schema validation is off */
    SUBJECT_TOPIC_NAME,       /* TOPIC-key or TOPIC-value */
    SUBJECT_RECORD_NAME,      /* the full name of the schema's record */
    SUBJECT_TOPIC_RECORD_NAME /* TOPIC-RECORD */
};

/* A topic's effective configs as values. Names, units and meaning as the keys. */
struct topic_config {
    enum topic_durability durability;
    bool cleanup_delete; /* cleanup.policy has delete */
    bool cleanup_compact;
    enum topic_compression compression_type;
    int32_t compression_gzip_level;
    int32_t compression_lz4_level;
    int32_t compression_zstd_level;
    enum subject_strategy key_subject; /* confluent.key.schema.validation and confluent.key.subject.name.strategy */
    enum subject_strategy value_subject;
    int64_t delete_retention_ms;
    bool delivery_headers_enable;
    int64_t delivery_max_delay_ms;
    bool dead_letter_enable; /* errors.deadletterqueue.group.enable */
    int64_t file_delete_delay_ms;
    int64_t flush_messages;
    int64_t flush_ms;
    int32_t index_interval_bytes;
    int32_t max_decompressed_message_bytes;
    int32_t max_message_bytes;
    int64_t max_compaction_lag_ms;
    int64_t message_timestamp_after_max_ms;
    int64_t message_timestamp_before_max_ms;
    bool message_timestamp_append; /* message.timestamp.type is LogAppendTime */
    double min_cleanable_dirty_ratio;
    int64_t min_compaction_lag_ms;
    int32_t min_insync_replicas; /* may be MIN_ISR_UNSET: see min_isr_for */
    bool preallocate;
    bool remote_backup; /* remote.backup.enable */
    bool remote_storage_enable;
    bool remote_copy_disable; /* remote.log.copy.disable; false unless remote_storage_enable */
    /* The next four are resolved, and -1 means no limit. Local retention is never above the retention, and equals it
     * unless records are being uploaded. Records may be uploaded when either lag is reached, so 0 means no delay. */
    int64_t local_retention_bytes;
    int64_t local_retention_ms;
    int64_t remote_copy_lag_bytes;
    int64_t remote_copy_lag_ms;
    int64_t retention_bytes;
    int64_t retention_ms;
    int32_t segment_bytes;
    int32_t segment_index_bytes;
    int64_t segment_jitter_ms;
    int64_t segment_ms;
    bool unclean_leader_election_enable;
    bool registry_managed;
};

/* The effective configs of sources->topic. A topic that has nothing set, or is not in the image, has the brokers'
 * values. */
void topic_config_effective(const struct topic_config_sources *sources, struct topic_config *config);
/* STATUS_INVALID with `problem` set if two of them contradict each other, or if the topic or the cluster cannot have
 * schema validation. */
MUST_USE enum status topic_config_agree(const struct topic_config_sources *sources, struct config_problem *problem);
/* One of them, which is a number, or a switch: 0 or 1. */
int64_t topic_config_integer(const struct topic_config_sources *sources, const char *name);
/* The topic's min.insync.replicas for min_isr_for. topic_config_values gives the result for its first partition. */
int32_t topic_config_min_isr(const struct topic_config_sources *sources);
/* remote.undelete.ms, capped by log.remote.undelete.max.ms. */
int64_t topic_config_undelete_ms(const struct topic_config_sources *sources);
/* For how long a backup of the topic stays after the next one was written: remote.backup.retention.ms, but at least the
 * interval of the backups. `sources` needs a server's file. */
int64_t topic_config_backup_retention_ms(const struct topic_config_sources *sources);
enum topic_durability topic_config_durability(const struct topic_config_sources *sources);

static inline bool topic_config_validates_schemas(const struct topic_config *config)
{
    return config->key_subject != SUBJECT_UNCHECKED || config->value_subject != SUBJECT_UNCHECKED;
}

/* The name of a topic that has schema validation, borrowed from `image`; null if there is none. */
struct string topic_with_schema_validation(const struct image *image);

/* The config that marks _schemas as the built-in schema registry's, and why it protects the topic. */
#define REGISTRY_MANAGED "schema.registry.managed"
#define REGISTRY_MANAGED_TEXT                                                                                          \
    "The built-in schema registry manages this topic. `millrace schema release` ends that, and its protection."
bool topic_is_managed_by_registry(const struct image *image, struct string topic);
/* What the topic lacks for that mark, as a static text; NULL: nothing. */
const char *topic_config_registry_obstacle(const struct topic_config_sources *sources);

#endif
