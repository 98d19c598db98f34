/* Runs the programs of a server's roles as child processes. The caller may be process 1 of a container. */
#ifndef CLI_SERVER_PROCESSES_H
#define CLI_SERVER_PROCESSES_H

#include "cli/server/server_roles.h"

/* Returns when all have ended. SIGTERM and SIGINT stop the node first, because it needs a controller to hand over its
 * partitions; SIGHUP goes to both. If one ends by itself, the other is stopped. With `ready_line`, that line is written
 * to standard error once the node serves. Returns the exit code of the first process that failed, 128 plus the signal
 * that killed it, or 0. */
int server_processes_run(const struct server_roles *roles, const char *ready_line);

/* Runs each program with --check-config, for its warnings and its checks of the store and of its address. Their
 * listings are discarded. Returns the exit code of the first that failed, or 0. */
int server_processes_check(const struct server_roles *roles);

/* Runs the controller's offline restore from the file `backup`, or from its own directory if that is NULL. It changes
 * nothing unless `confirmed` is set. The roles must include the controller. Returns its exit code. */
int server_processes_restore(const struct server_roles *roles, const char *backup, bool confirmed);
/* The same from the store. `source` is the old cluster's id and `nodes` the value of --nodes; each may be NULL. */
int server_processes_restore_from_store(const struct server_roles *roles, const char *source, const char *nodes,
                                        bool confirmed);

#endif
