/* See properties.h. */
#include "common/client/properties.h"

#include "common/base/memory.h"
#include "common/config/properties.h"

struct string properties_trim(struct string text)
{
    while (text.size > 0 && (text.data[0] == ' ' || text.data[0] == '\t')) {
        text.data++;
        text.size--;
    }
    while (text.size > 0 && strchr(" \t\r\n", text.data[text.size - 1]) != NULL) {
        text.size--;
    }
    return text;
}

void property_options_init(struct property_options *given)
{
    *given = (struct property_options){0};
    arena_init(&given->arena, SIZE_MAX / 2); /* files are bounded one by one */
}

void property_options_add(struct property_options *given, struct string name, struct string value, const char *place)
{
    given->items = memory_resize(given->items, given->count + 1, sizeof(*given->items));
    given->items[given->count++] = (struct config_setting){.name = arena_copy_string(&given->arena, name).data,
                                                           .value = arena_copy_string(&given->arena, value).data,
                                                           .place = place};
}

void property_options_add_weak(struct property_options *given, struct string name, struct string value,
                               const char *place)
{
    property_options_add(given, name, value, place);
    const struct config_setting property = given->items[given->count - 1];

    memmove(given->items + 1, given->items, (given->count - 1) * sizeof(*given->items));
    given->items[0] = property;
}

void property_options_inherit(struct property_options *given, const struct config_setting *property, const char *place)
{
    property_options_add_weak(given, string_of(property->name), string_of(property->value), place);
    given->items[0].written = arena_copy_string(&given->arena, string_of(property->written)).data;
}

/* White space around a value is invisible, and Kafka drops it. sasl.password is not a key of Java's clients, and keeps
 * it, because a profile stores there whatever password was typed. */
static struct string trimmed_value(const char *name, struct string value)
{
    return strcmp(name, "sasl.password") == 0 ? value : properties_trim(value);
}

enum status property_options_add_text(struct property_options *given, const char *path, struct bytes text,
                                      struct config_problem *problem)
{
    struct properties properties;
    const enum status status = properties_parse(text, &given->arena, &properties, problem);

    for (size_t i = 0; status == STATUS_OK && i < properties.count; i++) {
        const struct property *property = &properties.items[i];

        property_options_add(given, property->key, trimmed_value(property->key.data, property->value),
                             arena_format(&given->arena, "%.400s, line %d", path, property->line).data);
        given->items[given->count - 1].line = property->line;
    }
    return status;
}

void property_options_fill(struct property_options *given, const struct placeholder_sources *sources)
{
    placeholders_fill(given->items, given->count, sources, &given->arena);
    for (size_t i = 0; i < given->count; i++) {
        struct config_setting *property = &given->items[i];

        if (property->written != NULL) {
            property->value =
                arena_copy_string(&given->arena, trimmed_value(property->name, string_of(property->value))).data;
        }
    }
}

void property_options_deinit(struct property_options *given)
{
    arena_deinit(&given->arena);
    memory_free(given->items);
    *given = (struct property_options){0};
}

const struct config_setting *property_options_find(const struct property_options *given, const char *name)
{
    const struct config_setting *found = NULL;

    for (size_t i = 0; i < given->count; i++) {
        found = strcmp(given->items[i].name, name) == 0 ? &given->items[i] : found;
    }
    return found;
}

const char *property_options_get(const struct property_options *given, const char *name)
{
    const struct config_setting *found = property_options_find(given, name);

    return found != NULL ? found->value : NULL;
}
