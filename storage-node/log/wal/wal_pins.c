/* See wal_pins.h. */
#include "storage-node/log/wal/wal_pins.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

struct wal_pin {
    struct list link;
    struct wal_pins *pins;
    struct file *segment;        /* one reference */
    struct wal_pin_owner *owner; /* NULL: it has left */
    bool covered;                /* the checkpoint in flight began after its last entry */
};

static void pin_free(struct wal_pin *pin)
{
    if (pin->owner != NULL) {
        pin->owner->pin = NULL;
    }
    list_remove(&pin->link);
    pin->pins->count--;
    file_cache_unreserve(pin->pins->cache);
    file_unref(pin->segment);
    memory_free(pin);
}

void wal_pins_init(struct wal_pins *pins, struct file_cache *cache)
{
    pins->cache = cache;
    pins->count = 0;
    pins->error_consumed = false;
    list_init(&pins->all);
    buffer_init(&pins->covered);
}

void wal_pins_clear(struct wal_pins *pins)
{
    struct list *link;

    while ((link = list_take_first(&pins->all)) != NULL) {
        pin_free(LIST_ENTRY(link, struct wal_pin, link));
    }
}

size_t wal_pins_left(const struct wal_pins *pins)
{
    return pins->covered.size / sizeof(struct file *);
}

/* The caller gets the reference. */
static struct file *pins_take_covered(struct wal_pins *pins)
{
    ASSERT(wal_pins_left(pins) > 0);
    pins->covered.size -= sizeof(struct file *);
    return ((struct file **)pins->covered.data)[wal_pins_left(pins)];
}

static void pins_drop_covered(struct wal_pins *pins)
{
    while (wal_pins_left(pins) > 0) {
        file_unref(pins_take_covered(pins));
    }
}

void wal_pins_deinit(struct wal_pins *pins)
{
    pins_drop_covered(pins);
    wal_pins_clear(pins);
    buffer_deinit(&pins->covered);
}

static bool is_pinned(const struct wal_pin_owner *owner, const struct file *segment)
{
    return owner->pin != NULL && owner->pin->segment == segment;
}

bool wal_pins_accept(const struct wal_pins *pins, const struct wal_pin_owner *owner, const struct file *segment)
{
    return is_pinned(owner, segment) || file_cache_can_reserve(pins->cache);
}

void wal_pins_add(struct wal_pins *pins, struct wal_pin_owner *owner, struct file *segment)
{
    if (!is_pinned(owner, segment)) {
        wal_pin_disown(owner);
        owner->pin = memory_alloc(sizeof(*owner->pin));
        *owner->pin = (struct wal_pin){.pins = pins, .segment = file_ref(segment), .owner = owner};
        list_append(&pins->all, &owner->pin->link);
        pins->count++;
        file_cache_reserve(pins->cache);
    }
    owner->pin->covered = false;
}

void wal_pin_disown(struct wal_pin_owner *owner)
{
    if (owner->pin != NULL) {
        owner->pin->owner = NULL;
        owner->pin = NULL;
    }
}

void wal_pin_drop(struct wal_pin_owner *owner)
{
    if (owner->pin != NULL) {
        pin_free(owner->pin);
    }
}

void wal_pins_begin_checkpoint(struct wal_pins *pins)
{
    for (struct list *link = pins->all.next; link != &pins->all;) {
        struct wal_pin *pin = LIST_ENTRY(link, struct wal_pin, link);
        struct file *segment = file_ref(pin->segment);

        link = link->next;
        buffer_append(&pins->covered, (const void *)&segment, sizeof(struct file *));
        pin->covered = true;
        /* The segment may have been deleted. Its last close then frees the blocks, which is work for the worker. */
        if (pin->owner == NULL) {
            pin_free(pin);
        }
    }
}

void wal_pins_move_covered(struct wal_pins *to, struct wal_pins *from)
{
    if (to != from && wal_pins_left(from) > 0) {
        buffer_append(&to->covered, from->covered.data, from->covered.size);
        buffer_clear(&from->covered);
    }
}

static enum status pins_sync_one(struct wal_pins *pins)
{
    struct file *segment = pins_take_covered(pins);
    const bool durable = file_sync(segment) == STATUS_OK;

    file_unref(segment);
    if (!durable) {
        pins_drop_covered(pins);
    }
    return durable ? STATUS_OK : STATUS_IO;
}

enum status wal_pins_sync_some(struct wal_pins *pins, size_t count)
{
    struct file *const *segments = (struct file *const *)pins->covered.data;
    enum status status = STATUS_OK;

    ASSERT(count <= wal_pins_left(pins));
    for (size_t i = wal_pins_left(pins) - count; count > 1 && i < wal_pins_left(pins); i++) {
        file_start_writeback(segments[i], 0, INT32_MAX);
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = pins_sync_one(pins);
    }
    return status;
}

enum status wal_pins_sync(struct wal_pins *pins, struct file *directory, bool *foreign_error)
{
    struct file **segments = (struct file **)pins->covered.data;
    const size_t count = pins->covered.size / sizeof(struct file *);
    const bool synced = count == 0 || file_sync_below(directory) == STATUS_OK;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count; i++) {
        if ((!synced || pins->error_consumed) && status == STATUS_OK && file_sync(segments[i]) != STATUS_OK) {
            status = STATUS_IO;
        }
        file_unref(segments[i]);
    }
    buffer_clear(&pins->covered);
    pins->error_consumed = !synced;
    *foreign_error = !synced && status == STATUS_OK;
    return status;
}

void wal_pins_end_checkpoint(struct wal_pins *pins)
{
    for (struct list *link = pins->all.next; link != &pins->all;) {
        struct wal_pin *pin = LIST_ENTRY(link, struct wal_pin, link);
        struct wal_pin_owner *owner = pin->owner;

        link = link->next;
        if (pin->covered && owner != NULL) {
            pin_free(pin);
            owner->released(owner);
        }
    }
}
