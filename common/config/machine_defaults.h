/* The defaults that depend on where a server runs: the machine's name, and the bounds that follow its memory
 * (decision 101). Pure. */
#ifndef CONFIG_MACHINE_DEFAULTS_H
#define CONFIG_MACHINE_DEFAULTS_H

#include "common/config/config_definition.h"

#define MACHINE_NAME_KEY "machine.name"
#define MACHINE_NAME_MAX 253
#define MACHINE_NAME_RULE "up to 253 letters, digits, dots, - and _"

/* All zero: nothing is known, and the tables' defaults apply. */
struct machine_facts {
    const char *host_name; /* NULL: unknown */
    uint64_t memory_limit; /* bytes that the process may use; 0: unknown */
};

/* A valid name is not empty, and needs no escaping in a message. */
bool machine_name_is_valid(struct string name);
MUST_USE enum status machine_name_check(const struct config_value *value, struct arena *arena,
                                        struct config_problem *problem);

/* The default of a key on this machine, as text that is static or lives in `arena`; null: the key has none. */
struct string machine_default(const struct machine_facts *facts, const struct config_definition *definition,
                              struct arena *arena);
/* `bytes`, but at most one part in `divisor` of `memory_limit`, unless that is 0. */
int64_t machine_memory_share(uint64_t memory_limit, int64_t bytes, uint32_t divisor);
/* How many event loops a node runs unless num.loops is set. At least 1. */
uint32_t machine_default_loops(uint64_t memory_limit, uint32_t processors);

#endif
