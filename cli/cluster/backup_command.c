/* millrace quorum backup: reads the metadata log as a starting node does, and saves the image that it leads to. */
#include "cli/client/cluster.h"
#include "cli/client/replace_file.h"
#include "cli/cluster/cluster_commands.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/client/fetch.h"
#include "common/env/disk.h"
#include "common/metadata/records.h"
#include "common/metadata/restore.h"
#include "common/wire/error.h"
#include "wire/fetch_snapshot.h"

#include <inttypes.h>
#include <stdio.h>

#define WHAT "back up the metadata"
#define PIECE_BYTES (4 * 1024 * 1024)

static bool check(const struct server *server, int16_t code)
{
    if (code == ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        cli_error("cannot " WHAT ": it includes the users' credentials, so %s gives it to cluster members only",
                  server->name);
        cli_hint("use a server's credentials, such as -X @cluster/member.conf");
        return false;
    }
    return server_check(server, WHAT, code, STRING_NULL);
}

static bool replayed(const struct server *server, enum status status)
{
    if (status != STATUS_OK) {
        cli_error("cannot " WHAT ": the log of %s cannot be replayed: %s", server->name, status_text(status));
        cli_hint("use the millrace command of the controllers' release");
    }
    return status == STATUS_OK;
}

/* Appends the next piece of the snapshot, and sets its whole size. */
static bool fetch_piece(struct server *server, int64_t end_offset, int32_t epoch, struct buffer *data, int64_t *size)
{
    struct fetch_snapshot_request_topics_partitions wanted = {
        .snapshot_id = {end_offset, epoch}, .position = (int64_t)data->size};
    struct fetch_snapshot_request_topics topic = {
        .name = STRING(CLUSTER_METADATA_TOPIC), .partitions = &wanted, .partitions_count = 1};
    const struct fetch_snapshot_request request = {
        .replica_id = -1, .max_bytes = PIECE_BYTES, .topics = &topic, .topics_count = 1};
    struct reply reply;
    const struct fetch_snapshot_response *body =
        server_call_or_complain(server, WHAT, API_FETCH_SNAPSHOT, &request, &reply);
    bool good = body != NULL && check(server, body->error_code) &&
                replayed(server, body->topics_count == 1 && body->topics->partitions_count == 1 ? STATUS_OK
                                                                                                : STATUS_INVALID);
    const struct fetch_snapshot_response_topics_partitions *piece = good ? body->topics->partitions : NULL;

    good = good && check(server, piece->error_code) &&
           replayed(server, piece->unaligned_records.size > 0 && (uint64_t)piece->size <= BACKUP_BYTES_MAX
                                ? STATUS_OK
                                : STATUS_TOO_LARGE);
    if (good) {
        buffer_append(data, piece->unaligned_records.data, piece->unaligned_records.size);
        *size = piece->size;
    }
    reply_deinit(&reply);
    return good;
}

static bool load_snapshot(struct server *server, int64_t end_offset, int32_t epoch, struct image **image)
{
    struct buffer data = {0};
    int64_t size = 1;
    bool good = true;

    while (good && (int64_t)data.size < size) {
        good = fetch_piece(server, end_offset, epoch, &data, &size);
    }
    good = good && replayed(server, image_load_snapshot(image, buffer_bytes(&data), end_offset - 1, epoch));
    buffer_deinit(&data);
    return good;
}

static enum status replay(struct bytes records, struct image **image)
{
    enum status status = STATUS_OK;
    struct bytes batch;

    while (status == STATUS_OK && batch_next(&records, &batch) == STATUS_OK) {
        status = image_apply_batch(image, batch);
    }
    return status;
}

/* Advances the image. Lowers *end_offset to the end of the controller's log. */
static bool fetch_more(struct server *server, struct image **image, int64_t *end_offset)
{
    const int64_t offset = image_offset(*image) + 1;
    struct kafka_fetch fetch;
    struct reply reply;

    kafka_fetch_init(&fetch, (struct kafka_position){.topic = STRING(CLUSTER_METADATA_TOPIC), .offset = offset},
                     (struct kafka_fetch_options){.bytes = PIECE_BYTES});
    fetch.call.route = (struct kafka_route){.kind = KAFKA_TO_SERVER, .server = server->peer};
    bool good = session_call(server->session, fetch.call, &reply) == STATUS_OK;

    if (!good) {
        server_complain_call(server, WHAT, API_FETCH, &reply);
    }
    fetch.call = reply.call;
    good = good && check(server, kafka_fetch_finish(&fetch));
    if (good) {
        const struct fetch_response_responses_partitions *log = fetch.row;

        *end_offset = log->high_watermark < *end_offset ? log->high_watermark : *end_offset;
        good = log->snapshot_id.end_offset >= 0
                   ? load_snapshot(server, log->snapshot_id.end_offset, log->snapshot_id.epoch, image)
                   : replayed(server, replay(fetch.records, image));
    }
    kafka_fetch_deinit(&fetch);
    return good && replayed(server, image_offset(*image) >= offset ? STATUS_OK : STATUS_END);
}

