/* Whether what a voter finds on its disk at a start fits together. */
#include "controller/quorum/quorum_state.h"

#include <stdio.h>

static bool quorum_is_ours(const struct quorum *quorum, struct bytes configuration)
{
    return edge_configuration_is(configuration, quorum->core.options.voters, quorum->core.options.voter_count);
}

/* No entry and no snapshot is of a term that the log does not know: each began with a hard state before them. And there
 * is room for one more term and entry, or what is written next could not be read again. */
static enum status quorum_check_terms(struct quorum *quorum, const struct wal_load *load)
{
    uint64_t term = load->base_term;

    if (load->term >= EDGE_INDEX_MAX || log_last(&load->log) >= EDGE_INDEX_MAX) {
        snprintf(quorum->error, sizeof(quorum->error), "term %llu or entry %llu has reached the maximum",
                 (unsigned long long)load->term, (unsigned long long)log_last(&load->log));
        return STATUS_CORRUPT;
    }
    for (uint64_t i = load->log.base + 1; i <= log_last(&load->log); i++) {
        const uint64_t found = log_get(&load->log, i)->term;

        term = found > term ? found : term;
    }
    if (quorum->snapshot != NULL && quorum->snapshot->about.term > term) {
        term = quorum->snapshot->about.term;
    }
    if (term > load->term) {
        snprintf(quorum->error, sizeof(quorum->error),
                 "an entry or snapshot has term %llu, but the stored current term is %llu",
                 (unsigned long long)term, (unsigned long long)load->term);
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

static enum status quorum_check_entries(struct quorum *quorum, const struct wal_load *load, int damaged, bool *discard)
{
    const struct snapshot *snapshot = quorum->snapshot;
    const uint64_t last = log_last(&load->log);
    uint64_t term;

    *discard = false;
    for (uint64_t i = load->log.base + 1; i <= last; i++) {
        const struct log_entry *entry = log_get(&load->log, i);

        if (entry->kind == LOG_CONFIGURATION && !quorum_is_ours(quorum, log_entry_bytes(entry))) {
            snprintf(quorum->error, sizeof(quorum->error), "the configured voters differ from those stored in the log");
            return STATUS_INVALID;
        }
        if (i == 1 && entry->kind != LOG_CONFIGURATION) {
            snprintf(quorum->error, sizeof(quorum->error), "the log does not begin with a voter configuration");
            return STATUS_CORRUPT;
        }
    }
    if (snapshot == NULL) {
        /* Without any snapshot the whole log must be there; a damaged one is no loss then. */
        if (load->log.base > 0 || (load->pristine && damaged > 0)) {
            snprintf(quorum->error, sizeof(quorum->error),
                     "the log begins after entry %llu, and no intact snapshot covers the earlier entries",
                     (unsigned long long)load->log.base);
            return STATUS_CORRUPT;
        }
        return STATUS_OK;
    }
    if (!quorum_is_ours(quorum, buffer_bytes(&snapshot->about.configuration))) {
        snprintf(quorum->error, sizeof(quorum->error),
                 "the configured voters differ from those stored in the snapshot");
        return STATUS_INVALID;
    }
    if (load->pristine || load->log.base > snapshot->about.index) {
        snprintf(quorum->error, sizeof(quorum->error),
                 "the log begins after entry %llu, but the newest intact snapshot ends at %llu",
                 (unsigned long long)load->log.base, (unsigned long long)snapshot->about.index);
        return STATUS_CORRUPT;
    }
    term = load->log.base == snapshot->about.index ? load->base_term : log_term(&load->log, snapshot->about.index);
    if (last >= snapshot->about.index && term == snapshot->about.term) {
        return STATUS_OK;
    }
    if (!snapshot->installed) {
        snprintf(quorum->error, sizeof(quorum->error), "the log does not reach the snapshot at entry %llu",
                 (unsigned long long)snapshot->about.index);
        return STATUS_CORRUPT;
    }
    *discard = true;
    return STATUS_OK;
}

enum status quorum_check(struct quorum *quorum, const struct wal_load *load, int damaged, bool *discard)
{
    const enum status status = quorum_check_entries(quorum, load, damaged, discard);

    return status == STATUS_OK ? quorum_check_terms(quorum, load) : status;
}
