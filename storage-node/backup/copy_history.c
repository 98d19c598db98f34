/* See copy_history.h. */
#include "storage-node/backup/copy_history.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"

/* However old they are, so that there is one to fall back on. */
#define COPIES_KEPT 2
#define NO_COPY UINT32_MAX

struct remembered_object {
    uint64_t digest; /* item_digest */
    uint32_t copy;   /* the index of the newest backup that needs it */
};

/* An item of the inventory, with the newest backup that needs it in either history. */
struct item_use {
    uint32_t before;
    uint32_t after;
};

/* Builds the next history from the previous one. */
struct walk {
    struct copy_survey *survey;
    const struct copy_history *before;
    struct item_use *uses;
    /* For each backup of `before`: the one of `after` that takes over its objects. That is the same backup or, if it is
     * passed over, the next older one, which may share them. */
    uint32_t *heirs;
    struct copy_history after;
    bool retained; /* the next older backup was replaced within the retention */
};

void copy_history_deinit(struct copy_history *history)
{
    memory_free(history->copies);
    memory_free(history->objects);
    *history = (struct copy_history){0};
}

struct tier_copy copy_figures(const struct manifest *manifest)
{
    return (struct tier_copy){.written_ms = manifest->written_ms,
                              .records = manifest->end_offset - manifest->start_offset,
                              .bytes = (int64_t)manifest_bytes(manifest)};
}

bool copy_history_has(const struct copy_history *history, int64_t written_ms)
{
    for (uint32_t i = 0; i < history->copy_count; i++) {
        if (history->copies[i].written_ms == written_ms) {
            return true;
        }
    }
    return false;
}

static uint64_t item_digest(const struct inventory_item *item)
{
    return hash_u64(hash_u64(hash_string(string_of(item->name.text)) ^ item->size) ^ (uint64_t)item->written_ms);
}

/* The previous history counts only if the inventory has every object of it. */
static void walk_recall(struct walk *walk)
{
    const struct store_inventory *inventory = walk->survey->inventory;
    const struct copy_history *before = walk->before;
    size_t found = 0;

    for (size_t i = 0; i < inventory->count; i++) {
        const bool known =
            found < before->object_count && before->objects[found].digest == item_digest(&inventory->items[i]);

        walk->uses[i] = (struct item_use){.before = known ? before->objects[found++].copy : NO_COPY, .after = NO_COPY};
    }
    walk->survey->vanished = found < before->object_count;
    for (size_t i = 0; i < inventory->count && walk->survey->vanished; i++) {
        walk->uses[i].before = NO_COPY;
    }
    for (uint32_t i = 0; i < before->copy_count; i++) {
        walk->heirs[i] = NO_COPY;
    }
}

/* Adds the backup whose manifest is the item `at`, unless a newer manifest has its time. `manifest` is NULL for a
 * remembered backup, whose objects walk_finish marks. */
static void walk_add(struct walk *walk, size_t at, struct tier_copy copy, const struct manifest *manifest)
{
    const struct store_inventory *inventory = walk->survey->inventory;
    const uint32_t index = walk->after.copy_count;

    if (index > 0 && copy.written_ms == walk->after.copies[index - 1].written_ms) {
        return;
    }
    walk->after.copies[walk->after.copy_count++] = copy;
    walk->retained = copy.written_ms >= walk->survey->expired_ms;
    walk->uses[at].after = index;
    for (uint32_t i = 0; manifest != NULL && i < manifest->objects.count; i++) {
        const struct inventory_item *item = store_inventory_find(inventory, manifest->objects.entries[i].name.text);

        ASSERT(item != NULL); /* the backup is complete */
        struct item_use *use = &walk->uses[item - inventory->items];

        use->after = use->after == NO_COPY ? index : use->after;
    }
    if (index == 0 && manifest != NULL) {
        walk->survey->list.end_offset = manifest->end_offset;
    }
    copy_list_add(&walk->survey->list, copy);
}

