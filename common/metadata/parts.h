/* The parts of an image, for the files of this folder that change or walk them. */
#ifndef METADATA_PARTS_H
#define METADATA_PARTS_H

#include "common/base/buffer.h"
#include "common/metadata/acls.h"
#include "common/metadata/image.h"
#include "common/metadata/ordered.h"
#include "common/metadata/partitions.h"
#include "common/metadata/removals.h"

struct broker_item {
    struct counted counted;
    struct broker_image image; /* everything it points to lies behind this struct, in one allocation */
};

struct controller_item {
    struct counted counted;
    struct controller_image image;
};

/* A topic's name and id never change: topics and the index by id share them. */
struct topic_key {
    struct counted counted;
    struct uuid id;
    struct string name;
};

struct topic_image {
    struct counted counted;
    struct topic_key *key;
    int32_t partition_count;
    uint32_t chunk_count;
    struct partition_chunk **chunks; /* all but the last are full */
};

struct holdings_item {
    struct counted counted;
    struct holdings_image image;
    struct ordered topics; /* of struct topic_key, by id */
};

struct config_key {
    int8_t type; /* an enum config_resource */
    struct string resource;
};

struct config_item {
    struct counted counted;
    struct config_key key;
    size_t count;
    struct config_image *entries; /* ascending by name */
    size_t capacity;              /* of `entries` */
    char *spare;                  /* room for further names and values */
    size_t spare_size;
};

struct feature_item {
    struct counted counted;
    struct feature_image image;
};

struct credential_item {
    struct counted counted;
    struct credential_image image;
    int64_t created_after; /* the image's offset before the credential's first record; -1 if from a snapshot */
};

struct image {
    struct counted counted;
    int64_t offset;
    int32_t epoch;
    int64_t next_producer_id;
    int64_t snapshot_offset; /* see logins.h */
    int64_t revocation_mark; /* see logins.h: the offset of the last such batch, or of the snapshot */
    size_t partition_count;
    uint64_t topic_names_hash;     /* the sum of the hashes of all topic names */
    struct ordered brokers;        /* of struct broker_item, by id */
    struct ordered controllers;    /* of struct controller_item, by id */
    struct ordered topics;         /* of struct topic_image, by name */
    struct ordered topics_by_id;   /* of struct topic_key, by id */
    struct ordered holdings;       /* of struct holdings_item, by id of the node; follows from the partitions */
    struct ordered configs;        /* of struct config_item, by type and resource */
    struct ordered features;       /* of struct feature_item, by name */
    struct ordered credentials;    /* of struct credential_item, by user and mechanism */
    struct ordered quotas;         /* of struct quota_item, by entity */
    struct ordered tokens;         /* of struct token_item, by id */
    struct acl_set *acls;
    struct removals removals;
    /* While records are replayed: the topic that was changed last. It belongs to this image alone, and its partitions
     * come one after the other. NULL: none. */
    struct topic_image *own_topic;
};

extern const struct ordered_type broker_items;
extern const struct ordered_type controller_items;
extern const struct ordered_type topic_items;
extern const struct ordered_type topic_keys;
extern const struct ordered_type holdings_items;
extern const struct ordered_type config_items;
extern const struct ordered_type feature_items;
extern const struct ordered_type credential_items;
extern const struct ordered_type quota_items;
extern const struct ordered_type token_items;

/* Changes. The image belongs to the caller alone; what arguments point to is copied. */

/* Adds the broker or replaces what was registered under its id. */
void image_put_broker(struct image *image, const struct broker_image *broker);
bool image_remove_broker(struct image *image, int32_t id);
void image_put_controller(struct image *image, const struct controller_image *controller);

/* False if the name or the id is taken. */
MUST_USE bool image_add_topic(struct image *image, struct string name, struct uuid id);
/* Its configs go with it. False if there is none. */
MUST_USE bool image_remove_topic(struct image *image, struct uuid id);
/* Sets partition `index` or appends it; `partition` must not point into the image. False if there is no such topic,
 * or if `index` is above its partition count. */
MUST_USE bool image_put_partition(struct image *image, struct uuid topic, int32_t index,
                                  const struct partition_image *partition);

/* For image_put_partition and image_remove_topic: what nodes hold. The first two come before the topic changes. */
void holdings_add(struct image *image, const struct topic_image *topic, const struct partition_image *partition);
void holdings_change(struct image *image, const struct topic_image *topic, const struct partition_image *before,
                     const struct partition_image *after);
/* Partition `index` has left these nodes. */
void holdings_left(struct image *image, const struct topic_image *topic, int32_t index, const int32_t *left,
                   int16_t count);
void holdings_remove(struct image *image, const struct topic_image *topic);

/* A null value removes the entry. */
void image_put_config(struct image *image, enum config_resource type, struct string resource, struct string name,
                      struct string value);
void image_remove_configs(struct image *image, enum config_resource type, struct string resource);
/* Removes the resources of the type whose names begin with `prefix`. */
void image_remove_configs_under(struct image *image, enum config_resource type, struct string prefix);
void image_remove_log_starts(struct image *image, struct uuid topic_id);
/* Level 0 removes it. */
void image_put_feature(struct image *image, struct string name, int16_t level);

/* Adds the credential or replaces the one that the user had for this mechanism. */
void image_put_credential(struct image *image, const struct credential_image *credential);
/* False if there is none. */
MUST_USE bool image_remove_credential(struct image *image, struct string user, int8_t mechanism);

/* An empty set with one reference. */
struct acl_set *acl_set_create(void);
/* False if an equal ACL or one with this id exists. The ACL must be valid. */
MUST_USE bool image_add_acl(struct image *image, const struct stored_acl *stored);
/* False if there is none. */
MUST_USE bool image_remove_acl(struct image *image, struct uuid id);

struct client_quota_record;
/* False if the record names an unknown entity type or key, or sets a value that is not positive. */
MUST_USE bool image_replay_quota(struct image *image, const struct client_quota_record *record);

struct delegation_token_record;
/* Adds the token or replaces the one with its id. */
void image_put_token(struct image *image, const struct delegation_token_record *token);
/* False if there is none. */
MUST_USE bool image_remove_token(struct image *image, struct string id);

/* Copies `text` to *at, the next free byte of the one allocation that an item lives in with all it points to, and moves
 * *at behind it. */
struct string pack_string(char **at, struct string text);

#endif
