/* Java's .properties format, which Kafka's files use: one key and value per line.
 *
 *     # comment, also with !          key=value, key: value, key value; blanks around the separator are skipped
 *     log.dirs=/data/a,\              a backslash at the end joins lines, leading blanks of the next are skipped
 *              /data/b                escapes: \t \n \r \f \uXXXX; \ before any other character is that character
 *
 * If a key is repeated, its last value counts. Unlike in Kafka, keys and values are UTF-8 and not ISO 8859-1, and the
 * file may begin with a byte-order mark. A comment may have any encoding. An empty key, a zero byte and a lone
 * surrogate are errors. */
#ifndef CONFIG_PROPERTIES_H
#define CONFIG_PROPERTIES_H

#include "common/config/setting.h"

#define PROPERTIES_FILE_MAX (1024 * 1024) /* bytes */
#define PROPERTIES_COUNT_MAX 2048
#define PROPERTIES_KEY_MAX 256 /* bytes */

struct property {
    struct string key;   /* both with a zero byte behind them, in the arena */
    struct string value;
    int line;          /* where it begins, from 1 */
    int replaced_line; /* of an earlier, different value of the key; 0 if there is none */
    bool beyond_ascii; /* it has characters outside ASCII that are not written as escapes */
};

struct properties {
    struct property *items; /* in the order in which the keys first occur */
    size_t count;
};

/* Everything in `properties` lives in `arena` (which needs room for three times the text and the table). STATUS_INVALID
 * or STATUS_TOO_LARGE with `problem` set to "line 12: ..." and what is wrong. */
MUST_USE enum status properties_parse(struct bytes text, struct arena *arena, struct properties *properties,
                                      struct config_problem *problem);
/* NULL if the key is not there. */
const struct property *properties_get(const struct properties *properties, struct string key);
/* Whether a key looks like a line of base64, as when a PEM block lacks its backslashes. Messages must not quote it, and
 * say PROPERTIES_STRAY_LINE instead. */
bool properties_key_is_stray(struct string key);
#define PROPERTIES_STRAY_LINE "this line is no setting; each line of a value but the last must end with a backslash"
/* The property as a setting of the file at `path`. It borrows the property's texts, and its place lives in `arena`. */
struct config_setting property_setting(const struct property *property, const char *path, struct arena *arena);
/* For a server's file: one sentence in `arena` about repeated keys and values that Kafka reads differently. NULL if
 * there are none. It quotes no value. */
const char *properties_warning(const struct properties *properties, const char *path, struct arena *arena);

#endif
