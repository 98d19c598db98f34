/* Fills in the placeholders of Kafka's config providers, in the settings of servers, commands and links:
 *
 *     ${env:NAME}              an environment variable
 *     ${file:PATH:KEY}         a key of a properties file
 *     ${directory:PATH:NAME}   the contents of a file in a directory; a single line loses its line end
 *     ${$}                     a dollar sign, for a value that contains "${" itself
 *
 * These three providers need no declaration. config.providers.NAME.class gives one of them another name. Any other text
 * from "${" to the next "}" is an error, and so is a provider's placeholder without its "}". A placeholder thus never
 * becomes a value. A result is not scanned again.
 *
 * Call this only for the process's own files, variables and options. Filling in a value from the network would let its
 * sender read this machine's secrets. */
#ifndef CONFIG_PLACEHOLDERS_H
#define CONFIG_PLACEHOLDERS_H

#include "common/base/buffer.h"
#include "common/config/setting.h"

#define PLACEHOLDERS_BYTES_MAX ((size_t)8 << 20) /* of all values of one list, after they are filled in */

struct disk;

struct placeholder_sources {
    char *const *environment; /* "NAME=value", NULL at the end; or NULL */
    /* Appends a file to `text`, or at least more than PROPERTIES_FILE_MAX bytes of it. Returns NULL, or a static text
     * that says why it cannot be read. */
    const char *(*read_file)(struct disk *disk, const char *path, struct buffer *text);
    struct disk *disk; /* for read_file */
};

/* Sources that read files from `disk`. If that is NULL, no file can be read. Both arguments are borrowed. */
struct placeholder_sources placeholder_sources_of(struct disk *disk, char *const *environment);

/* Gives each setting that has placeholders its `written` text, and either its filled-in `value` or a `problem`. No
 * problem quotes a secret. Of several settings with one name, only the last is filled in. New texts live in `arena`,
 * which needs room for twice PLACEHOLDERS_BYTES_MAX. Blocks while it reads files. */
void placeholders_fill(struct config_setting *settings, size_t count, const struct placeholder_sources *sources,
                       struct arena *arena);

/* Whether `value` has a placeholder. */
bool placeholders_occur(const char *value);

/* A text in `arena` that placeholders_fill turns into `value`; `value` itself if it needs no change. */
const char *placeholders_escape(const char *value, struct arena *arena);

/* Whether the key is config.providers.NAME.class or a parameter of such a provider. */
bool placeholders_is_provider_key(struct string name);

#endif
