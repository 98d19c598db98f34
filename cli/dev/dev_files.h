/* The files of a local cluster (dev_cluster.h lists them): made by its first `up`, removed by `down --purge`. The
 * directory may be one where somebody else keeps files too. Whatever fails here has printed its error line. */
#ifndef CLI_DEV_FILES_H
#define CLI_DEV_FILES_H

#include "cli/dev/dev_cluster.h"

bool dev_make_directory(const char *path);

/* Whether the file, which may be missing, has exactly this line. Prints nothing. */
bool dev_file_has_line(const char *path, const char *line);

/* Writes all that members need to start. `extra`: more "key=value" lines for the properties of a role, or empty. False
 * if a file of that name is there already, whoever made it, or if writing fails; then nothing new is left. */
bool dev_files_make(const struct dev_cluster *cluster, const struct string extra[2]);
/* Writes the files of a member from dev_cluster_add, and adds it to `cluster` and the profile. It gets the settings of
 * the member before it, except for its id, its addresses and its directory. A controller is set up to join. */
bool dev_files_add(const struct dev_cluster *cluster, const struct dev_member *member);
/* After a controller has joined: replaces controller.quorum.voters in every member's file by the addresses of all
 * controllers, so that emptied controllers cannot form a second quorum. */
bool dev_files_drop_voters(const struct dev_cluster *cluster);
/* Writes the profile again if it is gone: commands would go to other servers without it. */
bool dev_files_mend(const struct dev_cluster *cluster);
/* Removes what dev_files_make and the members have made, and nothing else. After false it can be repeated. */
bool dev_files_remove(const struct dev_cluster *cluster);
/* Removes the lock, then the directory if nothing is left in it. */
void dev_files_leave(const struct dev_cluster *cluster);

#endif
