/* A list of server settings, and how the environment of a Kafka container becomes one. No I/O. */
#ifndef CLI_SERVER_SETTINGS_H
#define CLI_SERVER_SETTINGS_H

#include "common/base/buffer.h"
#include "common/base/uuid.h"
#include "common/config/config.h"
#include "common/config/placeholders.h"

/* Each key occurs once. A zeroed list with an arena is empty, and nothing but the arena has to be freed. */
struct server_settings {
    struct arena *arena; /* of the items and their texts; its limit must not be reachable */
    struct config_setting *items;
    size_t count;
    size_t capacity;
    const char *notes; /* lines for the user, each ended by a line feed; NULL: none */
    const char *problems; /* in the same form: why the server must not start */
};

/* Both are NULL if the key is not set. */
const struct config_setting *server_settings_find(const struct server_settings *settings, const char *key);
const char *server_settings_get(const struct server_settings *settings, const char *key);
/* Whether the key is set and its value is not empty. */
bool server_settings_has(const struct server_settings *settings, const char *key);
/* Adds or replaces a setting, whose texts must last as long as the arena. */
void server_settings_give(struct server_settings *settings, struct config_setting setting);
/* The same for a value that the launcher has derived. Both texts are copied. An equal value keeps its source, and
 * a setting whose placeholder has failed stays, so that the check reports it. */
void server_settings_set(struct server_settings *settings, struct string key, struct string value);
/* Fills in the placeholders, and drops the white space around each value, as the programs do. */
void server_settings_fill(struct server_settings *settings, const struct placeholder_sources *sources);
/* Does nothing if the key is not set. The other items keep their order. */
void server_settings_unset(struct server_settings *settings, const char *key);
/* Adds a line to the notes, which report where the launcher deviates from its input or sees a risk. */
void server_settings_note(struct server_settings *settings, struct string line);
/* Adds a line to the problems, unless it is there already: both roles find the problem of a key that they share. */
void server_settings_fail(struct server_settings *settings, const char *format, ...) PRINTF_LIKE(2, 3);
/* Appends the settings, whose placeholders are filled in, as a properties file that gives the same values. */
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

/* The text of the file at `path` without its last line ends, in the arena. If it cannot be read, returns null and adds
 * a problem that begins with `origin`. */
struct string server_settings_read_file(struct server_settings *settings, const struct server_environment *environment,
                                        const char *origin, const char *path);

/* Sets what CLUSTER_ID, KAFKA_* and MILLRACE_* say, the last being the strongest. The names of variables that match no
 * key are appended to `unknown`, separated by commas. Adds a problem if a file that a variable names cannot be read, or
 * if there are too many settings. */
void server_settings_add_environment(struct server_settings *settings, const struct server_environment *environment,
                                     struct buffer *unknown);

#endif
