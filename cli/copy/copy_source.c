/* Checks that the records which a copy selects and can still read make a correct target: see copy.h. */
#include "cli/client/offsets.h"
#include "cli/copy/copy.h"
#include "cli/progress/progress_line.h"
#include "common/client/fetch.h"
#include "common/schema/codec/filter_fit.h"
#include "common/wire/error.h"

/* A search by value or header can match a key's older record, and drop the later one or the tombstone. */
bool copy_check_selection(const struct copy *copy)
{
    const struct consume *source = copy->source;
    const bool by_content = source->view.search != NULL && (search_examines(source->view.search, RECORD_VALUE) ||
                                                            arguments_has(&source->cli->arguments, "header"));

    if (by_content && (copy->source_policy.compacts || copy->target_policy.compacts)) {
        cli_error("%.*s is compacted, so a selection by value or header would bring back old values and deleted keys",
                  STRING_ARGS(copy->source_policy.compacts ? source->routes.topic : copy->target.routes.topic));
        cli_hint("find the keys with millrace consume, and select them with --key or --where 'key in (...)'");
        return false;
    }
    return true;
}

bool copy_check_comparisons(struct record_view *view)
{
    const struct string field = filter_incomparable_field(search_filter(view->search));

    if (field.data != NULL) {
        record_view_report_search(view);
        cli_error("--where: the comparison of %.*s does not fit the type of its values", STRING_ARGS(field));
    }
    return field.data == NULL;
}

static void ignore_record(void *context UNUSED, const struct placed_record *placed UNUSED)
{
}

/* Only the last record proves that a field is absent, and by then the copy would have written all others. */
bool copy_try_filter(struct copy *copy)
{
    const struct consume *source = copy->source;
    struct cli cli = *source->cli;

    if (search_filter(source->view.search) == NULL) {
        return true;
    }
    struct consume *trial = copy_open_reader(&cli, source->routes.topic, &source->properties, &copy->positions);

    trial->sink = ignore_record;
    trial->failed =
        trial->failed || !record_view_open(&trial->view, trial->session, (struct view_options){.raw = true});
    const struct filter *filter = search_filter(trial->view.search);

    while (!consume_done(trial) && filter_unseen_field(filter, false).data != NULL) {
        struct progress_sample sample = {"checked", "records", trial->view.examined};

        consume_step(trial);
        consume_check_stuck(trial);
        trial->failed =
            trial->failed || record_view_search_failed(&trial->view) || !copy_check_comparisons(&trial->view);
        consume_measure(trial, &sample);
        progress_line_show(sample);
    }
    const struct string absent = filter_unseen_field(filter, true);
    const bool fits = !trial->failed && absent.data == NULL;

    if (!trial->failed && !fits) {
        cli_error("--where: none of the compared records has the field %.*s", STRING_ARGS(absent));
        cli_hint("to see the fields: millrace consume %.*s --decode --json --count 1",
                 STRING_ARGS(source->routes.topic));
    }
    consume_free(trial);
    return fits;
}

/* A Millrace leader tells how far it has removed tombstones. Kafka does not, and then the answer is yes. */
static bool may_have_purged(struct copy *copy, int32_t partition, int64_t offset)
{
    const struct routes *routes = &copy->source->routes;
    const struct kafka_runner runner = session_runner(copy->source->session);
    const struct kafka_position from = {routes->topic, routes->topic_id, partition, offset};
    const struct kafka_fetch_options options = {.bytes = 1, .purged_end = true, .retry = KAFKA_RETRY_RETRIABLE};
    struct kafka_fetch fetch;
    const bool purged = kafka_fetch_run(&fetch, &runner, from, options) != ERROR_NONE ||
                        (fetch.row->purged_end == 0 ? offset < fetch.row->high_watermark
                                                    : offset < fetch.row->purged_end);

    kafka_fetch_deinit(&fetch);
    return purged;
}

/* A tombstone stays for delete.retention.ms after compaction has removed its key's value. So the tombstone of a value
 * that a run has read stays for at least that long after the run's start. */
bool copy_check_tombstones(struct copy *copy)
{
    const struct copy_state *state = &copy->state;

    if (!copy->source_policy.compacts || copy->accepts_loss || (state->copied == 0 && state->producer_id < 0) ||
        copy->began_ms - state->read_ms <= copy->source_policy.delete_retention_ms) {
        return true;
    }
    copy_enter(copy->source->session);
    for (int32_t i = 0; i < state->source.count; i++) {
        if (may_have_purged(copy, i, state->source.offsets[i])) {
            cli_error("%.*s may have removed tombstones that were not copied, because the last run is longer ago than "
                      "its delete.retention.ms", STRING_ARGS(copy->source->routes.topic));
            cli_hint("delete the target, and copy again; or add --accept-loss if deleted keys may stay in the target");
            return false;
        }
    }
    return true;
}
