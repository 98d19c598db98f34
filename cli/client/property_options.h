/* Client properties as the command line gives them: -X KEY=VALUE, and -X @FILE for a properties file like those of
 * Kafka's programs. In the order of the options; what comes later counts. */
#ifndef CLI_PROPERTY_OPTIONS_H
#define CLI_PROPERTY_OPTIONS_H

#include "cli/text/command.h"
#include "common/base/arena.h"

struct given_property {
    const char *name;
    const char *value;
    const char *place; /* for messages: "-X", or "FILE, line 3" */
};

struct given_properties {
    struct arena arena; /* of all below */
    struct given_property *items;
    size_t count;
};

/* False after an error line: no KEY=VALUE, or a file that cannot be read. For given_properties_deinit in any case. */
MUST_USE bool given_properties_read(const struct arguments *arguments, struct given_properties *given);
/* Adds a property that is weaker than those of the command line; both texts are copied. */
void given_properties_add_weak(struct given_properties *given, struct string name, struct string value,
                               const char *place);
void given_properties_deinit(struct given_properties *given);
/* The value that counts, or NULL. */
const char *given_property(const struct given_properties *given, const char *name);

#endif
