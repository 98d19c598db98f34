/* See subscription.h. All versions of a subscription begin with the version (int16), the number of topics (int32) and
 * their names, each prefixed with its length (int16). */
#include "storage-node/coordinator/group/classic/subscription.h"

#include "common/base/endian.h"
#include "common/base/memory.h"

#include <stdlib.h>

static bool take(struct bytes *rest, size_t size, const uint8_t **at)
{
    if (rest->size < size) {
        return false;
    }
    *at = rest->data;
    rest->data += size;
    rest->size -= size;
    return true;
}

bool subscription_next(struct bytes *rest, int32_t *left, struct string *topic)
{
    const uint8_t *at;
    int16_t size;

    if (*left < 0) {
        if (!take(rest, 6, &at) || load_i32(at + 2) < 0) {
            return false;
        }
        *left = load_i32(at + 2);
    }
    if (*left == 0) {
        return false;
    }
    if (!take(rest, 2, &at)) {
        *left = -1;
        return false;
    }
    size = (int16_t)(at[0] << 8 | at[1]);
    if (size < 0 || !take(rest, (size_t)size, &at)) {
        *left = -1;
        return false;
    }
    *topic = (struct string){(const char *)at, (size_t)size};
    (*left)--;
    return true;
}

static int compare_names(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

/* The distinct topics in ascending order; free with memory_free. NULL if the metadata is malformed. */
static struct string *sorted_topics(struct bytes metadata, size_t *count)
{
    struct bytes rest = metadata;
    struct string *topics;
    struct string topic;
    int32_t left = -1;
    size_t all = 0;

    while (subscription_next(&rest, &left, &topic)) {
        all++;
    }
    if (left < 0) {
        return NULL;
    }
    topics = memory_alloc_zero(all + 1, sizeof(*topics));
    left = -1;
    for (size_t i = 0; i < all; i++) {
        (void)subscription_next(&metadata, &left, &topics[i]);
    }
    qsort(topics, all, sizeof(*topics), compare_names);
    *count = 0;
    for (size_t i = 0; i < all; i++) {
        if (i == 0 || !string_equal(topics[i], topics[*count - 1])) {
            topics[(*count)++] = topics[i];
        }
    }
    return topics;
}

bool subscription_same_topics(struct bytes a, struct bytes b)
{
    size_t a_count = 0;
    size_t b_count = 0;
    struct string *a_topics = sorted_topics(a, &a_count);
    struct string *b_topics = sorted_topics(b, &b_count);
    const bool understood = a_topics != NULL && b_topics != NULL;
    bool same = !understood || a_count == b_count;

    for (size_t i = 0; understood && same && i < a_count; i++) {
        same = string_equal(a_topics[i], b_topics[i]);
    }
    memory_free(a_topics);
    memory_free(b_topics);
    return same;
}
