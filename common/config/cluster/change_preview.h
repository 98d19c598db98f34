/* What a change of settings means, in words: the old and the new value with units, and which records it deletes. The
 * command line and the console collect the facts with Kafka requests and show these texts. Pure. */
#ifndef CONFIG_CHANGE_PREVIEW_H
#define CONFIG_CHANGE_PREVIEW_H

#include "common/json/json.h"
#include "common/metadata/image.h"
#include "wire/describe_configs.h"

struct setting_change {
    struct string name;
    struct string value; /* as it was given; null: the setting is removed */
    /* Results. The values are canonical; null if unknown, absent or secret. */
    struct string before;
    struct string after;
    const char *text; /* "retention.ms: 7 days (default) -> 7 ms" */
};

struct change_preview {
    enum config_resource type;
    struct string resource; /* empty for the cluster's defaults */
    bool creates;           /* the topic is new, so it has no old values and no records */
    /* DescribeConfigs of all keys, with synonyms: of the resource, or of any node for the cluster's defaults. NULL if
     * there is none; the old values are then unknown. */
    const struct describe_configs_response_results *described;
    struct setting_change *changes;
    size_t count;
    /* Results. */
    const char *warning; /* sentences about the records that will be deleted; NULL if the change deletes none */
    int64_t age_ms;      /* an existing topic loses the records older than this; -1: none by age */
    int64_t size_bytes;  /* each of its partitions is truncated to this size; -1: none by size */
    int64_t estimate;    /* of the records that these two delete; -1: unknown */
    bool topic_is_empty; /* measured, so the warning concerns only future records, as it does for a new topic */
};

/* One partition, for the estimate. Each value is -1 if it is unknown. */
struct partition_extent {
    int64_t start_offset;
    int64_t end_offset;
    int64_t retained_offset; /* of the first record that retention finds younger than age_ms, or else end_offset */
    int64_t size;            /* in bytes */
};

/* Fills in the results, whose texts live in `arena` or are borrowed from the inputs. */
void change_preview_build(struct change_preview *preview, struct arena *arena);
/* Whether the caller should now measure the topic's partitions and call change_preview_estimate. */
bool change_preview_needs_estimate(const struct change_preview *preview);
/* Sets topic_is_empty. For a tighter limit, also sets the estimate and adds it to the warning. The estimate is unknown
 * without partitions, or if one lacks a needed value. */
void change_preview_estimate(struct change_preview *preview, const struct partition_extent *partitions, size_t count,
                             struct arena *arena);
/* Whether the user must confirm the change: it deletes stored records, or may, or endangers an internal topic. */
bool change_preview_needs_confirmation(const struct change_preview *preview);
/* Writes members of an open object: "changes", and "warning" and "estimated_deleted_records" where there are any. */
void change_preview_json(const struct change_preview *preview, struct json_writer *json);

/* Sentences that say what is lost with the records of an internal topic or of _schemas; NULL for any other topic. */
const char *internal_topic_loss(struct string topic);

#endif
