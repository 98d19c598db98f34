/* The sasl.* settings of a server: the identity and the users that the JAAS text of each listener names. */
#ifndef CONFIG_SASL_CONFIG_H
#define CONFIG_SASL_CONFIG_H

#include "common/config/config.h"
#include "common/sasl/rules.h"

/* What is known of a listener, ours or another's. */
struct sasl_listener {
    struct string name;
    struct sasl_identity identity; /* name null: none */
    struct sasl_member member;
    struct jaas plain;
    struct sasl_rules rules;
};

/* Reads the listener's JAAS text for this mechanism, or else its general one. Without either, *jaas is empty. The
 * strings lie in `arena` or in `config`. STATUS_INVALID, with `problem` set, if the text is malformed. */
MUST_USE enum status sasl_config_jaas(const struct config *config, struct string listener,
                                      enum sasl_mechanism mechanism, struct arena *arena, struct jaas *jaas,
                                      struct config_problem *problem);
/* Fills `name`, `identity` and `plain` of `*login` and clears the rest. The strings lie in `arena` or in `config`.
 * STATUS_INVALID, with `problem` set, if a JAAS text is malformed. */
MUST_USE enum status sasl_config_read(const struct config *config, struct string listener, struct arena *arena,
                                      struct sasl_listener *login, struct config_problem *problem);
/* The names in the `user_NAME` entries of all SASL listeners, each between two newlines, in `arena`. Null: there are
 * none. Names beyond about 30,000 bytes are left out, so that the text fits into a metadata record. */
struct string sasl_config_plain_users(const struct config *config, struct arena *arena);
/* For a schema's check: whether the JAAS text of every SASL listener can be read, whether the settings for
 * OAUTHBEARER are complete where it is offered, and whether there is an identity for the controllers if they require
 * one. */
MUST_USE enum status sasl_config_check(struct config *config, struct arena *arena, struct config_problem *problem);

#endif
