/* See java_hash_order.h. Java turns a bucket of more than eight entries into a tree, which can change its order. That
 * is too rare to test, so such a bucket is treated as a list here. */
#include "storage-node/coordinator/group/base/java_hash_order.h"

#include "common/base/endian.h"

/* Decodes the next UTF-8 character. Each invalid byte becomes U+FFFD. */
static uint32_t next_character(struct string text, size_t *at)
{
    static const uint32_t LEAST[] = {0, 0x80, 0x800, 0x10000};
    const uint8_t first = (uint8_t)text.data[(*at)++];
    const size_t more = first < 0x80                    ? 0
                        : first < 0xc2 || first >= 0xf5 ? 4
                        : first < 0xe0                  ? 1
                        : first < 0xf0                  ? 2
                                                        : 3;
    uint32_t character = more == 0 ? first : first & (0x3fU >> more);

    if (more == 4 || text.size - *at < more) {
        return 0xfffd;
    }
    for (size_t i = 0; i < more; i++) {
        const uint8_t next = (uint8_t)text.data[*at + i];

        if ((next & 0xc0) != 0x80) {
            return 0xfffd;
        }
        character = character << 6 | (next & 0x3f);
    }
    if (character < LEAST[more] || character > 0x10ffff || (character >= 0xd800 && character < 0xe000)) {
        return 0xfffd;
    }
    *at += more;
    return character;
}

uint32_t java_hash(struct string text)
{
    uint32_t hash = 0;
    size_t at = 0;

    while (at < text.size) {
        const uint32_t character = next_character(text, &at);

        if (character >= 0x10000) {
            hash = hash * 31 + (0xd800 + ((character - 0x10000) >> 10));
            hash = hash * 31 + (0xdc00 + ((character - 0x10000) & 0x3ff));
        } else {
            hash = hash * 31 + character;
        }
    }
    return hash;
}

uint32_t java_hash_uuid(struct uuid uuid)
{
    const uint64_t both = (uint64_t)load_i64(uuid.data) ^ (uint64_t)load_i64(uuid.data + 8);

    return (uint32_t)(both >> 32) ^ (uint32_t)both;
}

uint32_t java_buckets(uint32_t expected, uint32_t count)
{
    uint32_t places = 1;

    while (places < expected) {
        places *= 2;
    }
    while (count > (uint64_t)places * 3 / 4) {
        places *= 2;
    }
    return places;
}

uint32_t java_buckets_of_copy(uint32_t count, uint32_t most)
{
    const uint32_t expected = (count * 4 + 2) / 3;

    return java_buckets(expected > JAVA_BUCKETS_DEFAULT ? expected : JAVA_BUCKETS_DEFAULT, most);
}

void java_order(const uint32_t *place, int32_t count, uint32_t places, int32_t *order, struct arena *arena)
{
    int32_t *next = arena_need(arena, (size_t)places + 1, sizeof(*next));

    for (int32_t i = 0; i < count; i++) {
        next[place[i] + 1]++;
    }
    for (uint32_t i = 0; i < places; i++) {
        next[i + 1] += next[i];
    }
    for (int32_t i = 0; i < count; i++) {
        order[next[place[i]]++] = i;
    }
}

void java_order_numbers(int32_t *numbers, int32_t count, uint32_t places, struct arena *arena)
{
    const struct arena_mark mark = arena_mark(arena);
    uint32_t *place;
    int32_t *copy;
    int32_t *order;
    int32_t sorted = 1;

    while (sorted < count &&
           java_bucket((uint32_t)numbers[sorted - 1], places) <= java_bucket((uint32_t)numbers[sorted], places)) {
        sorted++;
    }
    if (sorted >= count) {
        return;
    }
    place = arena_need(arena, (size_t)count, sizeof(*place));
    copy = arena_need(arena, (size_t)count, sizeof(*copy));
    order = arena_need(arena, (size_t)count, sizeof(*order));
    for (int32_t i = 0; i < count; i++) {
        place[i] = java_bucket((uint32_t)numbers[i], places);
        copy[i] = numbers[i];
    }
    java_order(place, count, places, order, arena);
    for (int32_t i = 0; i < count; i++) {
        numbers[i] = copy[order[i]];
    }
    arena_rewind(arena, &mark);
}
