/* millrace log export: prints the records that a node has set aside (storage-node/log/directory/tail_directory.h). */
#include "cli/text/format.h"
#include "cli/tools/segment_file.h"
#include "cli/tools/tools_commands.h"
#include "common/batch/control_record.h"
#include "common/env/disk.h"
#include "common/runtime/runtime.h"
#include "storage-node/log/directory/tail_directory.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A transaction's marker. */
struct outcome {
    int64_t producer_id;
    int64_t offset;
    bool aborted;
};

struct export {
    struct cli *cli;
    struct disk *disk;
    char path[PATH_MAX]; /* of the segment that is being read */
    struct placed_record place;
    struct buffer outcomes; /* of the directory's transactions, sorted by compare_outcomes */
    struct buffer scratch;
    int64_t records;
    int64_t aborted;
    int64_t undecided;
    bool failed;
};

static int compare_outcomes(const void *left, const void *right)
{
    const struct outcome *a = left;
    const struct outcome *b = right;

    if (a->producer_id != b->producer_id) {
        return a->producer_id < b->producer_id ? -1 : 1;
    }
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* The marker that follows the batch; NULL: there is none. */
static const struct outcome *outcome_of(const struct export *export, const struct batch_header *header)
{
    const struct outcome *outcomes = (const void *)export->outcomes.data;
    const struct outcome wanted = {.producer_id = header->producer_id, .offset = header->base_offset};
    const size_t count = export->outcomes.size / sizeof(*outcomes);
    size_t low = 0;

    for (size_t high = count; low < high;) {
        const size_t middle = low + ((high - low) / 2);

        if (compare_outcomes(&outcomes[middle], &wanted) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < count && outcomes[low].producer_id == header->producer_id ? &outcomes[low] : NULL;
}

/* False for a damaged batch, which segment_walk reports. */
static bool open_batch(struct export *export, const struct segment_batch *batch, struct record_iterator *iterator)
{
    struct bytes records;

    if (!batch->crc_matches ||
        batch_records(batch->bytes, &batch->header, NULL, SEGMENT_BATCH_MAX, &export->scratch, &records) != STATUS_OK) {
        return false;
    }
    record_iterator_init(iterator, &batch->header, records);
    return true;
}

static void note_marker(void *context, const struct segment_batch *batch)
{
    struct export *export = context;
    struct record_iterator iterator;
    struct control_record control;
    struct record record;

    if (batch->header.control && open_batch(export, batch, &iterator) && record_next(&iterator, &record) == STATUS_OK &&
        control_record_read(&record, &control) == STATUS_OK) {
        const struct outcome outcome = {batch->header.producer_id, record.offset, control.type == CONTROL_ABORT};

        buffer_append(&export->outcomes, &outcome, sizeof(outcome));
    }
}

static void print_batch(void *context, const struct segment_batch *batch)
{
    struct export *export = context;
    const struct outcome *outcome = batch->header.transactional ? outcome_of(export, &batch->header) : NULL;
    struct record_iterator iterator;
    struct record record;

    if (batch->header.control || !open_batch(export, batch, &iterator)) {
        return;
    }
    if (outcome != NULL && outcome->aborted) {
        export->aborted += batch->header.record_count;
        return;
    }
    export->place.append_time = batch->header.timestamp_type == TIMESTAMP_LOG_APPEND_TIME;
    export->place.outcome = batch->header.transactional && outcome == NULL ? OUTCOME_OPEN : OUTCOME_NONE;
    export->place.record = &record;
    buffer_clear(&export->cli->text);
    while (record_next(&iterator, &record) == STATUS_OK) {
        format_print_json(&export->place, &export->cli->text);
        export->records++;
        export->undecided += export->place.outcome == OUTCOME_OPEN;
    }
    export->place.record = NULL;
    export->failed |= !cli_print(buffer_bytes(&export->cli->text));
    buffer_clear(&export->cli->text);
}

static void ignore_problem(void *context, uint64_t position, const char *text)
{
    (void)context;
    (void)position;
    (void)text;
}

static void report_problem(void *context, uint64_t position, const char *text)
{
    struct export *export = context;

    cli_error("%s, position %" PRIu64 ": %s", export->path, position, text);
    export->failed = true;
}

struct listing {
    const char *pattern;
    struct buffer names; /* of char[NAME_MAX + 1] */
};

static void note_entry(void *context, const char *name, enum disk_kind kind)
{
    struct listing *listing = context;
    char padded[NAME_MAX + 1];

    (void)kind;
    if (fnmatch(listing->pattern, name, 0) == 0) {
        (void)snprintf(padded, sizeof(padded), "%s", name);
        buffer_append(&listing->names, padded, sizeof(padded));
    }
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(left, right);
}

/* Calls `each` with the path and the name of the directory's entries that match, in the order of their names. */
static void visit_entries(struct export *export, const char *directory, const char *pattern,
                          void (*each)(struct export *export, const char *path, const char *name, const void *context),
                          const void *context)
{
    struct listing listing = {.pattern = pattern};
    const enum status status = disk_list(export->disk, directory, note_entry, &listing);
    char path[PATH_MAX];

    if (status != STATUS_OK) {
        cli_error("cannot read %s: %s", directory, status_text(status));
        export->failed = true;
    } else if (listing.names.size > 0) {
        qsort(listing.names.data, listing.names.size / (NAME_MAX + 1), NAME_MAX + 1, compare_names);
    }
    for (size_t at = 0; status == STATUS_OK && at < listing.names.size; at += NAME_MAX + 1) {
        const char *name = (const char *)listing.names.data + at;

        (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
        each(export, path, name, context);
    }
    buffer_deinit(&listing.names);
}

static void walk_segment(struct export *export, const char *path, const char *name, const void *visitor)
{
    (void)snprintf(export->path, sizeof(export->path), "%s", path);
    const enum status status = segment_walk(path, segment_base_offset(name), visitor);

    if (status != STATUS_OK) {
        ((const struct segment_visitor *)visitor)->problem(export, 0, status_text(status));
    }
}

/* `name` is TOPIC-PARTITION.ID-tail-stray. */
static void export_tail(struct export *export, const char *path, const char *name, const void *topic)
{
    const char *dot = strrchr(name, '.');
    const char *dash = dot != NULL ? memrchr(name, '-', (size_t)(dot - name)) : NULL;

    if (dash == NULL || (topic != NULL && !string_is((struct string){name, (size_t)(dash - name)}, topic))) {
        return;
    }
    export->place = (struct placed_record){
        .topic = {name, (size_t)(dash - name)}, .partition = (int32_t)strtol(dash + 1, NULL, 10), .leader_id = -1};
    buffer_clear(&export->outcomes);
    visit_entries(export, path, "*.log", walk_segment, &(struct segment_visitor){note_marker, ignore_problem, export});
    if (export->outcomes.size > 0) {
        qsort(export->outcomes.data, export->outcomes.size / sizeof(struct outcome), sizeof(struct outcome),
              compare_outcomes);
    }
    visit_entries(export, path, "*.log", walk_segment, &(struct segment_visitor){print_batch, report_problem, export});
}

int log_export_command(struct cli *cli)
{
    struct export export = {.cli = cli, .disk = runtime_disk_create()};

    for (int i = 0; i < cli->arguments.value_count; i++) {
        visit_entries(&export, cli->arguments.values[i], "*" TAIL_DIRECTORY_ENDING, export_tail,
                      arguments_value(&cli->arguments, "topic"));
    }
    if (export.records + export.aborted == 0 && !export.failed) {
        cli_error("these directories have no such records that were set aside");
        cli_hint("name the directories of log.dirs, on each node that millrace status names");
        export.failed = true;
    } else {
        cli_note("%" PRId64 " exported, %" PRId64 " of them in open transactions; %" PRId64 " aborted ones left out",
                 export.records, export.undecided, export.aborted);
    }
    runtime_disk_destroy(export.disk);
    buffer_deinit(&export.outcomes);
    buffer_deinit(&export.scratch);
    return export.failed ? EXIT_FAILED : EXIT_DONE;
}
