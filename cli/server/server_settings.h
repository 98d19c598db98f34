/* A list of server settings, and how the environment of a Kafka container becomes one. No I/O. */
#ifndef CLI_SERVER_SETTINGS_H
#define CLI_SERVER_SETTINGS_H

#include "common/base/buffer.h"
#include "common/base/uuid.h"
#include "common/config/config.h"

/* Each key occurs once. A zeroed list with an arena is empty, and nothing but the arena has to be freed. */
struct server_settings {
    struct arena *arena; /* of the items and their texts; its limit must not be reachable */
    struct config_pair *items;
    size_t count;
    size_t capacity;
    const char *notes; /* lines for the user, each ended by a line feed; NULL: none */
};

/* NULL if the key is not set. */
const char *server_settings_get(const struct server_settings *settings, const char *key);
/* Whether the key is set and its value is not empty. */
bool server_settings_has(const struct server_settings *settings, const char *key);
/* Adds or replaces a setting. Both texts are copied. */
void server_settings_set(struct server_settings *settings, struct string key, struct string value);
/* Does nothing if the key is not set. The other items keep their order. */
void server_settings_unset(struct server_settings *settings, const char *key);
/* Adds a line to the notes, which report where the launcher deviates from its input or sees a risk. */
void server_settings_note(struct server_settings *settings, struct string line);
/* Appends the settings as a properties file. */
void server_settings_write(const struct server_settings *settings, struct buffer *out);

/* The definition of `key` in the schema's own tables, or NULL. */
const struct config_definition *server_key_find(const struct config_schema *schema, const char *key);

/* Kafka takes any text as a cluster id, and Millrace needs 16 bytes. Writes their canonical text and returns `id`. Text
 * that is not their base64 form, with or without padding, is hashed. Data on disk depends on this mapping. */
const char *server_cluster_id_of(const char *text, char id[UUID_TEXT_SIZE + 1]);

struct server_environment {
    char *const *variables; /* "NAME=value", NULL at the end */
    /* Appends a small file to `text`. Returns 0 or an errno value. */
    int (*read_file)(const char *path, struct buffer *text);
};

/* NULL if the variable is not set or empty. */
const char *server_variable_get(const struct server_environment *environment, const char *name);

/* Sets what CLUSTER_ID, KAFKA_* and MILLRACE_* say, the last being the strongest. The names of variables that match no
 * key are appended to `unknown`, separated by commas. STATUS_INVALID with `problem` set: a file that a variable names
 * cannot be read, or there are too many settings. */
MUST_USE enum status server_settings_add_environment(struct server_settings *settings,
                                                     const struct server_environment *environment,
                                                     struct buffer *unknown, struct config_problem *problem);

#endif
