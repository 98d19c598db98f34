/* See schema_index.h. */
#include "storage-node/schemas/schema_index.h"

#include "common/base/endian.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/metadata/topic_name.h"
#include "common/schema/table.h"

#include <stdatomic.h>
#include <stdlib.h>

struct schema_index {
    atomic_size_t references;
    uint64_t *hashes; /* ascending */
    size_t count;
    size_t capacity;
};

/* Hashes only what the strategy's subject depends on. The topic has at most TOPIC_NAME_MAX bytes. */
static uint64_t use_hash(const struct schema_use *use, const struct schema_key *key)
{
    uint8_t bytes[2 + sizeof(key->guid.data) + TOPIC_NAME_MAX];
    size_t size = 2;

    bytes[0] = (uint8_t)use->strategy;
    bytes[1] = use->strategy == SUBJECT_TOPIC_NAME ? (uint8_t)use->part : 0;
    if (key->id != SCHEMA_ID_NONE) {
        store_i32(bytes + size, key->id);
        size += sizeof(key->id);
    } else {
        bytes[1] |= RECORD_PARTS;
        memcpy(bytes + size, key->guid.data, sizeof(key->guid.data));
        size += sizeof(key->guid.data);
    }
    if (use->strategy != SUBJECT_RECORD_NAME) {
        memcpy(bytes + size, use->topic.data, use->topic.size);
        size += use->topic.size;
    }
    return hash_keyed(bytes, size);
}

static void index_add(struct schema_index *index, const struct schema_definition *definition, struct schema_use use)
{
    if (use.topic.size > TOPIC_NAME_MAX) {
        return;
    }
    MEMORY_GROW(index->hashes, index->capacity, index->count + 2);
    index->hashes[index->count++] = use_hash(&use, &(struct schema_key){.id = definition->id});
    if (!uuid_is_zero(definition->guid)) {
        index->hashes[index->count++] = use_hash(&use, &(struct schema_key){.guid = definition->guid});
    }
}

/* A node does not parse Protobuf. A message's name has no hyphen, so whatever follows the subject's last hyphen is
 * taken for one. */
static struct string record_name_of(const struct schema_version *version)
{
    const struct string subject = version->subject;
    size_t at = subject.size;

    if (version->entry->definition.type != SCHEMA_PROTOBUF) {
        return version->entry->record_name;
    }
    while (at > 0 && subject.data[at - 1] != '-') {
        at--;
    }
    const struct string name = {subject.data + at, subject.size - at};

    return string_is(name, "key") || string_is(name, "value") ? STRING_NULL : name;
}

static void index_add_version(struct schema_index *index, const struct schema_version *version)
{
    const struct schema_definition *definition = &version->entry->definition;
    const struct string name = record_name_of(version);
    struct string topic;

    if (schema_name_split(version->subject, '-', STRING("key"), &topic)) {
        index_add(index, definition,
                  (struct schema_use){.topic = topic, .strategy = SUBJECT_TOPIC_NAME, .part = RECORD_KEY});
    } else if (schema_name_split(version->subject, '-', STRING("value"), &topic)) {
        index_add(index, definition,
                  (struct schema_use){.topic = topic, .strategy = SUBJECT_TOPIC_NAME, .part = RECORD_VALUE});
    }
    if (name.size > 0 && string_equal(version->subject, name)) {
        index_add(index, definition, (struct schema_use){.strategy = SUBJECT_RECORD_NAME});
    } else if (schema_name_split(version->subject, '-', name, &topic)) {
        index_add(index, definition, (struct schema_use){.topic = topic, .strategy = SUBJECT_TOPIC_RECORD_NAME});
    }
}

static int hash_compare(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

struct schema_index *schema_index_create(const struct schema_table *table)
{
    struct schema_index *index = memory_alloc_zero(1, sizeof(*index));
    size_t at = 0;

    atomic_init(&index->references, 1);
    for (const struct schema_version *version; (version = schema_table_next(table, &at)) != NULL;) {
        index_add_version(index, version);
    }
    if (index->count > 0) {
        qsort(index->hashes, index->count, sizeof(*index->hashes), hash_compare);
    }
    return index;
}

struct schema_index *schema_index_ref(struct schema_index *index)
{
    if (index != NULL) {
        atomic_fetch_add(&index->references, 1);
    }
    return index;
}

void schema_index_unref(struct schema_index *index)
{
    if (index != NULL && atomic_fetch_sub(&index->references, 1) == 1) {
        memory_free(index->hashes);
        memory_free(index);
    }
}

bool schema_index_allows(const struct schema_index *index, const struct schema_use *use, const struct schema_key *key)
{
    if (index == NULL || index->count == 0 || use->topic.size > TOPIC_NAME_MAX) {
        return false;
    }
    const uint64_t hash = use_hash(use, key);

    return bsearch(&hash, index->hashes, index->count, sizeof(hash), hash_compare) != NULL;
}
