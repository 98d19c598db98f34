/* See restore.h. */
#include "controller/restore.h"

#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/store/marker.h"
#include "controller/identity.h"
#include "controller/machine/snapshot_cache.h"
#include "controller/state/restore.h"
#include "controller/store/survey.h"

#include <inttypes.h>
#include <stdio.h>

static const char CONSEQUENCES[] =
    "Changes of the metadata after that may be lost:\n"
    "  - Newer topics are unknown. The nodes keep their files, and millrace status lists them.\n"
    "  - Topics that were deleted since come back empty.\n"
    "  - Configs, users, ACLs, quotas and tokens are as they were then, including any that were revoked.\n"
    "  - Reassignments end. Every node that has a log of a partition becomes one of its replicas.\n"
    "Start the nodes that were added since then first: they are not waited for, and a node that comes after the\n"
    "elections sets its partitions aside, with any records that only it has.\n"
    "No leader is elected until every registered node has been restarted; then the longest log of each partition\n"
    "leads. Retention and compaction are paused until you unset " RESTORE_PAUSE_KEY ".\n"
    "A cluster with a store neither deletes nor backs up there until you run millrace store claim.\n";

struct restoration {
    struct env *env;
    struct backup state; /* from the file, or as far as the directory is replayed */
    bool from_backup;    /* a file, or the store */
    struct store *store; /* NULL unless the backup is from there */
    struct uuid store_id; /* of the new cluster's marker */
    bool confirmed;
    int32_t id;
    struct buffer *report;
    struct config_problem *problem;
    enum status status; /* why a callback returned false; STATUS_OK: only the confirmation is missing */
};

static bool replayed(struct restoration *restoration, enum status status)
{
    restoration->status = status;
    if (status != STATUS_OK) {
        config_problem_set(restoration->problem, "the metadata in the directory cannot be replayed: %s",
                           status_text(status));
    }
    return status == STATUS_OK;
}

static bool take_snapshot(void *context, struct bytes snapshot)
{
    struct restoration *restoration = context;

    if (restoration->from_backup) {
        return true;
    }
    restoration->state.taken_ms = snapshot_time_ms(snapshot);
    return replayed(restoration, snapshot_read(snapshot, &restoration->state.image));
}

static bool take_entry(void *context, uint64_t term, struct bytes entry)
{
    struct restoration *restoration = context;
    struct batch_header header;
    enum status status = batch_header_read(entry, &header);

    /* Every controller passes over a batch that was decided on something else (machine.h). */
    if (status == STATUS_OK && !restoration->from_backup &&
        header.base_offset == image_offset(restoration->state.image) + 1 &&
        header.partition_leader_epoch == (int32_t)term) {
        restoration->state.taken_ms = header.max_timestamp;
        status = image_apply_batch(&restoration->state.image, entry);
    }
    return replayed(restoration, status);
}

static void describe(const struct restoration *restoration, const struct quorum_members *before)
{
    const struct image *image = restoration->state.image;
    char cluster_id[UUID_TEXT_SIZE + 1];
    char when[SURVEY_TIME_SIZE];

    (void)survey_time(restoration->state.taken_ms, when);
    buffer_append_format(restoration->report,
                         "The %s has the metadata of cluster %s up to offset %" PRId64 ", as of %s:\n"
                         "%zu topics, %zu partitions, %zu nodes.\n%s",
                         restoration->from_backup ? "backup" : "directory",
                         uuid_format(restoration->state.cluster_id, cluster_id), image_offset(image), when,
                         image_topic_count(image), image_partition_count(image), image_broker_count(image),
                         CONSEQUENCES);
    if (!restoration->from_backup) {
        buffer_append_format(restoration->report, "The newest changes may be ones that the quorum never committed. If "
                                                  "one deletes a topic, the nodes keep its files.\n");
    }
    buffer_append_format(restoration->report, "Controller %d becomes the only voter. Stop all other controllers",
                         (int)restoration->id);
    for (int i = 0, others = 0; i < before->count; i++) {
        if (before->list[i].id != restoration->id) {
            buffer_append_format(restoration->report, "%s %d", others++ == 0 ? ", such as" : ",",
                                 (int)before->list[i].id);
        }
    }
    buffer_append_format(restoration->report,
                         ".\nStart them only with an empty directory, and with controller.quorum.bootstrap.servers in "
                         "place of controller.quorum.voters.\n");
}

/* The directory may have had an id already. The marker is written here and not by the running controller, which would
 * accept any store that it is started with. */
static enum status claim_store(const struct restoration *restoration)
{
    const struct uuid id = restoration->state.cluster_id;
    enum status status = survey_check_new_id(restoration->store, id, restoration->problem);
    char text[UUID_TEXT_SIZE + 1];
    struct store_call call = {0};

    if (status != STATUS_OK) {
        return status;
    }
    status = store_marker_write(restoration->store, &call, id, restoration->store_id);
    if (status != STATUS_OK) {
        config_problem_set(restoration->problem, "cannot write to the store: %s", call.problem);
        return status;
    }
    (void)uuid_format(id, text);
    buffer_append_format(restoration->report,
                         "\nThe new cluster's id is %s. Controller %d is its only voter. Other controllers need\n"
                         "cluster.id=%s, controller.quorum.bootstrap.servers in place of\n"
                         "controller.quorum.voters, and then millrace quorum add.\n"
                         "Files from millrace generate cluster --restore have both settings already.\n",
                         text, (int)restoration->id, text);
    return STATUS_OK;
}

