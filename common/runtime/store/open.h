/* The object store of a real server (common/env/store.h): an S3 bucket or a folder, as its settings say. */
#ifndef RUNTIME_STORE_OPEN_H
#define RUNTIME_STORE_OPEN_H

#include "common/config/config.h"
#include "common/env/store.h"

struct runtime_workers;

struct runtime_store_options {
    const struct config *config;     /* has server_store_keys; borrowed for the store's life */
    char *const *environment;        /* "NAME=value", NULL at the end; borrowed likewise */
    struct runtime_workers *workers; /* its store lanes get their limits; may be NULL */
    /* For --check-config: a folder must exist and be writable. A server starts without it, as it does while S3 is
     * down. */
    bool check_folder;
    bool offline; /* for a command without a loop: see struct store_offline. Long waits are reported on stderr. */
};

/* `*store` is NULL if none is configured; then nothing is loaded. Sends no request. STATUS_INVALID with `problem` set:
 * a library is missing, there is no source of credentials, or a file that the settings name is unusable. */
MUST_USE enum status runtime_store_open(const struct runtime_store_options *options, struct store **store,
                                        struct config_problem *problem);
/* No call may be running. NULL is allowed. */
void runtime_store_close(struct store *store);

#endif
