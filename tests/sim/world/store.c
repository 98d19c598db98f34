/* See store.h. Everything here belongs to the simulator, not to a process. */
#include "tests/sim/world/store.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "tests/sim/world/process.h"
#include "tests/sim/world/world.h"

#include <stdio.h>
#include <stdlib.h>

#define CALL_LEAST_NS (500 * UINT64_C(1000))
#define CALL_MOST_NS (30 * NS_PER_MS)
#define OFFLINE_PERIOD 7
#define OFFLINE_REFUSALS 4
#define TIMEOUT_MOST_NS (2 * NS_PER_SECOND)

struct stored_object {
    char name[STORE_NAME_MAX];
    int64_t written_ms;
    enum sim_damage damage;
    uint64_t damage_position;
    size_t size;
    uint8_t data[];
};

/* A put or a removal that has timed out and is still to take effect. */
struct late_call {
    struct list link;
    struct sim_store *store;
    struct stored_object *object; /* owned; of a removal only the name counts */
    bool removes;
};

struct store_handle {
    struct store base;
    struct sim_store *store;
    struct sim_process *process; /* NULL: a test or a checker */
};

struct sim_store {
    struct sim_world *world;
    struct sim_store_faults faults;
    struct stored_object **objects; /* in the order of their names */
    size_t count;
    size_t capacity;
    struct list late_calls;
    void (*removing)(void *context, const char *name);
    void *removing_context;
    const char *protected_folder;
    struct sim_store *replica; /* may be NULL */
    struct store_handle handles[SIM_PROCESSES_MAX + 1];
    struct store_handle offline;
    uint32_t offline_calls;
};

/* --- objects --- */

