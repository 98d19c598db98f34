/* Named profiles: the servers and client properties of a cluster, kept under ~/.config/millrace.
 *
 *     profiles/NAME      a Java properties file: bootstrap, controllers, cluster.id and any client property
 *     current-profile    the name that `profile use` selected
 *
 * Only the owner can read these files. A function that returns false has printed an error line. */
#ifndef CLI_PROFILES_H
#define CLI_PROFILES_H

#include "cli/client/property_options.h"

/* The default addresses in a container, as a profile. Only the image has this path: it is a symbolic link into
 * /dev/shm, which is writable with a read-only root and empty at each start. */
#define CLI_CONTAINER_SERVERS "/etc/kafka/docker/servers"

/* A profile's key for controllers that its properties apply to, but that are only asked if a command names them, or by
 * `status` when no node responds: the user's machine may not reach them. */
#define PROFILE_KNOWN_CONTROLLERS "known.controllers"

#define PROFILE_NAME_MAX 64
#define PROFILE_NAME_SIZE (PROFILE_NAME_MAX + 1)
#define PROFILE_PATH_MAX 4096

/* Letters, digits, '.', '_' and '-', beginning with a letter or digit: no name leads out of the directory. Silent. */
bool profile_name_is_valid(const char *name);
/* The path of the profile, or of the directory of all profiles if `name` is NULL. False if the name is invalid or HOME
 * is not set. */
MUST_USE bool profile_path(const char *name, char path[PROFILE_PATH_MAX]);
/* Like profile_path, for a profile that must exist. */
MUST_USE bool profile_find(const char *name, char path[PROFILE_PATH_MAX]);
/* `properties` is for property_options_deinit in any case. */
MUST_USE bool profile_read(const char *name, struct property_options *properties);
/* Appends the sorted names of the profiles, in PROFILE_NAME_SIZE bytes each. */
MUST_USE bool profile_read_names(struct buffer *names);
/* Whether a key of a profile names its cluster, as opposed to being a client property. */
bool profile_key_names_cluster(const char *key);
/* Appends a line from which profile_read gets exactly this key and value. */
void profile_append_property(struct buffer *out, const char *key, const char *value);
/* Creates or replaces the profile atomically. */
MUST_USE bool profile_write(const char *name, const struct buffer *text);

/* The selected profile's name, or "" if none is selected. */
MUST_USE bool profile_selected(char name[PROFILE_NAME_MAX + 1]);
/* Appends the text of the profile that MILLRACE_PROFILE names, or else of the selected one. False, silently, if there
 * is none or it cannot be read. */
MUST_USE bool profile_peek_default(char name[PROFILE_NAME_MAX + 1], struct buffer *text);
/* NULL selects none. */
MUST_USE bool profile_select(const char *name);

struct cli;
/* Prints a note if the command has left the selected profile unused because it was given servers (servers.c). */
void profile_note_if_overridden(const struct cli *cli);
/* Whether the servers come from a profile that neither the command line nor the current directory names. */
bool profile_is_implied(const struct cli *cli);

#endif