/* Adds or skips the backup whose manifest is the item `at`, by that manifest's contents. */
static enum status walk_read(struct walk *walk, size_t at, int32_t epoch, struct store *store, struct store_call *call)
{
    struct copy_survey *survey = walk->survey;
    const char *name = survey->inventory->items[at].name.text;
    const bool own = survey->own_name != NULL && strcmp(name, survey->own_name) == 0;
    struct manifest loaded = {0};
    const struct manifest *manifest = own ? survey->own : &loaded;
    const enum status status = own ? STATUS_OK : manifest_load(store, call, name, &loaded);

    if (status == STATUS_OK && whole_copy_is_complete(survey->inventory, manifest)) {
        if (walk->after.copy_count == 0 && survey->newest != NULL) {
            manifest_copy(survey->newest, manifest);
            survey->newest_epoch = epoch;
        }
        walk_add(walk, at, copy_figures(manifest), manifest);
    } else {
        survey->skipped++;
        survey->doubtful |= walk->retained;
    }
    manifest_deinit(&loaded);
    return store_status_is_damage(status) ? STATUS_OK : status;
}

static enum status walk_visit(struct walk *walk, size_t at, struct store *store, struct store_call *call)
{
    const struct copy_survey *survey = walk->survey;
    const uint32_t remembered = walk->uses[at].before;
    const bool first = walk->after.copy_count == 0;
    struct store_key key;

    if (!store_name_parse(string_of(survey->inventory->items[at].name.text), &key) || key.kind != STORE_KIND_MANIFEST) {
        return STATUS_OK;
    }
    if (remembered == NO_COPY) {
        return walk_read(walk, at, key.epoch, store, call);
    }
    walk->heirs[remembered] = walk->after.copy_count;
    walk->uses[at].before = NO_COPY; /* the manifest itself is not inherited */
    if (first && survey->newest != NULL) {
        return walk_read(walk, at, key.epoch, store, call);
    }
    walk_add(walk, at, walk->before->copies[remembered], NULL);
    return STATUS_OK;
}

/* Marks the objects that stay, and remembers them. The arrays of the result have no spare capacity. */
static struct copy_history walk_finish(struct walk *walk)
{
    const struct store_inventory *inventory = walk->survey->inventory;
    struct copy_history history = {.copy_count = walk->after.copy_count};
    size_t count = 0;

    for (size_t i = 0; i < inventory->count; i++) {
        struct item_use *use = &walk->uses[i];

        if (use->before != NO_COPY && walk->heirs[use->before] < use->after) {
            use->after = walk->heirs[use->before];
        }
        walk->survey->kept[i] = use->after < history.copy_count;
        count += walk->survey->kept[i];
    }
    history.copies = memory_alloc_zero(history.copy_count, sizeof(*history.copies));
    history.objects = memory_alloc_zero(count, sizeof(*history.objects));
    for (uint32_t i = 0; i < history.copy_count; i++) {
        history.copies[i] = walk->after.copies[i];
    }
    for (size_t i = 0; i < inventory->count; i++) {
        if (walk->survey->kept[i]) {
            history.objects[history.object_count++] =
                (struct remembered_object){.digest = item_digest(&inventory->items[i]), .copy = walk->uses[i].after};
        }
    }
    return history;
}

enum status copy_survey_run(struct copy_survey *survey, struct copy_history *history, struct store *store,
                            struct store_call *call)
{
    size_t at = survey->inventory->count;
    struct walk walk = {.survey = survey,
                        .before = history,
                        .uses = memory_alloc_zero(at, sizeof(*walk.uses)),
                        .heirs = memory_alloc_zero(history->copy_count, sizeof(*walk.heirs)),
                        .after = {.copies = memory_alloc_zero(at, sizeof(*walk.after.copies))}};
    enum status status = STATUS_OK;

    survey->newest_epoch = -1;
    walk_recall(&walk);
    while (status == STATUS_OK && at > 0 && (walk.after.copy_count < COPIES_KEPT || walk.retained)) {
        status = walk_visit(&walk, --at, store, call);
    }
    if (status == STATUS_OK) {
        const struct copy_history next = walk_finish(&walk);

        copy_history_deinit(history);
        *history = next;
    }
    copy_history_deinit(&walk.after);
    memory_free(walk.heirs);
    memory_free(walk.uses);
    return status;
}
