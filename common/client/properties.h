/* The properties of a Kafka client by their names, from files or a command line. Of equal names the last counts. */
#ifndef KAFKA_PROPERTIES_H
#define KAFKA_PROPERTIES_H

#include "common/config/placeholders.h"

struct property_options {
    struct arena arena; /* of all below */
    struct config_setting *items;
    size_t count;
};

void property_options_init(struct property_options *given);
void property_options_deinit(struct property_options *given);
/* Copies `name` and `value`, and borrows `place`. */
void property_options_add(struct property_options *given, struct string name, struct string value, const char *place);
/* The same for a property that is weaker than all others. */
void property_options_add_weak(struct property_options *given, struct string name, struct string value,
                               const char *place);
/* The same for a property of another list, whose placeholders are not filled in again. */
void property_options_inherit(struct property_options *given, const struct config_setting *property,
                              const char *place);
/* Adds the contents of the properties file at `path`. Fails as properties_parse does, and then adds nothing. */
MUST_USE enum status property_options_add_text(struct property_options *given, const char *path, struct bytes text,
                                               struct config_problem *problem);
/* Fills in the placeholders of all properties. The caller must then look for those that have a `problem`. */
void property_options_fill(struct property_options *given, const struct placeholder_sources *sources);
/* The property that counts, or NULL. It is valid until the list changes. */
const struct config_setting *property_options_find(const struct property_options *given, const char *name);
/* Its value, or NULL. */
const char *property_options_get(const struct property_options *given, const char *name);
/* `text` without blanks at its start, and without blanks and line breaks at its end. */
struct string properties_trim(struct string text);

#endif