static bool read_cluster(struct server *server, struct backup *backup)
{
    struct reply reply;
    const struct describe_cluster_response *body = cluster_describe(server, CLUSTER_CONTROLLERS, &reply);
    int64_t end_offset = INT64_MAX;

    if (body == NULL) {
        server_complain_call(server, WHAT, API_DESCRIBE_CLUSTER, &reply);
    }
    /* A controller without a leader may be far behind. */
    bool good = body != NULL && check(server, body->error_code) &&
                check(server, body->controller_id >= 0 ? ERROR_NONE : ERROR_NOT_CONTROLLER) &&
                replayed(server, uuid_parse(body->cluster_id, &backup->cluster_id));

    reply_deinit(&reply);
    backup->taken_ms = env_wall_ms(server->session->env);
    while (good && image_offset(backup->image) + 1 < end_offset) {
        good = fetch_more(server, &backup->image, &end_offset);
    }
    return good;
}

/* Offsets never fall, also not through a restore. So controllers that are behind the file have lost their metadata, and
 * a scheduled backup would destroy the only copy. Emptied controllers may have drawn a new cluster id. */
static bool may_replace(struct disk *disk, const char *path, const struct backup *backup)
{
    struct backup old;
    uint8_t *file;
    size_t size;
    bool ahead = false;

    if (disk_read_file(disk, path, BACKUP_BYTES_MAX, &file, &size) != STATUS_OK) {
        return true;
    }
    if (backup_decode(bytes_of(file, size), &old) == STATUS_OK) {
        const bool emptied = image_topic_count(backup->image) == 0 && image_topic_count(old.image) > 0;
        const bool same_cluster = uuid_equal(old.cluster_id, backup->cluster_id);

        ahead = same_cluster ? image_offset(backup->image) < image_offset(old.image) : emptied;
        ahead = ahead || (emptied && image_history_id(old.image) != image_history_id(backup->image));
        if (ahead) {
            cli_error("%s has %zu topics, and metadata that the controllers lack, so it is not replaced", path,
                      image_topic_count(old.image));
            cli_hint("check the controllers with millrace status; to back them up as they are, name another file");
        }
        image_unref(old.image);
    }
    memory_free(file);
    return !ahead;
}

static void report(struct cli *cli, const char *path, const struct image *image)
{
    cli_note("saved %zu topics with %zu partitions, up to metadata offset %" PRId64 ", in %s", image_topic_count(image),
             image_partition_count(image), image_offset(image), path);
    if (cli->json) {
        json_member_text(cli_json_begin(cli), "file", path);
        json_member_number(&cli->writer, "offset", image_offset(image));
        json_member_number(&cli->writer, "topics", (int64_t)image_topic_count(image));
        json_member_number(&cli->writer, "partitions", (int64_t)image_partition_count(image));
        cli_json_end(cli);
    }
}

int quorum_backup_command(struct cli *cli)
{
    const char *path = cli->arguments.values[0];
    struct server *server = cli_admin(cli);
    struct backup backup = {0};
    struct buffer file = {0};
    bool good;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    if (!server_is_controller(server)) {
        cli_error("cannot " WHAT ": %s is a storage node", server->name);
        cli_hint("specify a controller, with a server's credentials: --controllers HOST:PORT");
        return EXIT_FAILED;
    }
    backup.image = image_create();
    good = read_cluster(server, &backup) && may_replace(server->session->env->disk, path, &backup);
    if (good) {
        backup_encode(&backup, &file);
        good = cli_replace_file(path, buffer_bytes(&file), 0600);
    }
    if (good) {
        report(cli, path, backup.image);
    }
    buffer_deinit(&file);
    image_unref(backup.image);
    return good ? EXIT_DONE : EXIT_FAILED;
}