static bool finish(void *context, const struct quorum_members *before, struct buffer *snapshot)
{
    struct restoration *restoration = context;
    const int64_t now_ms = env_wall_ms(restoration->env);

    if (restoration->from_backup && before->count > 0) {
        restoration->status = config_invalid(restoration->problem,
                                             "the directory has a metadata log, which may be newer than the backup: "
                                             "use --recover if that finds your topics, or else move the directory "
                                             "away");
        return false;
    }
    if (image_offset(restoration->state.image) < 0) {
        restoration->status = config_invalid(restoration->problem, "the directory has no metadata to recover");
        return false;
    }
    if (restoration->store == NULL) {
        describe(restoration, before);
    } else {
        restoration->status = claim_store(restoration);
        if (restoration->status != STATUS_OK) {
            return false;
        }
    }
    restoration->status =
        restore_begin(&restoration->state.image, restoration->state.taken_ms, now_ms, env_random(restoration->env));
    if (restoration->status != STATUS_OK) {
        config_problem_set(restoration->problem, "the metadata cannot be restored: %s; check this machine's clock",
                           status_text(restoration->status));
        return false;
    }
    snapshot_write(restoration->state.image, now_ms, snapshot);
    return restoration->confirmed;
}

static enum status take_directory(const struct restoration *restoration, const char *directory)
{
    const enum status status = disk_take_directory(restoration->env->disk, directory);

    if (status != STATUS_OK) {
        config_problem_set(restoration->problem, "cannot use %s: %s", directory, status_text(status));
    }
    return status;
}

/* Reads the backup, or makes sure that there is a directory: a mistyped path is not to be formatted. */
static enum status find_source(struct restoration *restoration, const struct controller_options *options,
                               struct bytes backup)
{
    char path[DISK_PATH_MAX];
    uint64_t size;
    enum status status;

    if (!restoration->from_backup) {
        restoration->state = (struct backup){.cluster_id = options->cluster_id, .image = image_create()};
        snprintf(path, sizeof(path), "%s/meta.properties", options->directory);
        return disk_file_size(restoration->env->disk, path, &size) == STATUS_OK
                   ? STATUS_OK
                   : config_invalid(restoration->problem, "%s is not a controller's directory", options->directory);
    }
    status = backup_decode(backup, &restoration->state);
    if (status != STATUS_OK) {
        return config_invalid(restoration->problem, "the file is not an intact backup that this release can read: %s",
                              status_text(status));
    }
    if (!uuid_is_zero(options->cluster_id) && !uuid_equal(options->cluster_id, restoration->state.cluster_id)) {
        return config_invalid(restoration->problem, "the backup is of another cluster than cluster.id names");
    }
    return take_directory(restoration, options->directory);
}

static enum status rebuild(struct restoration *restoration, const struct controller_options *options)
{
    static const struct quorum_rebuilder rebuilder = {take_snapshot, take_entry, finish};
    struct identity identity = {.node_id = options->id, .cluster_id = restoration->state.cluster_id};
    char directory[DISK_PATH_MAX];
    char error[QUORUM_ERROR_MAX];
    struct quorum_options quorum;
    enum status status = identity_settle(restoration->env, options->directory, restoration->store != NULL, &identity,
                                         restoration->problem);

    if (status != STATUS_OK) {
        return status;
    }
    controller_quorum_options(options, &identity, directory, &quorum);
    quorum.cluster_id = restoration->state.cluster_id = identity.cluster_id;
    status = quorum_rebuild(restoration->env, &quorum, &rebuilder, restoration, error);
    if (status != STATUS_OK && status != STATUS_REFUSED) {
        config_problem_set(restoration->problem, "%s%s", error,
                           status == STATUS_LOCKED ? "; stop the controller first" : "");
    }
    return status == STATUS_REFUSED ? restoration->status : status;
}

enum status controller_restore(struct env *env, const struct controller_options *options, struct bytes backup,
                               bool confirmed, struct buffer *report, struct config_problem *problem)
{
    struct restoration restoration = {.env = env,
                                      .from_backup = backup.data != NULL,
                                      .confirmed = confirmed,
                                      .id = options->id,
                                      .report = report,
                                      .problem = problem};
    enum status status = find_source(&restoration, options, backup);

    status = status == STATUS_OK ? rebuild(&restoration, options) : status;
    image_unref(restoration.state.image);
    return status;
}

static uint64_t restoration_random(void *env)
{
    return env_random(env);
}

enum status controller_restore_from_store(struct env *env, const struct controller_options *options,
                                          const struct store_restore *request, struct buffer *report,
                                          struct config_problem *problem)
{
    struct restoration restoration = {.env = env,
                                      .from_backup = true,
                                      .store = options->store,
                                      .store_id = uuid_random(restoration_random, env),
                                      .confirmed = request->confirmed,
                                      .id = options->id,
                                      .report = report,
                                      .problem = problem};

    if (options->store == NULL) {
        return config_invalid(problem, "no store is configured: set remote.storage.url as the old cluster had it");
    }
    enum status status = survey_choose(options->store, request->source, &restoration.state, report, problem);

    /* A dry run may use the files of the old cluster, to see what a restore would bring back. */
    if (status == STATUS_OK && request->confirmed) {
        status = survey_check_new_id(options->store, options->cluster_id, problem);
    }
    if (status == STATUS_OK) {
        status = survey_partitions(options->store, &restoration.state, restoration.store_id, request->nodes, report,
                                   problem);
    }
    if (status == STATUS_OK && request->confirmed) {
        restoration.state.cluster_id = options->cluster_id;
        status = take_directory(&restoration, options->directory);
        status = status == STATUS_OK ? rebuild(&restoration, options) : status;
    } else if (status == STATUS_OK && uuid_equal(options->cluster_id, restoration.state.cluster_id)) {
        buffer_append_format(report, "The restored cluster needs a new id: first change or remove cluster.id in the "
                                     "files of all servers.\n");
    }
    image_unref(restoration.state.image);
    return status;
}
