/* Writes links, mirror topics and their partitions as ConfigRecords, for the controller. mirror.h reads them.
 *
 * Each field is one key, and is absent while it has its default. A pattern is a key that begins with the name of its
 * list. All functions add only the records that differ from `image`, and copy their strings into the list's arena. */
#ifndef MIRROR_STORED_H
#define MIRROR_STORED_H

#include "common/metadata/records.h"
#include "common/mirror/mirror.h"

enum mirror_list { MIRROR_TOPICS, MIRROR_EXCLUDED_TOPICS, MIRROR_GROUPS, MIRROR_EXCLUDED_GROUPS };

/* Like mirror_link_find, but without the acceptances, which can be too many to read for each topic. */
bool mirror_link_find_patterns(const struct image *image, struct string name, struct arena *arena,
                               struct mirror_link *link);
/* Without the link's lists. */
void mirror_link_store(struct record_list *records, const struct image *image, const struct mirror_link *link);
void mirror_pattern_store(struct record_list *records, const struct image *image, struct string link,
                          enum mirror_list list, const struct mirror_pattern *pattern);
void mirror_pattern_erase(struct record_list *records, const struct image *image, struct string link,
                          enum mirror_list list, struct string text);
void mirror_acceptance_store(struct record_list *records, const struct image *image, struct string link,
                             const struct mirror_acceptance *accepted);
/* The value that a link last gave a config of mirror_config_is_override. Null, or empty when storing: none. */
struct string mirror_override_find(const struct image *image, struct string topic, struct string key,
                                   struct arena *arena);
void mirror_override_store(struct record_list *records, const struct image *image, struct string topic,
                           struct string key, struct string value);
/* Where a mirror that the link has yet to create will begin. */
struct mirror_start {
    int64_t from_ms;         /* -1: at the source's start */
    int32_t partition_count; /* to which that applies */
};
struct mirror_start mirror_start_find(const struct image *image, struct string link, struct string topic,
                                      struct arena *arena);
void mirror_start_store(struct record_list *records, const struct image *image, struct string link,
                        struct string topic, struct mirror_start start);
/* The time for all mirrors that a pattern creates before `until_ms`. */
int64_t mirror_pattern_start_find(const struct image *image, struct string link, struct string pattern, int64_t now_ms,
                                  struct arena *arena);
void mirror_pattern_start_store(struct record_list *records, const struct image *image, struct string link,
                                struct mirror_pattern pattern, int64_t until_ms);
void mirror_topic_store(struct record_list *records, const struct image *image, const struct mirror_topic *topic);
void mirror_partition_store(struct record_list *records, const struct image *image, struct string topic,
                            const struct mirror_partition *partition);
/* For mirror_low_producer_ids_end. The first value stays. */
void mirror_low_producer_ids_store(struct record_list *records, const struct image *image, int64_t end);
/* Removes all keys of a resource. */
void mirror_resource_erase(struct record_list *records, const struct image *image, enum config_resource type,
                           struct string resource);

#endif
