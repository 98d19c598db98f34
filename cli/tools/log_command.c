/* millrace log dump and verify: segment files, offline. See segment_file.h. */
#include "cli/text/format.h"
#include "cli/tools/segment_file.h"
#include "cli/tools/tools_commands.h"
#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "common/runtime/runtime.h"
#include "storage-node/log/directory/epoch_cache.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/offline/log_inspection.h"

#include <fnmatch.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define WAL_PREFIX ".millrace_wal."
#define PROBLEM_SIZE 128
#define OUT_SIZE 65536
#define RECORDS_MAX (1u << 30)

struct walk {
    struct cli *cli;
    const char *path;
    bool dump;
    bool records;
    bool json;
    uint64_t batches;
    uint64_t record_count;
    uint64_t problems;
    struct buffer scratch;
    struct disk *disk;
    struct log_inspection log;        /* of the last file's directory */
    struct inspected_segment segment; /* the node's verdict on the file */
};

static void flush_if_large(struct walk *walk)
{
    if (!walk->json && walk->cli->text.size >= OUT_SIZE) {
        (void)cli_print(buffer_bytes(&walk->cli->text));
        buffer_clear(&walk->cli->text);
    }
}

static void dump_records(struct walk *walk, const struct segment_batch *batch)
{
    struct record_iterator iterator;
    struct record record;
    struct bytes records;

    if (!batch->crc_matches ||
        batch_records(batch->bytes, &batch->header, NULL, RECORDS_MAX, &walk->scratch, &records) != STATUS_OK) {
        return;
    }
    record_iterator_init(&iterator, &batch->header, records);
    while (record_next(&iterator, &record) == STATUS_OK) {
        struct json_writer *json = &walk->cli->writer;
        struct control_record control;
        const char *marker = NULL;

        if (batch->header.control && control_record_read(&record, &control) == STATUS_OK) {
            marker = control.type == CONTROL_ABORT ? "ABORT" : control.type == CONTROL_COMMIT ? "COMMIT" : NULL;
        }
        if (walk->json) {
            json_begin_object(json);
            json_member_number(json, "offset", record.offset);
            json_member_number(json, "timestamp", record.timestamp);
            json_name(json, "key");
            json_bytes(json, record.key);
            json_name(json, "value");
            json_bytes(json, record.value);
            if (record.header_count > 0) {
                json_name(json, "headers");
                format_json_headers(json, &record);
            }
            if (marker != NULL) {
                json_member_text(json, "marker", marker);
            }
            json_end_object(json);
            continue;
        }
        buffer_append_format(&walk->cli->text, "    offset %" PRId64 "  time %" PRId64 "  key ", record.offset,
                             record.timestamp);
        /* As JSON, so that no bytes of a record can play tricks on a terminal. */
        struct json_writer line;

        json_writer_init(&line, &walk->cli->text);
        json_bytes(&line, record.key);
        buffer_append_format(&walk->cli->text, "  value ");
        json_writer_init(&line, &walk->cli->text);
        json_bytes(&line, record.value);
        if (record.header_count > 0) {
            buffer_append_format(&walk->cli->text, "  headers ");
            json_writer_init(&line, &walk->cli->text);
            format_json_headers(&line, &record);
        }
        buffer_append_format(&walk->cli->text, "%s%s\n", marker != NULL ? "  marker " : "",
                             marker != NULL ? marker : "");
        flush_if_large(walk);
    }
}

