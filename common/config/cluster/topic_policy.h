/* The cluster's rules for topics, topic.policy.* (docs/topics.md). The controller refuses changes by them, and `doctor`
 * lists the topics that break them. Pure. */
#ifndef CONFIG_TOPIC_POLICY_H
#define CONFIG_TOPIC_POLICY_H

#include "common/config/cluster/topic_config.h"

#define TOPIC_POLICY_PREFIX "topic.policy."

struct topic_policy;

/* A topic as it is, or as it would be. What is 0 or NULL is not judged. */
struct policy_topic {
    struct string name;
    int32_t partitions;
    int32_t replicas;
    /* The effective value of a config as canonical text, which may live in `arena`; null if it is unknown. */
    struct string (*config)(const void *context, const char *key, struct arena *arena);
    const void *context;
};

/* The `config` of a topic whose context is a struct topic_config_sources. */
struct string policy_config_of_sources(const void *sources, const char *key, struct arena *arena);

/* Adds a setting of the cluster to `*policy`, which is created if it is NULL. Copies the value. Settings that are empty
 * or lack TOPIC_POLICY_PREFIX are skipped. STATUS_INVALID with `problem` set if the value is malformed. */
enum status topic_policy_add(struct topic_policy **policy, struct config_image setting, struct config_problem *problem);
/* Compiles the image's policy, so call it once for a request. NULL, which all functions accept, if there is none. */
struct topic_policy *topic_policy_of(const struct image *image);
void topic_policy_destroy(struct topic_policy *policy);

/* Names the first rule that `after` breaks, unless `before` breaks it at least as much; null if there is none.
 * `before` is NULL for a new topic. The text lives in `arena`. */
struct string topic_policy_violation(const struct topic_policy *policy, const struct policy_topic *before,
                                     const struct policy_topic *after, struct arena *arena);
/* Likewise for the deletion of a topic. */
struct string topic_policy_protection(const struct topic_policy *policy, struct string name, struct arena *arena);

#endif
