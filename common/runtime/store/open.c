/* See open.h. */
#include "common/runtime/store/open.h"

#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/config/store_config.h"
#include "common/runtime/runtime.h"
#include "common/runtime/store/folder.h"
#include "common/runtime/store/s3.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static void offline_back_off(const struct store_call *call)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    const uint64_t pause_ns = store_backoff_ns(call->failures, hash_u64((uint64_t)now.tv_nsec));
    const struct timespec pause = {.tv_sec = (time_t)(pause_ns / NS_PER_SECOND),
                                   .tv_nsec = (long)(pause_ns % NS_PER_SECOND)};

    if (pause.tv_sec > 0) {
        (void)fprintf(stderr, "Waiting for the store: %s\n", call->problem);
    }
    (void)nanosleep(&pause, NULL);
}

/* The caller's thread is one of them, so the work is done even if no other can be created. */
static void offline_run(unsigned threads, void *(*run)(void *context), void *context)
{
    pthread_t *others = memory_alloc_zero(threads, sizeof(*others));
    unsigned count = 0;

    while (count + 1 < threads && pthread_create(&others[count], NULL, run, context) == 0) {
        count++;
    }
    (void)run(context);
    while (count > 0) {
        pthread_join(others[--count], NULL);
    }
    memory_free(others);
}

static enum status open_folder(const struct runtime_store_options *options, const char *path, struct store **store,
                               struct config_problem *problem)
{
    char inside[CONFIG_VALUE_MAX + 3];

    (void)snprintf(inside, sizeof(inside), "%s/.", path);
    if (options->check_folder && access(inside, R_OK | W_OK | X_OK) != 0) {
        return config_invalid(problem, "remote.storage.url: %.300s: %s; name a folder that exists and that this user "
                              "can write to", path, strerror(errno));
    }
    *store = folder_store_create(path);
    return STATUS_OK;
}

enum status runtime_store_open(const struct runtime_store_options *options, struct store **store,
                               struct config_problem *problem)
{
    const struct config *config = options->config;
    struct arena arena;

    *store = NULL;
    if (!store_config_is_enabled(config)) {
        return STATUS_OK;
    }
    const unsigned readers = (unsigned)config_int32(config, "remote.log.reader.threads");

    if (options->workers != NULL) {
        runtime_workers_limit(options->workers, ENV_LANE_STORE_READ, readers);
        runtime_workers_limit(options->workers, ENV_LANE_STORE_WRITE,
                              (unsigned)config_int32(config, "remote.log.manager.copier.thread.pool.size"));
    }
    arena_init(&arena, SIZE_MAX / 2);
    const char *folder = store_config_url(config, &arena).folder;
    const enum status status =
        folder != NULL ? open_folder(options, folder, store, problem) : s3_store_create(options, store, problem);

    if (*store != NULL && options->offline) {
        (*store)->offline =
            (struct store_offline){.back_off = offline_back_off, .run = offline_run, .threads = readers};
    }
    arena_deinit(&arena);
    return status;
}

void runtime_store_close(struct store *store)
{
    if (store != NULL) {
        store->ops->destroy(store);
    }
}
