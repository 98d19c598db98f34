/* Who may access a server's files: its account and the files' group, but no other account. */
#ifndef RUNTIME_PERMISSIONS_H
#define RUNTIME_PERMISSIONS_H

#include <stdint.h>

/* The modes with which a server creates everything. The umask decides whether the group may write: the usual 022 gives
 * 0640 and 0750, and 002 lets accounts of one group share a store or take over each other's data. */
#define PERMISSIONS_FILE 0660
#define PERMISSIONS_DIRECTORY 0770

/* Removes the access of other accounts from a directory in which the server keeps its data, and changes no other bit.
 * Returns false, and logs `path_stays_open`, if they keep it: the directory is not the server's own, or its mode cannot
 * be changed. A directory is not its own if it, or an entry in it, is sticky like /tmp or belongs to another account.
 * Entries of root, such as lost+found, do not count. Blocks. */
bool permissions_close_directory(const char *path);
/* The same for a directory inside one that stays open, without a log event. */
void permissions_close_subdirectory(const char *directory, const char *name);
/* The same for the audit log `path`, its lock and its rotated files, of which `backups` are kept, but not for their
 * directory. Does nothing if `path` is NULL or empty. */
void permissions_close_audit_log(const char *path, int32_t backups);

#endif