static void dump_batch_json(struct walk *walk, const struct segment_batch *batch)
{
    const struct batch_header *header = &batch->header;
    struct json_writer *json = &walk->cli->writer;

    json_begin_object(json);
    json_member_number(json, "position", (int64_t)batch->position);
    json_member_number(json, "size", (int64_t)batch->bytes.size);
    json_member_number(json, "base_offset", header->base_offset);
    json_member_number(json, "last_offset", batch_last_offset(header));
    json_member_number(json, "record_count", header->record_count);
    json_member_number(json, "leader_epoch", header->partition_leader_epoch);
    json_member_number(json, "max_timestamp", header->max_timestamp);
    json_member_text(json, "compression", header->compression < COMPRESSION_COUNT
                                              ? compression_name((enum compression)header->compression)
                                              : "unknown");
    json_member_number(json, "producer_id", header->producer_id);
    json_member_number(json, "producer_epoch", header->producer_epoch);
    json_member_number(json, "base_sequence", header->base_sequence);
    json_member_bool(json, "transactional", header->transactional);
    json_member_bool(json, "control", header->control);
    json_member_bool(json, "crc_matches", batch->crc_matches);
    if (walk->records) {
        json_name(json, "records");
        json_begin_array(json);
        dump_records(walk, batch);
        json_end_array(json);
    }
    json_end_object(json);
}

static void visit_batch(void *context, const struct segment_batch *batch)
{
    struct walk *walk = context;
    const struct batch_header *header = &batch->header;

    walk->batches++;
    walk->record_count += header->record_count > 0 ? (uint64_t)header->record_count : 0;
    if (!walk->dump) {
        return;
    }
    if (walk->json) {
        dump_batch_json(walk, batch);
        return;
    }
    buffer_append_format(&walk->cli->text,
                         "%" PRIu64 "  offsets %" PRId64 "..%" PRId64 "  records %d  size %zu  epoch %d  time %" PRId64
                         "  %s",
                         batch->position, header->base_offset, batch_last_offset(header), header->record_count,
                         batch->bytes.size, header->partition_leader_epoch, header->max_timestamp,
                         header->compression < COMPRESSION_COUNT
                             ? compression_name((enum compression)header->compression)
                             : "unknown codec");
    if (batch_has_producer(header)) {
        buffer_append_format(&walk->cli->text, "  producer %" PRId64 ":%d  sequence %d", header->producer_id,
                             header->producer_epoch, header->base_sequence);
    }
    buffer_append_format(&walk->cli->text, "%s%s%s\n", header->transactional ? "  transactional" : "",
                         header->control ? "  control" : "", batch->crc_matches ? "" : "  CRC WRONG");
    if (walk->records) {
        dump_records(walk, batch);
    }
    flush_if_large(walk);
}

static void visit_problem(void *context, uint64_t position, const char *text)
{
    struct walk *walk = context;

    walk->problems++;
    cli_error("%s, position %" PRIu64 ": %s", walk->path, position, text);
}

/* Decoding the records meets the damage again that verify_segment has reported. */
static void visit_record_problem(void *context, uint64_t position, const char *text)
{
    const struct walk *walk = context;

    if (walk->segment.damage.count == 0 && position < walk->segment.size) {
        visit_problem(context, position, text);
    }
}

static void report_range(struct walk *walk, const struct damaged_range *range)
{
    char text[PROBLEM_SIZE];

    if (range->from < range->to) {
        (void)snprintf(text, sizeof(text), "offsets %" PRId64 "..%" PRId64 " are %s", range->from, range->to - 1,
                       damage_kind_name(range->kind));
    } else {
        (void)snprintf(text, sizeof(text), "incomplete or invalid batch; %" PRIu32 " bytes follow",
                       range->end_position - range->position);
    }
    visit_problem(walk, range->position, text);
}

/* Runs the node's checks on the file. END: it is no segment of its directory, so they do not apply. */
static enum status verify_segment(struct walk *walk)
{
    struct log_inspection *log = &walk->log;
    enum status status = STATUS_OK;
    char directory[PATH_MAX];
    char *slash = realpath(walk->path, directory) != NULL ? strrchr(directory, '/') : NULL;
    enum segment_part part;
    int64_t base_offset;
    size_t index = 0;

