/* The process heap, in one place: sizes are checked, a request that the system refuses ends the process with a
 * line that says so. Nothing that came from a peer is allocated here before it was held against a limit. */
#ifndef BASE_MEMORY_H
#define BASE_MEMORY_H

#include "common/base/attributes.h"

#include <stddef.h>

/* `size` bytes, contents undefined; never NULL. Size 0 gives a valid pointer too. */
void *memory_alloc(size_t size) MUST_USE;
/* `count` elements of `size` bytes, all zero; the product is checked against overflow. */
void *memory_alloc_zero(size_t count, size_t size) MUST_USE;
/* Like realloc, never NULL; `count` elements of `size` bytes. */
void *memory_resize(void *memory, size_t count, size_t size) MUST_USE;
/* Makes room for `needed` elements in a heap array that has room for `capacity`; both are updated in place, and an
 * empty array is NULL with capacity 0. The capacity at least doubles, so appending takes amortized constant time.
 * Growing invalidates pointers to elements and leaves the new ones undefined. `array` and `capacity` are evaluated
 * more than once. The caller limits `needed` so that twice as much fits the type of `capacity`. */
#define MEMORY_GROW(array, capacity, needed)                                                                           \
    do {                                                                                                               \
        const size_t needed_ = (size_t)(needed);                                                                       \
        const size_t present_ = (size_t)(capacity);                                                                    \
                                                                                                                       \
        if (needed_ > present_) {                                                                                      \
            (capacity) = (__typeof__(capacity))(2 * present_ > needed_ ? 2 * present_ : needed_);                      \
            (array) = memory_resize((array), (size_t)(capacity), sizeof(__typeof__(*(array))));                        \
        }                                                                                                              \
    } while (0)
/* A copy of `size` bytes at `data`. */
void *memory_copy(const void *data, size_t size) MUST_USE;
/* A zero-terminated copy of `size` characters at `text`. */
char *memory_copy_text(const char *text, size_t size) MUST_USE;
/* NULL is allowed. */
void memory_free(void *memory);

/* Sees every block that its thread gets and gives back. Programs have none; the simulator, which runs many programs in
 * one thread, must know what a crashed one leaves behind. The callbacks must not use this header. */
struct memory_watch {
    void (*allocated)(struct memory_watch *watch, void *memory, size_t size);
    void (*freed)(struct memory_watch *watch, void *memory);
};

/* From now on `watch` sees this thread's blocks; NULL ends it. Shares `watch` until then. */
void memory_set_watch(struct memory_watch *watch);

#endif