/* The index of the first object whose name is not less than `name`. */
static size_t objects_seek(const struct sim_store *store, const char *name)
{
    size_t low = 0;
    size_t high = store->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (strcmp(store->objects[middle]->name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct stored_object *objects_find(const struct sim_store *store, const char *name)
{
    const size_t at = objects_seek(store, name);

    return at < store->count && strcmp(store->objects[at]->name, name) == 0 ? store->objects[at] : NULL;
}

static bool objects_have_prefix(const struct sim_store *store, size_t at, const char *prefix)
{
    return at < store->count && strncmp(store->objects[at]->name, prefix, strlen(prefix)) == 0;
}

static struct stored_object *object_create(const char *name, size_t size)
{
    struct stored_object *object = sim_alloc(sizeof(*object) + size);

    (void)snprintf(object->name, sizeof(object->name), "%s", name);
    object->size = size;
    return object;
}

static struct stored_object *object_copy(const struct stored_object *object)
{
    struct stored_object *copy = object_create(object->name, object->size);

    memcpy(copy->data, object->data, object->size);
    return copy;
}

/* Takes `object`. */
static void objects_insert(struct sim_store *store, struct stored_object *object)
{
    const struct stored_object *present = objects_find(store, object->name);
    const size_t at = objects_seek(store, object->name);

    if (present != NULL) {
        if (present->size != object->size || memcmp(present->data, object->data, object->size) != 0) {
            sim_fail(store->world, "object %s is overwritten with other contents", object->name);
        }
        sim_free(object);
        return;
    }
    if (store->count == store->capacity) {
        store->capacity = store->capacity * 2 + 64;
        store->objects =
            (struct stored_object **)realloc((void *)store->objects, store->capacity * sizeof(struct stored_object *));
        ASSERT(store->objects != NULL);
    }
    memmove((void *)(store->objects + at + 1), (void *)(store->objects + at),
            (store->count - at) * sizeof(struct stored_object *));
    store->objects[at] = object;
    store->count++;
    object->written_ms = SIM_WALL_START_MS + (int64_t)(sim_now_ns(store->world) / NS_PER_MS);
    sim_note(store->world, store->count, object->size);
    sim_say(store->world, "store: put %s, %zu bytes", object->name, object->size);
}

static void objects_remove(struct sim_store *store, const char *name)
{
    const size_t at = objects_seek(store, name);

    if (objects_find(store, name) == NULL) {
        return;
    }
    sim_say(store->world, "store: removed %s", name);
    if (store->removing != NULL) {
        store->removing(store->removing_context, name);
    }
    sim_free(store->objects[at]);
    store->count--;
    memmove((void *)(store->objects + at), (void *)(store->objects + at + 1),
            (store->count - at) * sizeof(struct stored_object *));
}

/* Takes `object`. */
static void objects_change(struct sim_store *store, struct stored_object *object, bool removes)
{
    if (store->replica != NULL) {
        objects_change(store->replica, object_copy(object), removes);
    }
    if (removes) {
        objects_remove(store, object->name);
        sim_free(object);
    } else {
        objects_insert(store, object);
    }
}

/* --- faults --- */

static struct store_handle *handle_of(struct store *base)
{
    return CONTAINER_OF(base, struct store_handle, base);
}

static bool handle_suffers(const struct store_handle *handle, uint32_t per_million, const char *situation)
{
    const bool suffers = handle->process != NULL && sim_chance(handle->store->world, per_million);

    if (suffers) {
        sim_reached(handle->store->world, situation);
    }
    return suffers;
}

static enum status handle_time_out(const struct store_handle *handle, struct store_call *call, const char *name)
{
    sim_charge(handle->store->world, sim_between(handle->store->world, 0, TIMEOUT_MOST_NS));
    return store_fail(call, STATUS_TIMEOUT, "the request for %s timed out", name);
}

/* Charges the call's time. Any result but STATUS_OK ends the call without effect. */
static enum status handle_admit(const struct store_handle *handle, struct store_call *call, const char *name)
{
    struct sim_world *world = handle->store->world;
    const struct sim_store_faults *faults = &handle->store->faults;

    if (handle == &handle->store->offline && handle->store->offline_calls++ % OFFLINE_PERIOD < OFFLINE_REFUSALS) {
        return store_fail(call, STATUS_BUSY, "the store is too busy for %s", name);
    }
    if (handle->process == NULL) {
        return STATUS_OK;
    }
    if (world->scene.loop != NULL) {
        sim_fail(world, "a loop of %s waits for the store, for %s", sim_process_name(handle->process), name);
    }
    sim_charge(world, sim_between(world, CALL_LEAST_NS, CALL_MOST_NS));
    if (handle_suffers(handle, faults->slow_per_million, "store: slow call")) {
        sim_charge(world, sim_between(world, 0, faults->slow_ns));
    }
    if (faults->down) {
        sim_reached(world, "store: down");
        return store_fail(call, STATUS_UNREACHABLE, "the store is down, for %s", name);
    }
    if (faults->denied) {
        sim_reached(world, "store: access denied");
        return store_fail(call, STATUS_DENIED, "access to %s is denied", name);
    }
    if (faults->cut_off == handle->process) {
        sim_reached(world, "store: one server cut off");
        return handle_time_out(handle, call, name);
    }
    if (handle_suffers(handle, faults->refuse_per_million, "store: call refused")) {
        return store_fail(call, STATUS_BUSY, "the store is too busy for %s", name);
    }
    return STATUS_OK;
}

static void late_call_land(void *context)
{
    struct late_call *late = context;

    list_remove(&late->link);
    objects_change(late->store, late->object, late->removes);
    sim_free(late);
}

/* A put or a removal that the store has admitted. Takes `object`. */
static enum status handle_change(const struct store_handle *handle, struct store_call *call, const char *name,
                                 struct stored_object *object, bool removes)
{
    struct sim_store *store = handle->store;
    const struct sim_store_faults *faults = &store->faults;
    const bool is_late = handle_suffers(handle, faults->late_per_million,
                                        removes ? "store: removal lands late" : "store: put lands late");

    if (store->protected_folder != NULL && handle->process != NULL && handle->process->isolated &&
        string_starts_with(string_of(name), string_of(store->protected_folder)) && strstr(name, "/claim/") == NULL &&
        strstr(name, "/marker/") == NULL) {
        sim_fail(store->world, "T1: %s %s %s", handle->process->name, removes ? "deletes" : "writes", name);
    }
    if (is_late) {
        struct late_call *late = sim_alloc(sizeof(*late));

        *late = (struct late_call){.store = store, .object = object, .removes = removes};
        list_append(&store->late_calls, &late->link);
        sim_at(store->world, sim_between(store->world, 0, faults->late_ns), late_call_land, late);
    } else {
        objects_change(store, object, removes);
    }
    if (handle_suffers(handle, faults->crash_per_million, "store: caller killed in a call")) {
        sim_process_crash(handle->process, SIM_KILL);
    }
    return is_late || handle_suffers(handle, faults->lose_per_million, "store: response lost")
               ? handle_time_out(handle, call, name)
               : STATUS_OK;
}

/* --- the operations --- */

static enum status handle_put(struct store *base, struct store_call *call, const char *name,
                              const struct store_body *body)
{
    const struct store_handle *handle = handle_of(base);
    const size_t size = (size_t)store_body_size(body);
    const enum status status = handle_admit(handle, call, name);
    struct stored_object *object = NULL;
    struct buffer bytes = {0}; /* the process' memory, because it may crash while it reads a file */

    if (status != STATUS_OK) {
        return status;
    }
    if (handle->process != NULL && handle->store->faults.full) {
        return store_fail(call, STATUS_NO_SPACE, "there is no room for %s", name);
    }
    if (store_body_read(body, 0, buffer_reserve(&bytes, size), size) == STATUS_OK &&
        crc32c(bytes.data, size) == body->crc) {
        object = object_create(name, size);
        memcpy(object->data, bytes.data, size);
    }
    buffer_deinit(&bytes);
    return object != NULL ? handle_change(handle, call, name, object, false)
                          : store_fail(call, STATUS_CORRUPT, "the contents of %s cannot be read or have changed", name);
}

static enum status handle_remove(struct store *base, struct store_call *call, const char *name)
{
    const struct store_handle *handle = handle_of(base);
    const enum status status = handle_admit(handle, call, name);

    if (status == STATUS_OK && handle->process != NULL && handle->store->faults.removals_denied) {
        return store_fail(call, STATUS_DENIED, "the removal of %s is denied", name);
    }
    return status == STATUS_OK ? handle_change(handle, call, name, object_create(name, 0), true) : status;
}

/* In a random rotation of their order; a fault ends it halfway. */
static enum status handle_remove_many(struct store *base, struct store_call *call, const char *const *names,
                                      size_t count)
{
    const size_t first = (size_t)prng_below(sim_prng(handle_of(base)->store->world), count);
    enum status status = handle_remove(base, call, names[first]);

    for (size_t i = 1; i < count && status == STATUS_OK; i++) {
        const char *name = names[(first + i) % count];

        status = handle_change(handle_of(base), call, name, object_create(name, 0), true);
    }
    return status;
}

static enum status object_read(const struct stored_object *object, enum sim_damage damage, struct store_call *call,
                               struct store_range range, struct buffer *into)
{
    const uint64_t position = object->damage_position;
    const size_t size = damage == SIM_DAMAGE_TRUNCATED ? (size_t)position : object->size;
    const size_t count = range.whole ? size : range.size;

    if (range.whole && size > range.size) {
        return store_fail(call, STATUS_TOO_LARGE, "%s is too large", object->name);
    }
    if (range.offset > size || count > size - range.offset) {
        return store_fail(call, STATUS_TRUNCATED, "%s ends before the range", object->name);
    }
    buffer_append(into, object->data + range.offset, count);
    if (damage == SIM_DAMAGE_FLIPPED && position >= range.offset && position - range.offset < count) {
        into->data[into->size - count + (position - range.offset)] ^= (uint8_t)(1U << position % 8);
    }
    return STATUS_OK;
}

static enum status handle_get(struct store *base, struct store_call *call, const char *name, struct store_range range,
                              struct buffer *into)
{
    static const enum sim_damage kinds[] = {SIM_DAMAGE_FLIPPED, SIM_DAMAGE_FLIPPED, SIM_DAMAGE_TRUNCATED,
                                            SIM_DAMAGE_MISSING};
    const struct store_handle *handle = handle_of(base);
    struct sim_store *store = handle->store;
    const enum status status = handle_admit(handle, call, name);
    const struct stored_object *object = objects_find(store, name);
    enum sim_damage damage;

    if (status != STATUS_OK) {
        return status;
    }
    if (object != NULL && object->size > 0 &&
        handle_suffers(handle, store->faults.damage_per_million, "store: object damaged")) {
        struct prng *prng = sim_prng(store->world);
        const uint64_t position = range.offset + prng_below(prng, range.whole ? object->size : range.size);

        (void)sim_store_damage(store, name, kinds[prng_below(prng, ARRAY_COUNT(kinds))], position);
    }
    damage = object != NULL && handle->process != NULL ? object->damage : SIM_DAMAGE_NONE;
    if (object == NULL || damage == SIM_DAMAGE_MISSING) {
        return store_fail(call, STATUS_NOT_FOUND, "there is no object %s", name);
    }
    return object_read(object, damage, call, range, into);
}

static enum status handle_list(struct store *base, struct store_call *call, const char *folder, const char *after,
                               store_visitor visit, void *context)
{
    const struct store_handle *handle = handle_of(base);
    const struct sim_store *store = handle->store;
    const enum status status = handle_admit(handle, call, folder);
    size_t count = status == STATUS_OK ? SIZE_MAX : 0;

    if (status == STATUS_BUSY) {
        count = (size_t)prng_below(sim_prng(store->world), sim_store_count(store, folder) + 1);
    }
    for (size_t at = objects_seek(store, folder); count > 0 && objects_have_prefix(store, at, folder); at++, count--) {
        const struct stored_object *object = store->objects[at];
        const struct store_entry entry = {.name = object->name, .size = object->size, .written_ms = object->written_ms};

        if ((after == NULL || strcmp(object->name, after) > 0) && !visit(context, &entry)) {
            break;
        }
    }
    return status;
}

static const struct store_ops handle_ops = {
    .put = handle_put, .get = handle_get, .list = handle_list, .remove = handle_remove,
    .remove_many = handle_remove_many};

/* --- the whole --- */

struct sim_store *sim_store_create(struct sim_world *world)
{
    struct sim_store *store = sim_alloc(sizeof(*store));

    store->world = world;
    list_init(&store->late_calls);
    return store;
}

void sim_store_destroy(struct sim_store *store)
{
    struct list *link;

    while ((link = list_take_first(&store->late_calls)) != NULL) {
        struct late_call *late = LIST_ENTRY(link, struct late_call, link);

        sim_free(late->object);
        sim_free(late);
    }
    for (size_t i = 0; i < store->count; i++) {
        sim_free(store->objects[i]);
    }
    if (store->replica != NULL) {
        sim_store_destroy(store->replica);
    }
    free((void *)store->objects);
    sim_free(store);
}

struct store *sim_store_of(struct sim_store *store, struct sim_process *process)
{
    struct store_handle *handle = store->handles;

    while (handle->store != NULL && handle->process != process) {
        handle++;
    }
    if (handle->store == NULL) {
        *handle = (struct store_handle){
            .base = {.ops = &handle_ops, .url = "s3://simulated"}, .store = store, .process = process};
    }
    return &handle->base;
}

static void offline_back_off(const struct store_call *call)
{
    ASSERT(call->failures > 0 && call->failures <= OFFLINE_REFUSALS);
}

struct store *sim_store_offline(struct sim_store *store)
{
    store->offline = (struct store_handle){
        .base = {.ops = &handle_ops, .url = "s3://simulated", .offline = {.back_off = offline_back_off}},
        .store = store};
    return &store->offline.base;
}

struct sim_store *sim_store_copy(const struct sim_store *store)
{
    struct sim_store *copy = sim_store_create(store->world);

    for (size_t i = 0; i < store->count; i++) {
        objects_insert(copy, object_copy(store->objects[i]));
    }
    return copy;
}

struct sim_store *sim_store_replicate(struct sim_store *store)
{
    store->replica = sim_store_copy(store);
    return store->replica;
}

void sim_store_divert(struct sim_store *store, struct sim_process *process, struct sim_store *target)
{
    CONTAINER_OF(sim_store_of(store, process), struct store_handle, base)->store = target;
}

void sim_store_faults_set(struct sim_store *store, const struct sim_store_faults *faults)
{
    store->faults = *faults;
}

bool sim_store_damage(struct sim_store *store, const char *name, enum sim_damage damage, uint64_t position)
{
    struct stored_object *object = objects_find(store, name);

    if (object == NULL || position >= object->size) {
        return false;
    }
    sim_say(store->world, "store: %s is damaged", name);
    object->damage = damage;
    object->damage_position = position;
    return true;
}

void sim_store_repair(struct sim_store *store)
{
    for (size_t i = 0; i < store->count; i++) {
        store->objects[i]->damage = SIM_DAMAGE_NONE;
    }
}

bool sim_store_has_late_calls(const struct sim_store *store)
{
    return !list_empty(&store->late_calls);
}

struct bytes sim_store_object(const struct sim_store *store, const char *name)
{
    const struct stored_object *object = objects_find(store, name);

    return object != NULL ? bytes_of(object->data, object->size) : BYTES_NULL;
}

size_t sim_store_count(const struct sim_store *store, const char *prefix)
{
    const size_t first = objects_seek(store, prefix);
    size_t at = first;

    while (objects_have_prefix(store, at, prefix)) {
        at++;
    }
    return at - first;
}

void sim_store_protect(struct sim_store *store, const char *folder)
{
    store->protected_folder = folder;
}

void sim_store_watch(struct sim_store *store, void (*removing)(void *context, const char *name), void *context)
{
    store->removing = removing;
    store->removing_context = context;
}