    if (slash == NULL || slash == directory || !segment_name_parse(slash + 1, &base_offset, &part) ||
        part != SEGMENT_LOG) {
        return STATUS_END;
    }
    *slash = '\0';
    if (fnmatch("*" TAIL_DIRECTORY_ENDING, directory, 0) == 0) {
        return STATUS_END; /* records that were set aside have no transaction index */
    }
    if (log->segments.count == 0 || strcmp(log->files.directory, directory) != 0) {
        log_inspection_deinit(log);
        status = log_inspection_init(log, walk->disk, directory);
    }
    if (status != STATUS_OK || !offset_list_has(&log->segments, base_offset)) {
        return status != STATUS_OK ? status : STATUS_END;
    }
    while (log->segments.offsets[index] != base_offset) {
        index++;
    }
    if (log->lacks_head && index == 1) {
        report_range(
            walk, &(struct damaged_range){.from = log->segments.offsets[0], .to = base_offset, .kind = DAMAGE_MISSING});
    }
    inspected_segment_deinit(&walk->segment);
    status = log_inspect_segment(log, index, &walk->segment);
    for (uint32_t i = 0; i < walk->segment.damage.count; i++) {
        const struct damaged_range *range = &walk->segment.damage.ranges[i];

        if (range->from >= log->start_offset || range->to > log->start_offset) {
            report_range(walk, range);
        }
    }
    if (walk->segment.index_wrong) {
        visit_problem(walk, 0, "the .txnindex does not match its .txncheck or the transaction markers");
    }
    return status;
}

/* "x.log" with another ending, made with memory_alloc. */
static char *sibling(const char *path, const char *suffix)
{
    const char *dot = strrchr(path, '.');
    const size_t stem = dot != NULL ? (size_t)(dot - path) : strlen(path);
    const size_t size = stem + strlen(suffix) + 1;
    char *made = memory_alloc(size);

    snprintf(made, size, "%.*s%s", (int)stem, path, suffix);
    return made;
}

static bool walk_failed(const char *path, enum status status)
{
    struct stat file;

    if (status == STATUS_OK) {
        return false;
    }
    cli_error("cannot read %s: %s", path,
              stat(path, &file) == 0 && S_ISDIR(file.st_mode) ? "it is a directory" : status_text(status));
    cli_hint("specify readable .log files from a partition's directory");
    return true;
}

/* The indexes beside a segment; ones that are missing are rebuilt by the node and no problem. */
static bool verify_indexes(struct walk *walk, int64_t base_offset, const struct segment_visitor *visitor)
{
    const char *log_path = walk->path;
    char *index = sibling(log_path, ".index");
    char *time_index = sibling(log_path, ".timeindex");
    bool ok = true;

    if (base_offset >= 0) {
        enum status status;

        walk->path = index;
        status = segment_check_index(index, log_path, base_offset, visitor);
        ok = status == STATUS_NOT_FOUND || !walk_failed(index, status);
        walk->path = time_index;
        status = segment_check_time_index(time_index, base_offset, visitor);
        ok = (status == STATUS_NOT_FOUND || !walk_failed(time_index, status)) && ok;
        walk->path = log_path;
    }
    memory_free(index);
    memory_free(time_index);
    return ok;
}

