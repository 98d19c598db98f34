/* The manifests and pages that a shard holds in memory. A name never gets other contents, so no entry is stale. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/trace/trace.h"
#include "storage-node/tier/tier_private.h"

/* The entry that was used last stays even if it alone is larger. */
#define MANIFESTS_BYTES_MAX THRESHOLD("tier.manifest_bytes", (size_t)8 << 20, 20000, 100000)
/* Entries that were used so recently stay beyond that limit, up to this multiple of it. A reader of many partitions
 * needs a manifest and a page of each, and their loads would otherwise evict each other before they are read. */
#define MANIFESTS_IN_USE_NS (5 * NS_PER_SECOND)
#define MANIFESTS_IN_USE_FACTOR 16
#define MANIFESTS_FAILURE_NS NS_PER_SECOND

struct manifest_entry {
    struct list link; /* in `loading` or `loaded` */
    struct tier *tier;
    struct object_entry source; /* of a manifest, only the name */
    bool is_page;
    enum status status; /* PENDING while it loads */
    uint64_t loaded_ns;
    uint64_t used_ns;
    struct manifest manifest;
    struct object_list page;
    struct list waiters; /* of struct partition_wait */
    struct store_task task;
};

static uint64_t manifest_entry_hash(const struct store_name *name)
{
    return hash_bytes(name->text, strlen(name->text));
}

static bool manifest_entry_is(const void *value, const void *key)
{
    return strcmp(((const struct manifest_entry *)value)->source.name.text, key) == 0;
}

static size_t manifest_entry_bytes(const struct manifest_entry *entry)
{
    return sizeof(*entry) + manifest_memory(&entry->manifest) + (entry->page.count * sizeof(*entry->page.entries));
}

static struct manifest_entry *manifest_entry_find(const struct tier *tier, const struct store_name *name)
{
    return tier != NULL ? map_find(&tier->manifests.entries, manifest_entry_hash(name), manifest_entry_is, name->text)
                        : NULL;
}

static struct manifest_entry *manifest_entry_create(struct tier *tier, const struct object_entry *source, bool is_page)
{
    struct manifest_entry *entry = memory_alloc_zero(1, sizeof(*entry));

    entry->tier = tier;
    entry->source = *source;
    entry->is_page = is_page;
    entry->status = STATUS_PENDING;
    list_init(&entry->waiters);
    list_append(&tier->manifests.loading, &entry->link);
    map_insert(&tier->manifests.entries, manifest_entry_hash(&source->name), entry);
    return entry;
}

static void manifest_entry_free(struct tier_manifests *manifests, struct manifest_entry *entry)
{
    ASSERT(entry->status != STATUS_PENDING && list_empty(&entry->waiters));
    manifests->bytes -= manifest_entry_bytes(entry);
    (void)map_remove(&manifests->entries, manifest_entry_hash(&entry->source.name), entry);
    list_remove(&entry->link);
    manifest_deinit(&entry->manifest);
    object_list_deinit(&entry->page);
    memory_free(entry);
}

void tier_manifests_trim(struct tier *tier)
{
    struct tier_manifests *manifests = &tier->manifests;
    struct list *link = manifests->loaded.next;

    while (manifests->bytes > MANIFESTS_BYTES_MAX && link->next != &manifests->loaded) {
        struct manifest_entry *entry = LIST_ENTRY(link, struct manifest_entry, link);

        if (env_now_ns(tier->env) - entry->used_ns < MANIFESTS_IN_USE_NS &&
            manifests->bytes <= MANIFESTS_BYTES_MAX * MANIFESTS_IN_USE_FACTOR) {
            return;
        }
        link = link->next;
        manifest_entry_free(manifests, entry);
    }
}

static void manifest_entry_loaded(struct manifest_entry *entry, enum status status)
{
    struct tier_manifests *manifests = &entry->tier->manifests;

    ASSERT(entry->status == STATUS_PENDING && status != STATUS_PENDING);
    entry->status = status;
    entry->loaded_ns = env_now_ns(entry->tier->env);
    entry->used_ns = entry->loaded_ns;
    list_remove(&entry->link);
    list_append(&manifests->loaded, &entry->link);
    manifests->bytes += manifest_entry_bytes(entry);
    tier_manifests_trim(entry->tier);
}

static enum status manifest_entry_work(struct store_task *task)
{
    struct manifest_entry *entry = CONTAINER_OF(task, struct manifest_entry, task);

    return entry->is_page ? manifest_page_load(task->store, &task->call, &entry->source, &entry->page)
                          : manifest_load(task->store, &task->call, entry->source.name.text, &entry->manifest);
}

