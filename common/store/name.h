/* The names of objects. The numbers in the last component are padded with zeros, so a listing is in their order.
 *
 *     CLUSTER/TOPIC-ID/PARTITION/data/BASE-EPOCH-RANDOM          object.h
 *     CLUSTER/TOPIC-ID/PARTITION/manifest/EPOCH-SEQUENCE-RANDOM  manifest.h
 *     CLUSTER/TOPIC-ID/PARTITION/page/EPOCH-SEQUENCE-RANDOM      a sealed page of a manifest
 *     CLUSTER/cluster/copy/TOPIC-ID/PARTITION/...                the same three, for a whole copy of a local partition
 *     CLUSTER/cluster/metadata/EPOCH-SEQUENCE-RANDOM             a backup of the metadata
 *     CLUSTER/cluster/claim/HISTORY/NUMBER-NONCE                 claim.h
 *     CLUSTER/cluster/marker/ID                                  marker.h */
#ifndef STORE_NAME_H
#define STORE_NAME_H

#include "common/base/uuid.h"
#include "common/env/store.h"

struct store_name {
    char text[STORE_NAME_MAX];
};

enum store_kind { STORE_KIND_DATA, STORE_KIND_MANIFEST, STORE_KIND_PAGE, STORE_KIND_METADATA };

/* The partition that an object belongs to. A backup of the metadata has only `cluster`. */
struct store_location {
    struct uuid cluster;
    struct uuid topic;
    int32_t partition;
    bool copy; /* a whole copy */
};

/* The parts of a name. No number is negative. */
struct store_key {
    struct store_location location;
    enum store_kind kind;
    int32_t epoch;   /* the writer's leader epoch */
    int64_t number;  /* data: the base offset; otherwise a sequence number */
    uint64_t random; /* from env_random; keeps the names of two attempts apart */
};

struct store_name store_name_format(const struct store_key *key);
/* False unless store_name_format gives this name for some key. */
MUST_USE bool store_name_parse(struct string name, struct store_key *key);
/* A copy of `text`, for example from the metadata. False unless store_name_is_valid. */
MUST_USE bool store_name_set(struct store_name *name, struct string text);

struct store_name store_name_of_marker(struct uuid cluster, struct uuid id);
struct store_name store_name_of_claim(const struct store_name *folder, int64_t number, int64_t nonce);

/* Folders for store_list, with their final slash. */
struct store_name store_folder_of_kind(const struct store_location *location, enum store_kind kind);
struct store_name store_folder_of_partition(const struct store_location *location);
struct store_name store_folder_of_topic(const struct store_location *location);
struct store_name store_folder_of_copies(struct uuid cluster);
struct store_name store_folder_of_cluster(struct uuid cluster);
/* Each history of the metadata has its own claims, as it has its own topic ids and backups. */
struct store_name store_folder_of_claims(struct uuid cluster, int32_t history);

#endif