/* Walks one file; false if anything is wrong with it. */
static bool walk_file(struct walk *walk)
{
    const struct segment_visitor visitor = {visit_batch, visit_problem, walk};
    const int64_t base_offset = segment_base_offset(walk->path);
    struct json_writer *json = &walk->cli->writer;

    walk->batches = 0;
    walk->record_count = 0;
    walk->problems = 0;
    if (walk->json) {
        json_begin_object(json);
        json_member_text(json, "file", walk->path);
        if (walk->dump) {
            json_name(json, "batches");
            json_begin_array(json);
        }
    } else if (walk->dump) {
        buffer_append_format(&walk->cli->text, "%s\n", walk->path);
    }
    const enum status verified = walk->dump ? STATUS_END : verify_segment(walk);
    const struct segment_visitor records = {visit_batch, verified == STATUS_END ? visit_problem : visit_record_problem,
                                            walk};
    bool ok = (verified == STATUS_END || !walk_failed(walk->path, verified)) &&
              !walk_failed(walk->path, segment_walk(walk->path, base_offset, &records));

    /* Index entries may point into damage below the log start offset, which is no problem. */
    const bool trimmed = verified == STATUS_OK && walk->segment.damage.count > 0 && walk->problems == 0;

    ok = ok && (walk->dump || trimmed || verify_indexes(walk, base_offset, &visitor));
    ok = ok && walk->problems == 0;
    if (walk->json) {
        if (walk->dump) {
            json_end_array(json);
        }
        json_member_number(json, "batch_count", (int64_t)walk->batches);
        json_member_number(json, "record_count", (int64_t)walk->record_count);
        json_member_number(json, "problems", (int64_t)walk->problems);
        json_member_bool(json, "ok", ok);
        json_end_object(json);
    } else {
        buffer_append_format(&walk->cli->text,
                             "%s: %s, %" PRIu64 " batch%s, %" PRIu64 " record%s, %" PRIu64 " problem%s\n", walk->path,
                             ok ? "ok" : "NOT OK", walk->batches, walk->batches == 1 ? "" : "es", walk->record_count,
                             walk->record_count == 1 ? "" : "s", walk->problems, walk->problems == 1 ? "" : "s");
    }
    return ok;
}

static bool is_write_ahead_log(const char *path)
{
    const char *slash = strrchr(path, '/');

    return strncmp(slash != NULL ? slash + 1 : path, WAL_PREFIX, strlen(WAL_PREFIX)) == 0;
}

/* Whether it is one of the other files of a partition's directory, which would look like a damaged segment. */
static bool is_auxiliary_file(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    enum segment_part part;
    int64_t base_offset;

    return (segment_name_parse(name, &base_offset, &part) && part != SEGMENT_LOG) ||
           strcmp(name, PARTITION_METADATA_NAME) == 0 || strcmp(name, EPOCH_FILE_NAME) == 0;
}

/* Says once that the segment's log directory has a write-ahead log. */
static void note_write_ahead_log(const char *segment, bool *noted)
{
    const char *slash = strrchr(segment, '/');
    char pattern[PATH_MAX];
    glob_t found;

    (void)snprintf(pattern, sizeof(pattern), "%.*s../" WAL_PREFIX "*", slash != NULL ? (int)(slash - segment) + 1 : 0,
                   segment);
    if (!*noted && glob(pattern, GLOB_NOSORT, NULL, &found) == 0) {
        cli_note("after a power failure, the newest records are only in the write-ahead log until the node starts");
        globfree(&found);
        *noted = true;
    }
}

static int walk_files(struct cli *cli, bool dump)
{
    struct walk walk = {.cli = cli, .dump = dump, .json = cli->json, .disk = runtime_disk_create()};
    bool noted = false;
    bool ok = true;

    walk.records = dump && arguments_has(&cli->arguments, "records");
    buffer_init(&walk.scratch);
    cli_list_begin(cli, "files");
    for (int i = 0; i < cli->arguments.value_count; i++) {
        walk.path = cli->arguments.values[i];
        if (is_write_ahead_log(walk.path)) {
            cli_error("%s is a write-ahead log, not a segment", walk.path);
            cli_hint("do not delete it: the node needs it at its next start");
            ok = false;
            continue;
        }
        if (is_auxiliary_file(walk.path)) {
            cli_error("%s is not a segment: specify only .log files", walk.path);
            ok = false;
            continue;
        }
        ok = walk_file(&walk) && ok;
        note_write_ahead_log(walk.path, &noted);
    }
    if (cli->json) {
        cli_list_end(cli);
    } else {
        (void)cli_print(buffer_bytes(&cli->text));
    }
    buffer_deinit(&walk.scratch);
    inspected_segment_deinit(&walk.segment);
    log_inspection_deinit(&walk.log);
    runtime_disk_destroy(walk.disk);
    return ok ? EXIT_DONE : EXIT_FAILED;
}

int log_dump_command(struct cli *cli)
{
    return walk_files(cli, true);
}

int log_verify_command(struct cli *cli)
{
    return walk_files(cli, false);
}
