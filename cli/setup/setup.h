/* What the files of `millrace generate cluster` share. The folder is the only state:
 *
 *     authority.pem, authority.key   the CA; there is no key if the team brings its certificates
 *     USER.password, member.conf     the passwords of member, admin and prometheus; a member's client properties
 *     hosts/HOST/                    the contents of that host's /etc/millrace
 *     prometheus/                    all that Prometheus needs
 *
 * A run plans all files in memory, and writes them only if nothing was wrong. Texts end with a zero byte, and live in
 * the arena. A function that returns false has printed an error line. */
#ifndef CLI_SETUP_H
#define CLI_SETUP_H

#include "cli/client/cli.h"

#define SETUP_HOSTS_MAX 1000
#define SETUP_CONTROLLERS 3
#define SETUP_NODE_HTTP_PORT 9644
#define SETUP_CONTROLLER_HTTP_PORT 9645
#define SETUP_TEXT(setup, ...) (arena_format(&(setup)->arena, __VA_ARGS__).data)

enum setup_role { SETUP_CONTROLLER, SETUP_NODE, SETUP_ROLES };

/* "controller" and "node". */
extern const char *const SETUP_ROLE_NAMES[SETUP_ROLES];

struct setup_host {
    const char *name;
    const char *rack;                    /* may be NULL unless it is `added` */
    const char *properties[SETUP_ROLES]; /* the files' texts; NULL for a role that it lacks */
    int32_t id;                          /* of its node, or else of its controller */
    bool added;                          /* by this run */
    bool named;                          /* on the command line */
};

struct setup_file {
    const char *name; /* within the folder */
    const char *text;
    struct setup_file *next;
};

struct setup {
    struct cli *cli;
    struct arena arena;
    const char *folder;   /* absolute */
    const char *new_name; /* of a new cluster; NULL for an existing one */
    struct setup_host hosts[SETUP_HOSTS_MAX]; /* by id */
    size_t host_count;
    size_t old_count;         /* the first hosts, which the folder had; 0: the cluster is new */
    struct setup_file *files; /* those that change, in the order of writing */
    struct setup_file **files_end;
};

/* folder.c */

/* Sets `folder`, whose parent must exist. */
MUST_USE bool setup_locate(struct setup *setup, const char *path);
/* Moves the buffer's contents into the arena, and frees it. */
const char *setup_take_text(struct setup *setup, struct buffer *text);
/* *text is NULL if the file is missing and not `required`. */
MUST_USE bool setup_read_path(struct setup *setup, const char *path, bool required, const char **text);
/* The same for a file of the folder, as it will be after this run. */
MUST_USE bool setup_read(struct setup *setup, const char *name, bool required, const char **text);
/* Plans to write a file of the folder, unless it has this text. At most once for each name. */
void setup_plan(struct setup *setup, const char *name, const char *text);
/* Writes the planned files, for the owner only. A new folder appears whole or not at all. */
MUST_USE bool setup_write(struct setup *setup);

/* hosts.c. Fills in the hosts of the folder, and then those of the command line. */
MUST_USE bool setup_find_hosts(struct setup *setup);

/* certificates.c. Plans the authority, and the certificates of added hosts and of those to be renewed. */
MUST_USE bool setup_plan_certificates(struct setup *setup);

/* settings.c */

/* The value of a key in the text of a properties file; NULL if either is missing. */
const char *setup_property(struct setup *setup, const char *text, const char *key);
/* The same as a number from 0 to INT32_MAX - SETUP_HOSTS_MAX, or `otherwise`. */
int32_t setup_number(struct setup *setup, const char *text, const char *key, int32_t otherwise);
/* The first host with a node, or NULL. */
const struct setup_host *setup_first_node(const struct setup *setup);
/* Plans the servers' properties and the store's credentials. A new cluster's member.password must be planned. */
MUST_USE bool setup_plan_settings(struct setup *setup);

/* scraping.c. Plans Prometheus's configuration and its copy of the authority, after the servers' properties. */
MUST_USE bool setup_plan_scraping(struct setup *setup);

#endif
