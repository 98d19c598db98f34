/* millrace log salvage: see storage-node/log/offline/log_salvage.h. */
#include "cli/client/confirm.h"
#include "cli/tools/tools_commands.h"
#include "common/base/list.h"
#include "common/base/memory.h"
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
    [SALVAGE_OPEN] = {"open", "has no marker left and may hang: see millrace txn ls and txn abort"},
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

struct salvage_target {
    struct list link;
    struct log_inspection log;
    struct log_salvage salvage;
};

struct salvage_lock {
    struct list link;
    struct file *file;
    char directory[DISK_PATH_MAX];
};

struct salvage_run {
    struct cli *cli;
    struct disk *disk;
    struct list locks;
    struct list targets;
    const char *listed; /* the log directory whose partitions are being planned */
    size_t damaged;     /* how many targets need changes */
    bool several;       /* the arguments are not one partition, so only damaged ones become targets */
    bool failed;        /* a partition is left as it was */
};

static void target_free(struct salvage_target *target)
{
    if (target->salvage.log != NULL) {
        log_salvage_deinit(&target->salvage);
    }
    log_inspection_deinit(&target->log);
    memory_free(target);
}

/* False after an error message. */
static bool target_plan(const struct salvage_run *run, struct salvage_target *target, const char *directory)
{
    enum status status = log_inspection_init(&target->log, run->disk, directory);

    if (status == STATUS_OK && !target->log.settled) {
        cli_error("%s needs recovery by its node first, as after a crash", directory);
        cli_hint("start the node, stop it cleanly, and run the command again");
        return false;
    }
    status = status == STATUS_OK ? log_salvage_plan(&target->salvage, &target->log) : status;
    if (status != STATUS_OK) {
        cli_error("cannot read %s: %s", directory, status_text(status));
        return false;
    }
    if (run->several && target->salvage.needed) {
        cli_note("%s:", directory);
    }
    announce(&target->salvage);
    if (target->salvage.needed && target->log.replicated && !arguments_has(&run->cli->arguments, "force")) {
        cli_error("nothing was changed: the partition has other replicas, and a salvaged one is never repaired");
        cli_hint("start all nodes, then: millrace log scrub --wait; add --force only if no replica has these records");
        return false;
    }
    return true;
}

static void salvage_add_partition(struct salvage_run *run, const char *directory)
{
    LIST_EACH(link, &run->targets)
    {
        if (strcmp(LIST_ENTRY(link, struct salvage_target, link)->log.files.directory, directory) == 0) {
            return;
        }
    }
    struct salvage_target *target = memory_alloc_zero(1, sizeof(*target));
    const bool planned = target_plan(run, target, directory);

    run->failed |= !planned;
    if (planned && (target->salvage.needed || !run->several)) {
        run->damaged += target->salvage.needed;
        list_append(&run->targets, &target->link);
    } else {
        target_free(target);
    }
}

static void salvage_add_entry(void *context, const struct log_directory_entry *entry)
{
    struct salvage_run *run = context;
    char path[DISK_PATH_MAX];

    if (entry->item == LOG_DIRECTORY_PARTITION && path_join(run->listed, entry->name, path) == STATUS_OK) {
        salvage_add_partition(run, path);
    }
}

static bool salvage_lock_once(struct salvage_run *run, const char *directory)
{
    LIST_EACH(link, &run->locks)
    {
        if (strcmp(LIST_ENTRY(link, struct salvage_lock, link)->directory, directory) == 0) {
            return true;
        }
    }
    struct salvage_lock *lock = memory_alloc_zero(1, sizeof(*lock));
    const enum status status = log_directory_lock(run->disk, directory, &lock->file);

    list_append(&run->locks, &lock->link);
    if (status != STATUS_OK) {
        cli_error("cannot lock %s: %s", directory, status_text(status));
        cli_hint("stop the node that uses this log directory");
        return false;
    }
    memcpy(lock->directory, directory, strlen(directory) + 1);
    return true;
}

