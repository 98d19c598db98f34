/* The configuration of one server process: Kafka's keys in a .properties file, over them the environment, over them
 * flags.
 *
 *     --set key=value   >   MILLRACE_KEY in the environment   >   the file   >   the default
 *
 * The environment's name of a key: MILLRACE_ and the key in capitals, '.' as '_', '_' as '__', '-' as '___'; log.dirs
 * is MILLRACE_LOG_DIRS. A key that nobody knows is refused with its line and the nearest known one. Keys that Kafka
 * knows and this server does not are refused if leaving them out would change what the user relies on (TLS, SASL,
 * tiering...), else accepted with a warning. Placeholders are filled in (placeholders.h). Read once at start, then
 * immutable: it may be read from any thread. */
#ifndef CONFIG_CONFIG_H
#define CONFIG_CONFIG_H

#include "common/config/addresses.h"
#include "common/config/config_definition.h"
#include "common/config/machine_defaults.h"
#include "common/config/setting.h"

struct buffer;
struct config;
struct disk;

#define CONFIG_TABLES_MAX 12

struct config_table {
    const struct config_definition *rows;
    size_t count;
};

/* Keys of Kafka that this server has no use for. */
struct config_foreign_key {
    const char *pattern; /* a key, or the start of keys with '*' at the end */
    const char *why;     /* refused: the reason, for people. NULL: accepted with a warning */
};

struct config_pair {
    const char *key;
    const char *value;
};

struct config_schema {
    const struct config_table *tables[CONFIG_TABLES_MAX]; /* NULL behind the last */
    /* keys of the other program: checked and left unused, with a warning; or NULL */
    const struct config_table *other_role;
    const struct config_foreign_key *foreign; /* pattern NULL at the end */
    /* Values with which a refused foreign key is accepted with a warning, as is the empty one; key NULL at the end. */
    const struct config_pair *harmless;
    /* Rules between keys, after all are read; each result goes to config_passes. May be NULL. A key whose value was
     * refused has its default, even a required one: see config_is_refused. */
    void (*check)(struct config *config, struct arena *arena);
};

/* A key of Kafka's that is in none of the tables; NULL: it is not known as one either. */
const struct config_foreign_key *config_foreign_find(const struct config_schema *schema, struct string name);

struct config_inputs {
    struct disk *disk;            /* of the file and of those that placeholders name; may be NULL if path is */
    const char *path;             /* the file, or NULL */
    char *const *environment;     /* "NAME=value", NULL at the end; or NULL. It must outlive the config. */
    const char *const *settings;  /* "key=value" of --set flags */
    size_t setting_count;
    /* Settings whose placeholders the caller has filled in. They are weaker than the sources above. */
    const struct config_setting *filled;
    size_t filled_count;
    bool incomplete;              /* settings may be missing, so each is checked only by itself */
    bool open_keys;               /* also check the files of keys and certificates, on `disk` */
    struct machine_facts machine; /* what some defaults depend on */
    /* Called with each problem, in the order in which they are found. May be NULL. */
    void (*report)(void *context, const char *problem);
    void *context;
};

/* One key and its effective value. */
struct config_entry {
    const struct config_definition *definition;
    struct config_value value;
    struct config_value standard; /* the default's value */
    enum config_source source;
    int line; /* in the file, if the source is the file */
    const char *place;   /* as in struct config_setting */
    const char *written; /* the text with its placeholders; NULL if it had none */
    bool refused; /* a value was given and is invalid; never in a config that config_read returns */
};

/* Shares `schema`, and keeps only the environment of `inputs`. STATUS_INVALID, or what reading the file gave, with
 * `problem` set to the first problem of all that were reported; then *config is NULL. */
MUST_USE enum status config_read(const struct config_schema *schema, const struct config_inputs *inputs,
                                 struct config **config, struct config_problem *problem);
void config_destroy(struct config *config); /* NULL is allowed */

/* The variables that the config was read with, for the placeholders of other files. May be NULL. */
char *const *config_environment(const struct config *config);

/* For a schema's `check`, while the config is being read. */
/* Whether `status` is OK. If not, `problem` is reported and the config will be refused. */
bool config_passes(struct config *config, enum status status, const struct config_problem *problem);
/* Adds a clause about something that is accepted without effect to the config's warnings. Copies `text`. */
void config_warn(struct config *config, const char *text);
/* Replaces the default of a key of the schema. The texts of `value` must outlive the config. */
void config_set_default(struct config *config, const char *name, struct config_value value);
/* Whether an invalid value was given for the key, also for one listener: a rule that depends on it would only report a
 * consequence. */
bool config_is_refused(const struct config *config, const char *name);
/* The disk on which to check the files of keys and certificates; NULL: they are not to be opened. */
struct disk *config_keys_disk(const struct config *config);

/* Values by name; everything returned is borrowed from the config, texts have a zero byte behind them. The name must be
 * in the schema and of the type asked for: asserted. */
bool config_boolean(const struct config *config, const char *name);
int16_t config_int16(const struct config *config, const char *name);
int32_t config_int32(const struct config *config, const char *name);
int64_t config_int64(const struct config *config, const char *name); /* of any of the integer types; not null */
const char *config_string(const struct config *config, const char *name); /* NULL if null */
const struct string *config_list(const struct config *config, const char *name, size_t *count);
bool config_is_null(const struct config *config, const char *name);
bool config_is_given(const struct config *config, const char *name); /* not by default */

/* What holds for one listener: what was given as listener.name.NAME.KEY, else the key's own entry. */
const struct config_entry *config_of_listener(const struct config *config, struct string listener, const char *name);
/* Whether a key of text is not empty, either by itself or for some listener. False for an unknown key. */
bool config_has_text_anywhere(const struct config *config, const char *name);

/* All keys of the schema's tables, ascending by name. */
size_t config_count(const struct config *config);
const struct config_entry *config_at(const struct config *config, size_t index);
const struct config_entry *config_find(const struct config *config, struct string name); /* NULL: no such key */

/* What was accepted but has no effect here, one sentence each, for the log. */
size_t config_warning_count(const struct config *config);
const char *config_warning_at(const struct config *config, size_t index);

/* "key=value  # source", one line per key, for --check-config. Passwords are hidden, and free text is shown with its
 * placeholders. */
void config_print(const struct config *config, struct buffer *into);

#endif
