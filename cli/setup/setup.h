/* What the files of `millrace generate cluster` share. The folder is the only state:
 *
 *     authority.pem, authority.key   the CA; there is no key if the team brings its certificates
 *     USER.password, member.conf     the passwords of member, admin and prometheus; a member's client properties
 *     .gitignore                     keeps all of this out of Git
 *     hosts/HOST/                    the contents of that host's /etc/millrace
 *     prometheus/                    all that Prometheus needs
 *     removed/ID-HOST/               the last files of a host that has left; its id is not used again
 *     ca-change/                     while the CA is being changed: see certificates.c
 *     next-steps.txt                 the commands that complete the last --replace, --remove or --restore
 *     earlier/N/                     what the Nth of those runs has overwritten, and undo.sh, which puts it back
 *
 * A run plans all files in memory, and writes them only if nothing was wrong. Texts end with a zero byte, and live in
 * the arena. A function that returns false has printed an error line. */
#ifndef CLI_SETUP_H
#define CLI_SETUP_H

#include "cli/client/cli.h"

#define SETUP_HOSTS_MAX 1000
#define SETUP_CONTROLLERS 3
#define SETUP_NODE_PORT 9092
#define SETUP_CONTROLLER_PORT 9093
#define SETUP_NODE_HTTP_PORT 9644
#define SETUP_CONTROLLER_HTTP_PORT 9645
#define SETUP_NEW_CA "ca-change/new.pem"
#define SETUP_EARLIER "earlier/"
#define SETUP_TEXT(setup, ...) (arena_format(&(setup)->arena, __VA_ARGS__).data)

enum setup_role { SETUP_CONTROLLER, SETUP_NODE, SETUP_ROLES };

/* "controller" and "node". */
extern const char *const SETUP_ROLE_NAMES[SETUP_ROLES];

enum setup_change { SETUP_KEEP, SETUP_REPLACE, SETUP_REMOVE, SETUP_RESTORE };

/* The steps of --change-ca, in their order. */
enum setup_ca_step { SETUP_CA_NONE, SETUP_CA_TRUST, SETUP_CA_ISSUE, SETUP_CA_FINISH, SETUP_CA_STEPS };

/* The values of that option; "" for none. */
extern const char *const SETUP_CA_STEP_NAMES[SETUP_CA_STEPS];

struct setup_host {
    const char *name;
    const char *rack;                    /* may be NULL unless it is `added` */
    const char *before[SETUP_ROLES];     /* the files' texts before this run; NULL for a role that it lacked */
    const char *properties[SETUP_ROLES]; /* the same after this run */
    int32_t id;                          /* of its node, or else of its controller */
    bool added;                          /* by this run */
    bool named;                          /* on the command line */
    bool leaves;                         /* this run removes it, so it has no `properties` */
    bool emptied;                        /* a machine with empty disks takes over its name and ids */
    bool restarts[SETUP_ROLES];          /* that server must read its file again, if it runs */
};

struct setup_file {
    const char *name; /* within the folder */
    const char *text; /* NULL: it is deleted */
    struct setup_file *next;
};

struct setup {
    struct cli *cli;
    struct arena arena;
    const char *folder;       /* absolute */
    const char *folder_given; /* as on the command line */
    const char *new_name;     /* of a new cluster; NULL for an existing one */
    struct setup_host hosts[SETUP_HOSTS_MAX]; /* by id */
    size_t host_count;
    size_t old_count; /* the first hosts, which the folder had; 0: the cluster is new */
    int32_t last_id;  /* the highest that any server has or had */
    enum setup_change change;
    struct setup_host *subject; /* of --replace or --remove, or NULL */
    enum setup_ca_step ca_step;
    struct setup_file *files; /* those that change, in the order of writing */
    struct setup_file **files_end;
    struct setup_file *profiles; /* those that change, by the profile's name */
    const char *profile;         /* the name of one that reaches this cluster, or NULL */
    bool profile_is_new;
    const char *undo; /* the name of the script that undoes this run, or NULL */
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
/* Plans to write a file of the folder, unless it has this text, or to delete it if `text` is NULL. At most once for
 * each name. */
void setup_plan(struct setup *setup, const char *name, const char *text);
/* Where the files of a host that leaves go, within the folder. */
const char *setup_removed_folder(struct setup *setup, const struct setup_host *host);
/* Writes the planned files, for the owner only, and then moves the hosts that leave to removed/. A new folder appears
 * whole or not at all. */
MUST_USE bool setup_write(struct setup *setup);

/* hosts.c */

/* Fills in the hosts of the folder, and then applies the command line: which hosts are added, leave or are emptied. */
MUST_USE bool setup_find_hosts(struct setup *setup);
/* The host whose file a new server of this role copies: the first that had one, if possible among those that stay.
 * NULL if none had. */
const struct setup_host *setup_model(const struct setup *setup, enum setup_role role);
/* How many hosts have this role, as far as it is planned. */
size_t setup_count(const struct setup *setup, enum setup_role role);
/* The id of a server that the host has or had. */
int32_t setup_server_id(struct setup *setup, const struct setup_host *host, enum setup_role role);

/* certificates.c. Plans the authority, the step of its change, and the certificates of added and renewed hosts. */
MUST_USE bool setup_plan_certificates(struct setup *setup);

/* settings.c */

/* The value of a key in the text of a properties file; NULL if either is missing. */
const char *setup_property(struct setup *setup, const char *text, const char *key);
/* The same as a number from 0 to INT32_MAX - SETUP_HOSTS_MAX, or `otherwise`. */
int32_t setup_number(struct setup *setup, const char *text, const char *key, int32_t otherwise);
/* Removes the key's lines, with their continuations, and appends a new one unless `value` is NULL. */
void setup_set_property(struct setup *setup, const char **text, const char *key, const char *value);
/* Plans the servers' properties and the store's credentials. A new cluster's passwords must be planned. */
MUST_USE bool setup_plan_settings(struct setup *setup);

/* The rest needs the servers' properties. */

/* server_lists.c */

/* HOST:PORT of the first servers of a role, separated by commas. */
const char *setup_list_servers(struct setup *setup, enum setup_role role);
/* If the list under `key` names a host that leaves, takes that out and fills in the other servers of the role. */
void setup_update_list(struct setup *setup, const char **text, const char *key, enum setup_role role);
/* Brings the controllers' addresses in the servers' properties up to date. */
void setup_update_quorum(struct setup *setup);

/* clients.c */

/* Plans member.conf and the profiles. `name` is that of a profile that must exist afterwards, or NULL. */
MUST_USE bool setup_plan_clients(struct setup *setup, const char *name);
MUST_USE bool setup_write_profiles(struct setup *setup);

/* scraping.c. Plans the folder prometheus. */
MUST_USE bool setup_plan_scraping(struct setup *setup);

/* next_steps.c. The shell commands that put the planned files into effect, one a line, and comments that begin with
 * '#'. Empty if there is nothing to do. */
const char *setup_next_steps(struct setup *setup);
/* The word, quoted for the shell if necessary. */
const char *setup_quote(struct setup *setup, const char *word);

/* undo.c. Plans copies of the files that the plan changes, and sets `undo`. Nothing may be planned afterwards. */
MUST_USE bool setup_plan_undo(struct setup *setup);

#endif
