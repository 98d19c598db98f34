/* See missing_logs.h. */
#include "storage-node/log_dirs/missing_logs.h"

#include "common/base/hash.h"
#include "common/base/memory.h"

static bool missing_is(const void *value, const void *key)
{
    return string_equal(string_of(((const struct missing_log *)value)->name), *(const struct string *)key);
}

/* The hash is keyed because clients choose topic names. */
static uint64_t missing_hash(struct string name)
{
    return hash_keyed(name.data, name.size);
}

static void missing_free(struct missing_log *log)
{
    memory_free(log->name);
    memory_free(log);
}

void missing_logs_deinit(struct map *missing)
{
    struct missing_log *log;
    size_t at = 0;

    while ((log = map_next(missing, &at)) != NULL) {
        missing_free(log);
    }
    map_deinit(missing);
}

void missing_logs_note(struct map *missing, struct string name, uint16_t directory, struct uuid owner, int64_t end)
{
    struct missing_log *log = map_find(missing, missing_hash(name), missing_is, &name);

    if (log == NULL) {
        log = memory_alloc_zero(1, sizeof(*log));
        log->name = memory_copy_text(name.data, name.size);
        map_insert(missing, missing_hash(name), log);
    } else if (uuid_is_zero(log->owner) ? log->end > 0 && log->directory == directory : log->end >= end) {
        log->owner = uuid_is_zero(log->owner) ? owner : log->owner;
        return;
    }
    log->owner = owner;
    log->end = end;
    log->committed = log->committed || uuid_is_zero(owner);
    log->directory = directory;
}

int64_t missing_logs_take(struct map *missing, struct string name, struct uuid owner, bool *committed)
{
    struct missing_log *log = map_find(missing, missing_hash(name), missing_is, &name);
    int64_t end;

    *committed = false;
    if (log == NULL || !uuid_equal(log->owner, owner)) {
        return 0;
    }
    end = log->end;
    *committed = log->committed;
    map_remove(missing, missing_hash(name), log);
    missing_free(log);
    return end;
}
