/* The sections of a JAAS file, which a JVM gets by -Djava.security.auth.login.config:
 *
 *     KafkaServer {
 *         org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";
 *         org.apache.kafka.common.security.scram.ScramLoginModule required;
 *     };
 *
 * Any class may be a login module here, because a file also has the sections of other programs. */
#ifndef SASL_JAAS_FILE_H
#define SASL_JAAS_FILE_H

#include "common/base/arena.h"
#include "common/base/status.h"

#define JAAS_SECTIONS_MAX 256

struct jaas_section {
    struct string name;
    /* Its login modules without comments, for jaas_read_for. Zero-terminated. Each token stays on its line, counted
     * from the section's first. */
    struct string text;
    int line; /* of its name, from 1 */
};

struct jaas_file {
    struct jaas_section *sections;
    size_t count;
    /* After a failure: a static message that quotes nothing from the file, and its line. */
    const char *why;
    int line;
};

/* The result lives in `arena`, which needs room for three times the text and the table, and borrows `text`.
 * STATUS_INVALID if Java would not read the file, except that the semicolon after a section may be missing. */
MUST_USE enum status jaas_file_read(struct string text, struct arena *arena, struct jaas_file *file);

#endif