/* Plans the salvage of a partition, or of all in a log directory. False: the argument cannot be used. */
static bool salvage_add_argument(struct salvage_run *run, const char *given)
{
    char directory[PATH_MAX];
    struct log_directory_meta meta;
    struct log_inspection log; /* only to find the lock: a node may change the files until that is held */
    struct stat found;
    bool usable = false;

    if (realpath(given, directory) == NULL || stat(directory, &found) != 0) {
        cli_error("cannot read %s: %s", given, status_text(status_from_errno(errno)));
        return false;
    }
    if (log_inspection_init(&log, run->disk, directory) != STATUS_OK ||
        (!log.is_partition && log_directory_meta_read(run->disk, directory, &meta) != STATUS_OK)) {
        cli_error("%s is not a readable partition directory or log directory", given);
        cli_hint("specify a directory of log.dirs, or a TOPIC-N in it");
    } else if (found.st_uid != geteuid()) {
        cli_error("%s belongs to another user, who could not write the new files", given);
        cli_hint("run the command as the node's user");
    } else {
        usable = salvage_lock_once(run, log.is_partition ? log.log_directory : directory);
    }
    if (usable && log.is_partition) {
        salvage_add_partition(run, directory);
    } else if (usable) {
        run->several = true;
        run->listed = directory;
        usable = log_directory_list(run->disk, directory, salvage_add_entry, run) == STATUS_OK;
        run->listed = NULL;
        if (!usable) {
            cli_error("cannot list %s", given);
        }
    }
    log_inspection_deinit(&log);
    return usable;
}

/* Not confirm, whose question names a cluster. */
static bool is_confirmed(const struct salvage_run *run)
{
    const struct cli *cli = run->cli;

    if (!arguments_has(&cli->arguments, "yes") && !confirm_will_ask(cli)) {
        cli_error("nothing was changed: cannot ask for confirmation without a terminal");
        cli_hint("add --yes, unless another replica may still have these records");
        return false;
    }
    const struct salvage_target *first = LIST_ENTRY(run->targets.next, struct salvage_target, link);

    return confirm_if_asked(cli, "give up the damaged records of %s, even if another replica has them",
                            run->damaged > 1 ? "these partitions" : first->log.files.directory);
}

/* Fills the output, which is printed once the plans have been carried out. */
static void salvage_describe(const struct salvage_run *run)
{
    struct json_writer *json = run->cli->json ? cli_json_begin(run->cli) : NULL;

    if (json != NULL && run->several) {
        json_name(json, "partitions");
        json_begin_array(json);
    }
    LIST_EACH(link, &run->targets)
    {
        const struct log_salvage *salvage = &LIST_ENTRY(link, struct salvage_target, link)->salvage;

        if (json == NULL) {
            buffer_append_format(&run->cli->text, "%s: %s\n", salvage->log->files.directory,
                                 salvage->needed ? "salvaged; replaced segments are kept as *.log" SALVAGE_ORIGINAL "N"
                                                 : "no damage found; nothing was changed");
        } else if (run->several) {
            json_begin_object(json);
            describe_json(json, salvage);
            json_end_object(json);
        } else {
            describe_json(json, salvage);
        }
    }
    if (json != NULL && run->several) {
        json_end_array(json);
    } else if (list_empty(&run->targets)) {
        buffer_append_format(&run->cli->text, "no damage found; nothing was changed\n");
    }
}

static int carry_out(struct salvage_run *run)
{
    if (run->damaged > 0 ? !is_confirmed(run) : run->failed) {
        return EXIT_FAILED;
    }
    salvage_describe(run);
    LIST_EACH(link, &run->targets)
    {
        struct log_salvage *salvage = &LIST_ENTRY(link, struct salvage_target, link)->salvage;
        const enum status status = salvage->needed ? log_salvage_apply(salvage) : STATUS_OK;

        if (status != STATUS_OK) {
            cli_error("cannot salvage %s: %s", salvage->log->files.directory, status_text(status));
            cli_hint("remove the cause, and run the command again before you start the node");
            return EXIT_FAILED;
        }
    }
    if (run->cli->json) {
        cli_json_end(run->cli);
    } else {
        (void)cli_print(buffer_bytes(&run->cli->text));
    }
    return run->failed ? EXIT_FAILED : EXIT_DONE;
}

int log_salvage_command(struct cli *cli)
{
    struct salvage_run run = {.cli = cli, .disk = runtime_disk_create(), .several = cli->arguments.value_count > 1};
    bool usable = true;

    list_init(&run.locks);
    list_init(&run.targets);
    for (int i = 0; i < cli->arguments.value_count && usable; i++) {
        usable = salvage_add_argument(&run, cli->arguments.values[i]);
    }
    const int code = usable ? carry_out(&run) : EXIT_FAILED;

    while (!list_empty(&run.targets)) {
        target_free(LIST_ENTRY(list_take_first(&run.targets), struct salvage_target, link));
    }
    while (!list_empty(&run.locks)) {
        struct salvage_lock *lock = LIST_ENTRY(list_take_first(&run.locks), struct salvage_lock, link);

        file_unref(lock->file);
        memory_free(lock);
    }
    runtime_disk_destroy(run.disk);
    return code;
}
