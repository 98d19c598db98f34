/* millrace log salvage: see storage-node/log/offline/log_salvage.h. */
#include "cli/client/confirm.h"
#include "cli/tools/tools_commands.h"
#include "common/runtime/runtime.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/offline/log_salvage.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct {
    const char *name;
    const char *text;
} OUTCOMES[] = {
    [SALVAGE_COMMITTED] = {"committed", "stays committed, but may lack records"},
    [SALVAGE_ABORTED] = {"aborted", "is aborted by its producer's next marker, even if a commit marker was lost"},
    [SALVAGE_OPEN] = {"open", "has no marker left and may hang: use kafka-transactions.sh find-hanging and abort"},
    [SALVAGE_ABORT_RESTORED] = {"aborted", "stays aborted"},
    [SALVAGE_DISCARDED] = {"discarded", "may have been aborted, so its records before the damage will be lost too"},
};

/* To standard error, where the question appears. */
static void announce(const struct log_salvage *salvage)
{
    for (size_t i = 0; i < salvage->log->segments.count; i++) {
        const struct segment_damage *damage = &salvage->segments[i].damage;

        for (uint32_t k = 0; k < damage->count; k++) {
            const struct damaged_range *range = &damage->ranges[k];

            if (range->from < range->to) {
                cli_note("offsets %" PRId64 "..%" PRId64 " are %s and will be lost", range->from, range->to - 1,
                         damage_kind_name(range->kind));
            } else {
                cli_note("%" PRIu32 " bytes at offset %" PRId64 " are no valid batch and will be removed",
                         range->end_position - range->position, range->from);
            }
        }
        if (salvage->segments[i].index_wrong) {
            cli_note("%020" PRId64 ".txnindex will be rebuilt", salvage->segments[i].base_offset);
        }
    }
    for (size_t i = 0; i < salvage->transaction_count; i++) {
        const struct salvaged_transaction *transaction = &salvage->transactions[i];

        cli_note("the transaction of producer %" PRId64 " from offset %" PRId64 " %s", transaction->producer_id,
                 transaction->first_offset, OUTCOMES[transaction->outcome].text);
    }
}

static void describe_json(struct json_writer *json, const struct log_salvage *salvage)
{
    json_member_text(json, "directory", salvage->log->files.directory);
    json_member_bool(json, "changed", salvage->needed);
    json_name(json, "lost");
    json_begin_array(json);
    for (size_t i = 0; i < salvage->log->segments.count; i++) {
        const struct segment_damage *damage = &salvage->segments[i].damage;

        for (uint32_t k = 0; k < damage->count; k++) {
            json_begin_object(json);
            json_member_number(json, "start_offset", damage->ranges[k].from);
            json_member_number(json, "end_offset", damage->ranges[k].to);
            json_end_object(json);
        }
    }
    json_end_array(json);
    json_name(json, "transactions");
    json_begin_array(json);
    for (size_t i = 0; i < salvage->transaction_count; i++) {
        json_begin_object(json);
        json_member_number(json, "producer_id", salvage->transactions[i].producer_id);
        json_member_number(json, "first_offset", salvage->transactions[i].first_offset);
        json_member_text(json, "outcome", OUTCOMES[salvage->transactions[i].outcome].name);
        json_end_object(json);
    }
    json_end_array(json);
}

/* Not confirm, whose question names a cluster. */
static bool is_confirmed(const struct cli *cli, const char *directory)
{
    if (!arguments_has(&cli->arguments, "yes") && !confirm_will_ask(cli)) {
        cli_error("nothing was changed: cannot ask for confirmation without a terminal");
        cli_hint("add --yes, unless another replica may still have these records");
        return false;
    }
    return confirm_if_asked(cli, "give up the damaged records of %s, even if another replica has them", directory);
}

static int carry_out(struct cli *cli, struct log_salvage *salvage)
{
    const char *directory = salvage->log->files.directory;

    announce(salvage);
    if (salvage->needed && salvage->log->replicated && !arguments_has(&cli->arguments, "force")) {
        cli_error("nothing was changed: the partition has other replicas, and a salvaged one is never repaired");
        cli_hint("start all nodes, then: millrace log scrub --wait; add --force only if no replica has these records");
        return EXIT_FAILED;
    }
    if (salvage->needed && !is_confirmed(cli, directory)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        describe_json(cli_json_begin(cli), salvage);
    } else {
        buffer_append_format(&cli->text, "%s: %s\n", directory,
                             salvage->needed ? "salvaged; replaced segments are kept as *.log" SALVAGE_ORIGINAL "N"
                                             : "no damage found; nothing was changed");
    }
    const enum status status = salvage->needed ? log_salvage_apply(salvage) : STATUS_OK;

    if (status != STATUS_OK) {
        cli_error("cannot salvage %s: %s", directory, status_text(status));
        cli_hint("remove the cause, and run the command again before you start the node");
        return EXIT_FAILED;
    }
    if (cli->json) {
        cli_json_end(cli);
    } else {
        (void)cli_print(buffer_bytes(&cli->text));
    }
    return EXIT_DONE;
}

static int salvage_locked(struct cli *cli, struct disk *disk, const char *directory)
{
    struct log_inspection log;
    struct log_salvage salvage;
    enum status status = log_inspection_init(&log, disk, directory);
    int code = EXIT_FAILED;

    if (status == STATUS_OK && !log.settled) {
        cli_error("%s needs recovery by its node first, as after a crash", directory);
        cli_hint("start the node, stop it cleanly, and run the command again");
    } else if (status == STATUS_OK) {
        status = log_salvage_plan(&salvage, &log);
        code = status == STATUS_OK ? carry_out(cli, &salvage) : code;
        log_salvage_deinit(&salvage);
    }
    if (status != STATUS_OK) {
        cli_error("cannot read %s: %s", directory, status_text(status));
    }
    log_inspection_deinit(&log);
    return code;
}

int log_salvage_command(struct cli *cli)
{
    const char *given = cli->arguments.values[0];
    char directory[PATH_MAX];
    struct log_inspection log; /* only to find the lock: a node may change the files until that is held */
    struct file *lock = NULL;
    struct stat found;
    int code = EXIT_FAILED;

    if (realpath(given, directory) == NULL || stat(directory, &found) != 0) {
        cli_error("cannot read %s: %s", given, status_text(status_from_errno(errno)));
        return code;
    }
    struct disk *disk = runtime_disk_create();

    if (log_inspection_init(&log, disk, directory) != STATUS_OK || !log.is_partition) {
        cli_error("%s is not a readable partition directory", given);
        cli_hint("specify LOG-DIRECTORY/TOPIC-N, which has a partition.metadata");
    } else if (found.st_uid != geteuid()) {
        cli_error("%s belongs to another user, who could not write the new files", given);
        cli_hint("run the command as the node's user");
    } else {
        const enum status status = log_directory_lock(disk, log.log_directory, &lock);

        if (status == STATUS_OK) {
            code = salvage_locked(cli, disk, directory);
        } else {
            cli_error("cannot lock %s: %s", log.log_directory, status_text(status));
            cli_hint("stop the node that uses this log directory");
        }
    }
    file_unref(lock);
    log_inspection_deinit(&log);
    runtime_disk_destroy(disk);
    return code;
}
