/* The options and examples of `millrace consume`. */
#ifndef CLI_CONSUME_OPTIONS_H
#define CLI_CONSUME_OPTIONS_H

#include "cli/text/command.h"

/* The options that select records, which every command that opens a record_view must have. */
#define SEARCH_OPTIONS                                                                                                 \
    {"key", 'k', "TEXT", "only records with exactly this key" MAY_BE_REPEATED},                                        \
        {"key-base64", 0, "BASE64", "like --key, for a binary key" MAY_BE_REPEATED},                                   \
        {"contains", 0, "TEXT", "only records whose value contains this text" MAY_BE_REPEATED},                        \
        {"header", 'H', "TEXT", "only records with a header whose NAME=VALUE contains this text" MAY_BE_REPEATED},     \
    {                                                                                                                  \
        "where", 0, "FILTER", "only records whose fields match, such as 'city = Bern or total > 100'" MAY_BE_REPEATED  \
    }

extern const struct option consume_options[];
extern const struct example consume_examples[];

#endif
