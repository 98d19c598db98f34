/* How strong the internal topics should be by the settings that the nodes have reported, and how strong they are
 * (decision 13). Controllers close the gap; nodes report it to `millrace status`. */
#ifndef CONFIG_INTERNAL_TOPICS_H
#define CONFIG_INTERNAL_TOPICS_H

#include "common/metadata/image.h"

/* With _schemas, which counts only while the built-in schema registry manages it. */
#define INTERNAL_TOPIC_COUNT 4

/* Counts are the least over the topic's partitions. */
struct internal_strength {
    const struct topic_image *topic; /* borrowed from the image */
    const char *factor_key;          /* the node setting for its replication factor */
    int32_t replicas;                /* without those that a reassignment is still adding */
    int32_t replicas_wanted;         /* the largest factor in a file; else the default, but at most one for each node */
    int32_t in_sync;
    int32_t minimum;                 /* its effective min.insync.replicas */
    int32_t minimum_wanted;          /* at most `replicas` */
};

/* Fills *strength for topic number `index`, below INTERNAL_TOPIC_COUNT. False if the topic does not exist, or if a
 * node does not report: its file may ask for less than the default. */
bool internal_topic_strength(const struct image *image, size_t index, struct internal_strength *strength);

#endif
