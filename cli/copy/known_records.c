/* See known_records.h. */
#include "cli/copy/known_records.h"

enum known_kind { KNOWN_RECORD, KNOWN_COPIED_KEY, KNOWN_FORMER_KEY };

struct known_entry {
    union {
        int64_t unmatched; /* KNOWN_RECORD: how many equal records are */
        uint64_t last;     /* KNOWN_COPIED_KEY: the hash of its last record */
        int64_t timestamp; /* KNOWN_FORMER_KEY: of its last record */
    };
    /* For KNOWN_COPIED_KEY. */
    bool passed; /* its last record in the target is one that has been judged, so all further ones are new */
    bool doubtful;
};

void known_records_init(struct known_records *known)
{
    *known = (struct known_records){0};
    map_init(&known->entries);
    arena_init(&known->arena, SIZE_MAX / 2);
}

void known_records_deinit(struct known_records *known)
{
    map_deinit(&known->entries);
    arena_deinit(&known->arena);
    buffer_deinit(&known->scratch);
}

static bool hash_suffices(const void *value UNUSED, const void *key UNUSED)
{
    return true;
}

static uint64_t known_hash(struct known_records *known, enum known_kind kind, int32_t partition,
                           const struct record_draft *draft)
{
    const int32_t prefix[] = {kind, partition};

    buffer_clear(&known->scratch);
    buffer_append(&known->scratch, prefix, sizeof(prefix));
    if (kind == KNOWN_RECORD) {
        buffer_append(&known->scratch, &draft->timestamp, sizeof(draft->timestamp));
        record_write(draft, 0, 0, &known->scratch);
    } else {
        buffer_append(&known->scratch, draft->key.data, draft->key.size);
    }
    return hash_keyed(known->scratch.data, known->scratch.size);
}

static struct known_entry *known_find(const struct known_records *known, uint64_t hash)
{
    return map_find(&known->entries, hash, hash_suffices, NULL);
}

/* NULL if there is none, or the record has no key. */
static struct known_entry *known_key(struct known_records *known, enum known_kind kind, int32_t partition,
                                     const struct record_draft *draft)
{
    return draft->key.data != NULL ? known_find(known, known_hash(known, kind, partition, draft)) : NULL;
}

/* A new entry is zeroed. */
static struct known_entry *known_insert(struct known_records *known, uint64_t hash)
{
    struct known_entry *entry = known_find(known, hash);

    if (entry == NULL) {
        entry = arena_need(&known->arena, 1, sizeof(*entry));
        map_insert(&known->entries, hash, entry);
    }
    return entry;
}

bool known_records_add_copied(struct known_records *known, int32_t partition, const struct record_draft *draft)
{
    const uint64_t hash = known_hash(known, KNOWN_RECORD, partition, draft);

    known_insert(known, hash)->unmatched++;
    known->unmatched++;
    if (draft->key.data != NULL) {
        known_insert(known, known_hash(known, KNOWN_COPIED_KEY, partition, draft))->last = hash;
    }
    return known->entries.count <= KNOWN_RECORDS_MAX;
}

bool known_records_add_former(struct known_records *known, int32_t partition, const struct record_draft *draft)
{
    if (draft->key.data != NULL) {
        known_insert(known, known_hash(known, KNOWN_FORMER_KEY, partition, draft))->timestamp = draft->timestamp;
        known->has_former = true;
    }
    return known->entries.count <= KNOWN_RECORDS_MAX;
}

enum known_verdict known_records_judge(struct known_records *known, int32_t partition,
                                       const struct record_draft *draft)
{
    const struct known_entry *former = known->has_former ? known_key(known, KNOWN_FORMER_KEY, partition, draft) : NULL;

    if (former != NULL && former->timestamp >= draft->timestamp) {
        return KNOWN_SUPERSEDED;
    }
    if (known_records_are_matched(known)) {
        return KNOWN_NEW;
    }
    const uint64_t hash = known_hash(known, KNOWN_RECORD, partition, draft);
    struct known_entry *key = known_key(known, KNOWN_COPIED_KEY, partition, draft);
    struct known_entry *record = known_find(known, hash);
    const bool matched = record != NULL && record->unmatched > 0;

    if (matched) {
        record->unmatched--;
        known->unmatched--;
    }
    const bool copied = matched && (key == NULL || !key->passed);

    if (key != NULL) {
        key->passed = !copied || (key->last == hash && record->unmatched == 0);
        known->doubtful -= key->doubtful;
        key->doubtful = copied && key->last != hash;
        known->doubtful += key->doubtful;
    }
    return copied ? KNOWN_COPIED : KNOWN_NEW;
}