static void manifest_entry_done(struct store_task *task, enum status status)
{
    struct manifest_entry *entry = CONTAINER_OF(task, struct manifest_entry, task);
    struct list waiters;
    struct list *link;

    if (status != STATUS_OK && status != STATUS_CLOSED) {
        trace_warn("manifest_load_failed", T_TEXT("why", task->call.problem));
    }
    list_init(&waiters);
    list_move_all(&waiters, &entry->waiters);
    manifest_entry_loaded(entry, status);
    while ((link = list_take_first(&waiters)) != NULL) {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        wait->done(wait, STATUS_OK);
    }
}

static enum status manifest_entry_get(struct shard *shard, const struct object_entry *source, bool is_page,
                                      struct partition_wait *wait, const struct manifest_entry **found)
{
    struct tier *tier = shard->tier;
    struct manifest_entry *entry = manifest_entry_find(tier, &source->name);

    if (tier != NULL && tier->stopping) {
        return STATUS_CLOSED;
    }
    if (entry != NULL && entry->status != STATUS_OK && entry->status != STATUS_PENDING &&
        env_now_ns(tier->env) - entry->loaded_ns >= MANIFESTS_FAILURE_NS) {
        manifest_entry_free(&tier->manifests, entry);
        entry = NULL;
    }
    if (entry == NULL) {
        if (tier == NULL || tier_readable_store(shard) == NULL) {
            return STATUS_UNREACHABLE;
        }
        entry = manifest_entry_create(tier, source, is_page);
        entry->task = (struct store_task){
            .work = manifest_entry_work, .done = manifest_entry_done, .attempts_max = STORE_ATTEMPTS};
        store_task_start(&entry->task, tier->env, tier_readable_store(shard), ENV_LANE_STORE_READ);
    }
    if (entry->status != STATUS_PENDING) {
        entry->used_ns = env_now_ns(tier->env);
        list_remove(&entry->link);
        list_append(&tier->manifests.loaded, &entry->link);
    } else if (wait != NULL) {
        list_remove(&wait->link);
        list_append(&entry->waiters, &wait->link);
    }
    *found = entry;
    return entry->status;
}

enum status tier_manifest(struct shard *shard, const struct store_name *name, struct partition_wait *wait,
                          const struct manifest **manifest)
{
    const struct manifest_entry *entry = NULL;
    const enum status status = manifest_entry_get(shard, &(struct object_entry){.name = *name}, false, wait, &entry);

    *manifest = status == STATUS_OK ? &entry->manifest : NULL;
    return status;
}

enum status tier_page(struct shard *shard, const struct object_entry *entry, struct partition_wait *wait,
                      const struct object_list **page)
{
    const struct manifest_entry *found = NULL;
    const enum status status = manifest_entry_get(shard, entry, true, wait, &found);

    *page = status == STATUS_OK ? &found->page : NULL;
    return status;
}

const struct manifest *tier_peek_manifest(const struct shard *shard, const struct store_name *name)
{
    const struct manifest_entry *entry = manifest_entry_find(shard->tier, name);

    return entry != NULL && entry->status == STATUS_OK ? &entry->manifest : NULL;
}

void tier_manifests_add(struct tier *tier, const struct store_name *name, struct manifest *manifest)
{
    if (manifest_entry_find(tier, name) == NULL) {
        struct manifest_entry *entry = manifest_entry_create(tier, &(struct object_entry){.name = *name}, false);

        entry->manifest = *manifest;
        *manifest = (struct manifest){0};
        manifest_entry_loaded(entry, STATUS_OK);
    }
    manifest_deinit(manifest);
}

void tier_manifests_forget(struct tier *tier, const struct store_name *name)
{
    struct manifest_entry *entry = manifest_entry_find(tier, name);

    if (entry != NULL && entry->status != STATUS_PENDING) {
        manifest_entry_free(&tier->manifests, entry);
    }
}

void tier_manifests_init(struct tier *tier)
{
    map_init(&tier->manifests.entries);
    list_init(&tier->manifests.loaded);
    list_init(&tier->manifests.loading);
}

void tier_manifests_stop(struct tier *tier)
{
    LIST_EACH(link, &tier->manifests.loading)
    {
        store_task_cancel(&LIST_ENTRY(link, struct manifest_entry, link)->task);
    }
}

void tier_manifests_deinit(struct tier *tier)
{
    struct list *link;

    while ((link = list_take_first(&tier->manifests.loaded)) != NULL) {
        manifest_entry_free(&tier->manifests, LIST_ENTRY(link, struct manifest_entry, link));
    }
    ASSERT(tier->manifests.entries.count == 0 && tier->manifests.bytes == 0);
    map_deinit(&tier->manifests.entries);
}
