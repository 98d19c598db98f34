/* See move_marks.h. */
#include "common/metadata/move_marks.h"

#include <inttypes.h>
#include <stdio.h>

struct string move_mark_key(struct topic_partition partition, char text[MOVE_MARK_KEY_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(text, MOVE_MARK_KEY_SIZE, "%s/%" PRId32, uuid_format(partition.topic_id, id), partition.index);
    return string_of(text);
}

struct string move_mark(const struct image *image, struct uuid topic_id, int32_t index)
{
    char text[MOVE_MARK_KEY_SIZE];

    return image_config(image, CONFIG_BROKER, MOVE_MARK_RESOURCE,
                        move_mark_key((struct topic_partition){topic_id, index}, text));
}

size_t move_mark_count(const struct image *image)
{
    return image_config_count(image, CONFIG_BROKER, MOVE_MARK_RESOURCE);
}

/* The decimal number that begins at `from` and ends the text. */
static int32_t read_number(struct string text, size_t from)
{
    uint32_t number = 0;

    for (size_t i = from; i < text.size; i++) {
        number = number * 10 + (uint32_t)(text.data[i] - '0');
    }
    return (int32_t)(number & INT32_MAX);
}

int32_t move_mark_leader(struct string value)
{
    for (size_t i = 0; i < value.size; i++) {
        if (value.data[i] == ' ') {
            return read_number(value, i + 1);
        }
    }
    return -1;
}

static struct topic_partition read_key(struct string key)
{
    struct uuid topic_id;

    if (key.size <= UUID_TEXT_SIZE || uuid_parse((struct string){key.data, UUID_TEXT_SIZE}, &topic_id) != STATUS_OK) {
        return (struct topic_partition){UUID_ZERO, 0};
    }
    return (struct topic_partition){topic_id, read_number(key, UUID_TEXT_SIZE + 1)};
}

struct topic_partition move_mark_at(const struct image *image, size_t index, struct config_image *mark)
{
    *mark = image_config_at(image, CONFIG_BROKER, MOVE_MARK_RESOURCE, index);
    return read_key(mark->name);
}

int32_t rack_mark(const struct image *image, struct uuid topic_id, int32_t index)
{
    char text[MOVE_MARK_KEY_SIZE];
    const struct string key = move_mark_key((struct topic_partition){topic_id, index}, text);

    return read_number(image_config(image, CONFIG_BROKER, RACK_MARK_RESOURCE, key), 0);
}

size_t rack_mark_count(const struct image *image)
{
    return image_config_count(image, CONFIG_BROKER, RACK_MARK_RESOURCE);
}

struct topic_partition rack_mark_at(const struct image *image, size_t index, struct config_image *mark)
{
    *mark = image_config_at(image, CONFIG_BROKER, RACK_MARK_RESOURCE, index);
    return read_key(mark->name);
}

size_t order_mark_count(const struct image *image)
{
    return image_config_count(image, CONFIG_BROKER, ORDER_MARK_RESOURCE);
}

struct topic_partition order_mark_at(const struct image *image, size_t index, struct config_image *mark)
{
    *mark = image_config_at(image, CONFIG_BROKER, ORDER_MARK_RESOURCE, index);
    return read_key(mark->name);
}
