/* What the files audit_*.c share in order to describe a change. Internal to this folder. */
#ifndef RPC_AUDIT_CHANGE_H
#define RPC_AUDIT_CHANGE_H

#include "common/base/map.h"
#include "common/rpc/server/audit/audit_changes.h"

/* Declares `item` for each element of a message's array. */
#define EACH(item, array)                                                                          \
    for (const __typeof__(*(array)) *(item) = (array); array##_count > 0 && (item) < (array) + array##_count; (item)++)

/* Like EACH, for the details of a resource, as far as the record has room for them. */
#define EACH_DETAIL(change, item, array) EACH(item, array) if (change_has_room(change))

/* For the audit_kind of an API with validate_only. */
#define VALIDATES(api) .validate_only = offsetof(struct api##_request, validate_only)

struct change {
    const void *body;
    const void *response;
    const struct image *before; /* the metadata that has the former values; may be NULL */
    struct audit_record *record;
    struct json_writer *json;
    struct arena arena;
    struct map results;
    size_t start;  /* of the resources in the record */
    int16_t error; /* of the request as a whole */
    bool open;     /* a resource's object is open */
    bool failing;  /* the last resource has failed, or counts as such for the size limit */
    bool by_node;  /* see struct audit_kind */
    bool untried;  /* see struct rpc_request */
    uint32_t succeeded;
    uint32_t failed;
    uint32_t omitted; /* of the failed */
    uint32_t unknown;
};

/* Notes the response's error for a resource; `number` tells resources of one name apart. */
void change_note(struct change *change, struct string name, int64_t number, int16_t error);
/* Notes an error of the request as a whole. */
void change_note_whole(struct change *change, int16_t error);
/* For the APIs that accept a repeated resource, so that a record is no larger than the change. */
bool change_is_first_mention(const struct change *change, struct string name, int64_t number);
/* Counts a resource with its noted error, and opens its object for further members. False: it is not listed. */
bool change_resource(struct change *change, const char *type, struct string name);
/* Likewise for a partition. */
bool change_partition(struct change *change, struct string topic, int32_t index);
/* Like change_resource, with an error that the caller has found. */
bool change_outcome(struct change *change, const char *type, struct string name, int16_t error);
/* The noted error; ERROR_NONE if there is none. */
int16_t change_error_of(const struct change *change, struct string name, int64_t number);
uint64_t change_key_hash(struct string name, int64_t number);
/* Whether more may be written about the last resource. */
bool change_has_room(const struct change *change);
/* Opens a member that is an array. */
void change_list(const struct change *change, const char *name);
/* An element of "configs". `former` is written only if the former metadata is known. */
void change_setting(const struct change *change, struct string key, const char *operation, struct string value,
                    struct string former);

#endif
