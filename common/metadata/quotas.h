/* The client quotas of an image (KIP-546). Everything returned is borrowed from the image. */
#ifndef METADATA_QUOTAS_H
#define METADATA_QUOTAS_H

#include "common/metadata/image.h"

#define QUOTA_NAME_MAX 1024 /* bytes of a name that AlterClientQuotas accepts */

enum quota_entity_type { QUOTA_USER, QUOTA_CLIENT_ID, QUOTA_IP, QUOTA_ENTITY_TYPES };
enum quota_match { QUOTA_ABSENT, QUOTA_DEFAULT, QUOTA_NAMED };

enum quota_kind {
    QUOTA_PRODUCE,     /* bytes per second */
    QUOTA_FETCH,       /* bytes per second */
    QUOTA_REQUEST,     /* percent of one thread's time */
    QUOTA_MUTATIONS,   /* partitions created or deleted per second */
    QUOTA_CONNECTIONS, /* new connections per second */
    QUOTA_KINDS
};

/* Whom a quota is set for. All zero: no component. */
struct quota_entity {
    struct {
        enum quota_match match;
        struct string name; /* only with QUOTA_NAMED; a user's is without "User:" */
    } components[QUOTA_ENTITY_TYPES];
};

struct quota_image {
    struct quota_entity entity;
    double values[QUOTA_KINDS]; /* 0: not set. At least one is set */
};

/* Kafka's names, as in "client-id" and "producer_byte_rate". The `find` functions return false for an unknown name. */
const char *quota_entity_type_name(enum quota_entity_type type);
const char *quota_kind_name(enum quota_kind kind);
bool quota_entity_type_find(struct string name, enum quota_entity_type *type);
bool quota_kind_find(struct string name, enum quota_kind *kind);
int quota_entity_compare(const struct quota_entity *a, const struct quota_entity *b);

/* Ascending by quota_entity_compare. */
size_t image_quota_count(const struct image *image);
const struct quota_image *image_quota_at(const struct image *image, size_t index);
/* The quotas of exactly this entity; NULL: none. */
const struct quota_image *image_quota(const struct image *image, const struct quota_entity *entity);

/* Adds the ClientQuotaRecord that sets one quota, or removes it if `value` is 0. It borrows the entity's names. */
struct record_list;
void quota_record_add(struct record_list *records, const struct quota_entity *entity, enum quota_kind kind,
                      double value);

#endif
