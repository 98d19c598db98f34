/* Makes a new quorum of one controller from what a directory still has.
 *
 * The new state is written as a snapshot that counts as installed and lies beyond the log, so the next start discards
 * the log as it does after a crash in an installation. The snapshot's rename is the one step that changes anything:
 * before it, only the term has risen. */
#include "controller/quorum/quorum_state.h"

#include "controller/quorum/wal_record.h"

#include <stdio.h>

static bool replay(const struct quorum *quorum, const struct log *log, const struct quorum_rebuilder *rebuilder,
                   void *context)
{
    bool good = quorum->snapshot == NULL || rebuilder->restore(context, buffer_bytes(&quorum->snapshot->data));

    for (uint64_t index = log->snapshot_index + 1; index <= log_last(log) && good; index++) {
        const struct log_entry *entry = log_get(log, index);

        good = entry->kind != LOG_COMMAND || rebuilder->apply(context, entry->term, log_entry_bytes(entry));
    }
    return good;
}

static enum status store(struct quorum *quorum, const struct wal_load *load, struct buffer *state)
{
    const struct quorum_members members = {
        .lineage = env_random(quorum->env) | UINT64_C(1) << 63, .count = 1, .list = {quorum_self(quorum)}};
    /* The first entry of a log says nothing about its lineage, so the snapshot is beyond it even in a new directory. */
    const uint64_t index = log_last(&load->log) + 2;
    struct core_snapshot about = {.index = index, .term = load->term + 1, .configuration_index = index};
    enum status status;

    wal_hard_state(&quorum->wal, ++quorum->core.ticket, about.term, 0, load->fresh || load->pristine);
    members_encode(&members, &about.configuration);
    quorum->saving = snapshot_create(&about, state, true);
    status = quorum->saving->data.size <= quorum->options.snapshot_bytes_max ? wal_flush_now(&quorum->wal)
                                                                             : STATUS_TOO_LARGE;
    if (status == STATUS_OK) {
        status = snapshot_store(quorum->env->disk, quorum->options.directory,
                                wal_identity(quorum->core.options.identity), quorum->saving);
    }
    if (status != STATUS_OK) {
        snprintf(quorum->error, sizeof(quorum->error), "cannot write the new snapshot: %s", status_text(status));
    }
    return status;
}

static enum status build_state(const struct quorum *quorum, const struct log *log,
                               const struct quorum_rebuilder *rebuilder, void *context, struct buffer *state)
{
    struct quorum_members before;
    const bool wanted = core_stored_members(log, quorum->snapshot != NULL ? &quorum->snapshot->about : NULL, &before) &&
                        replay(quorum, log, rebuilder, context) && rebuilder->finish(context, &before, state);

    return wanted ? STATUS_OK : STATUS_REFUSED;
}

static enum status salvage_state(struct quorum *quorum, const struct quorum_rebuilder *rebuilder, void *context,
                                 struct buffer *state)
{
    char path[DISK_PATH_MAX];
    const char *directory = quorum->refilling ? refill_damaged_path(quorum, path) : quorum->options.directory;
    struct log log;

    log_init(&log);
    enum status status = quorum_salvage(quorum, directory, &log);

    status = status == STATUS_OK ? build_state(quorum, &log, rebuilder, context, state) : status;
    log_deinit(&log);
    return status;
}

enum status quorum_rebuild(struct env *env, const struct quorum_options *options,
                           const struct quorum_rebuilder *rebuilder, void *context, char error[QUORUM_ERROR_MAX])
{
    struct buffer state = {0};
    struct wal_load load;
    struct quorum *quorum;
    enum status status = quorum_open(env, options, &quorum, &load);
    bool open = status == STATUS_OK;

    if (open && quorum->refilling && (load.fresh || load.term == 0)) {
        status = salvage_state(quorum, rebuilder, context, &state);
    } else if (open) {
        status = build_state(quorum, &load.log, rebuilder, context, &state);
    } else if (quorum->lock != NULL && (status == STATUS_CORRUPT || status == STATUS_IO)) {
        status = salvage_state(quorum, rebuilder, context, &state);
        status = status == STATUS_OK ? refill_begin(quorum, &load) : status;
        open = status == STATUS_OK;
    }
    if (open) {
        status = status == STATUS_OK ? store(quorum, &load, &state) : status;
        status = status == STATUS_OK && quorum->refilling ? refill_end(quorum) : status;
        log_deinit(&load.log);
        wal_close(&quorum->wal);
    }
    memcpy(error, quorum->error, QUORUM_ERROR_MAX);
    buffer_deinit(&state);
    quorum_free(quorum);
    return status;
}
