/* A link file: the client properties, NAME.properties in mirror.links.dir, that say where a source cluster is and how
 * to authenticate there. The address and the secrets are in one file, so no request can redirect a password. */
#ifndef MIRROR_LINK_FILE_H
#define MIRROR_LINK_FILE_H

#include "common/client/address.h"
#include "common/client/security.h"

#define LINK_FILE_SUFFIX ".properties"

struct link_file {
    struct address_list bootstrap;
    const char *client_id;
    struct client_security security;
    /* Private. */
    struct property_options properties;
};

/* Reads the link's file, and the files and variables that it names. Blocks. If `current`, which may be NULL, has the
 * same values, its certificates are reloaded instead and `*file` is NULL. STATUS_NOT_FOUND: there is no such file. On
 * failure, `problem` is a text for clients: it quotes no address and no secret. */
MUST_USE enum status link_file_read(const struct placeholder_sources *sources, const char *directory,
                                    struct string name, const uint8_t secret[SASL_SECRET_SIZE],
                                    const struct link_file *current, struct link_file **file,
                                    struct config_problem *problem);
void link_file_destroy(struct link_file *file); /* NULL is allowed */

#endif
