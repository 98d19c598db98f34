/* millrace topic ls and describe: looking at topics. */
#include "cli/client/cluster.h"
#include "cli/client/mirrors.h"
#include "cli/client/offsets.h"
#include "cli/client/tier_status.h"
#include "cli/text/text.h"
#include "cli/text/times.h"
#include "cli/topic/copy_time.h"
#include "cli/topic/topic_commands.h"
#include "cli/topic/topic_health.h"
#include "cli/topic/topic_usage.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/tier/earlier_copies.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* All topics or the named ones from a server that tells; NULL after an error line. */
static const struct metadata_response *ask_topics(struct cli *cli, struct reply *reply, struct server **server)
{
    struct session *session = cli_session(cli);
    const struct metadata_response *body = NULL;
    const bool named = cli->arguments.value_count > 0;

    memset(reply, 0, sizeof(*reply));
    *server = session != NULL ? session_metadata(session) : NULL;
    if (*server != NULL) {
        body = cluster_topics(*server, named ? cli->arguments.values : NULL, cli->arguments.value_count, reply);
        if (body == NULL) {
            server_complain(*server, "list topics", reply->call.status);
        }
    }
    return body;
}

static void health_text(const struct partition_totals *totals, char text[64])
{
    if (totals->leaderless > 0) {
        snprintf(text, 64, "%" PRId64 " offline", totals->leaderless);
    } else if (totals->under_replicated > 0) {
        snprintf(text, 64, "%" PRId64 " under-replicated", totals->under_replicated);
    } else {
        snprintf(text, 64, "healthy");
    }
}

static bool topic_wanted(const struct cli *cli, const struct metadata_response_topics *topic,
                         const struct partition_totals *totals)
{
    if (topic->is_internal && !arguments_has(&cli->arguments, "internal")) {
        return false;
    }
    if (arguments_has(&cli->arguments, "under-replicated") && totals->under_replicated == 0) {
        return false;
    }
    return !arguments_has(&cli->arguments, "no-leader") || totals->leaderless > 0;
}

/* NULL unless the topic is known to be a mirror that is not promoted. */
static const struct mirror_topic *mirror_of(const struct mirror_view *mirrors, struct string name)
{
    const struct mirror_topic_view *topic = mirror_view_find(mirrors, name);

    return topic != NULL && mirror_is_read_only(topic->stored->state) ? topic->stored : NULL;
}

static void json_mirror(struct json_writer *json, const struct mirror_topic *mirror)
{
    if (mirror != NULL) {
        json_name(json, "mirror");
        json_begin_object(json);
        json_member_string(json, "link", mirror->link);
        json_member_text(json, "state", mirror_state_name(mirror->state));
        json_end_object(json);
    }
}

static void topic_row(struct cli *cli, struct table *table, const struct metadata_response_topics *topic,
                      const struct partition_totals *totals, const struct mirror_view *mirrors)
{
    const struct mirror_topic *mirror = mirror_of(mirrors, topic->name);
    const int32_t copies = topic->partitions_count > 0 ? topic->partitions[0].replica_nodes_count : 0;
    struct json_writer *json = &cli->writer;
    char id[UUID_TEXT_SIZE + 1];
    char health[64];

    if (cli->json) {
        json_begin_object(json);
        json_member_string(json, "name", topic->name);
        json_member_text(json, "topic_id", uuid_format(topic->topic_id, id));
        json_member_bool(json, "internal", topic->is_internal);
        json_member_number(json, "partitions", totals->partitions);
        json_member_number(json, "replicas", copies);
        json_member_number(json, "without_leader", totals->leaderless);
        json_member_number(json, "under_replicated", totals->under_replicated);
        json_mirror(json, mirror);
        json_end_object(json);
    }
    health_text(totals, health);
    table_string(table, topic->name);
    table_cell(table, "%" PRId64, totals->partitions);
    table_cell(table, "%d", copies);
    table_cell(table, "%s", health);
    if (mirrors->topic_count > 0) {
        table_string(table, mirror != NULL ? mirror->link : STRING("-"));
    }
}

static int compare_topics(const void *a, const void *b)
{
    const struct metadata_response_topics *const *first = a;
    const struct metadata_response_topics *const *second = b;

    return string_compare((*first)->name, (*second)->name);
}

int topic_ls_command(struct cli *cli)
{
    if (arguments_has(&cli->arguments, "deleted")) {
        return topic_ls_deleted_command(cli);
    }
    struct server *server;
    struct reply reply;
    struct table table;
    struct mirror_status_call mirrors = {.live = false};
    const struct metadata_response *body = ask_topics(cli, &reply, &server);

    if (body == NULL) {
        reply_deinit(&reply);
        return EXIT_FAILED;
    }
    const struct metadata_response_topics **sorted =
        memory_alloc_zero((size_t)body->topics_count + 1, sizeof(*sorted));

    for (int32_t i = 0; i < body->topics_count; i++) {
        sorted[i] = &body->topics[i];
    }
    qsort(sorted, (size_t)body->topics_count, sizeof(*sorted), compare_topics);
    (void)mirrors_peek(cli->session, &mirrors);
    cli_rows_begin(cli, "topics",
                   mirrors.view.topic_count > 0 ? "NAME PARTITIONS> REPLICAS> HEALTH MIRROR-OF"
                                                : "NAME PARTITIONS> REPLICAS> HEALTH",
                   &table);
    for (int32_t i = 0; i < body->topics_count; i++) {
        struct partition_totals totals = {0};

        partition_totals_add(&totals, sorted[i]);
        if (topic_wanted(cli, sorted[i], &totals)) {
            topic_row(cli, &table, sorted[i], &totals, &mirrors.view);
        }
    }
    cli_rows_end(cli, &table, true);
    mirror_status_deinit(&mirrors);
    memory_free(sorted);
    reply_deinit(&reply);
    return EXIT_DONE;
}

/* What is asked for a batch of topics at once. */
struct topic_details {
    struct server *node;      /* NULL: none responds */
    struct topic_usage usage; /* of all batches */
    struct topic_health healths[TOPIC_HEALTH_BATCH];
    bool has_offsets; /* they were asked for */
    struct partition_offsets *offsets;
    size_t offset_count;
};

/* NULL if offsets were not asked for. */
static const struct partition_offsets *range_of(const struct topic_details *details, struct string topic, int32_t index)
{
    static const struct partition_offsets UNKNOWN = {.start = KAFKA_UNKNOWN, .end = KAFKA_UNKNOWN};
    const struct partition_offsets key = {.topic = topic, .partition = index};
    const struct partition_offsets *found =
        details->offset_count > 0
            ? bsearch(&key, details->offsets, details->offset_count, sizeof(key), partition_offsets_compare)
            : NULL;

    return found != NULL || !details->has_offsets ? found : &UNKNOWN;
}

static void json_tier_partition(struct json_writer *json, const struct tier_partition_status *status)
{
    const struct tier_figures figures = tier_figures_of(status);

    json_name(json, "tiering");
    json_begin_object(json);
    tier_figures_json(&figures, json);
    json_member_known(json, "remote_start_offset", status->remote_start);
    json_member_known(json, "remote_end_offset", status->remote_end);
    json_member_known(json, "local_start_offset", status->local_start);
    json_member_bool(json, "overdue", status->overdue);
    json_member_string(json, "error", status->error);
    json_end_object(json);
}

static void tier_cells(struct table *table, const struct tier_partition_status *status, bool offsets)
{
    char age[DURATION_TEXT_MAX];

    if (offsets) {
        table_known(table, status->local_start);
        table_known(table, status->remote_end);
    }
    table_size(table, status->remote_bytes);
    table_size(table, status->local_bytes);
    table_size(table, status->pending_bytes);
    table_cell(table, "%s", status->pending_age_ms == 0 ? "none" : duration_round(status->pending_age_ms, age));
}

/* `range` is the partition's, or NULL. `tier` is NULL unless the topic is tiered. */
static void partition_row(struct cli *cli, struct table *table,
                          const struct metadata_response_topics_partitions *partition,
                          const struct topic_health *health, const struct partition_offsets *range,
                          const struct tier_topic_view *tier)
{
    const int32_t index = partition->partition_index;
    const bool reported = tier != NULL && index >= 0 && index < tier->status.partitions_count;
    const struct tier_partition_status tiering =
        reported ? tier->status.partitions[index] : tier_partition_unknown(index);
    const struct eligible_ids *eligible = topic_health_eligible(health, partition->partition_index);
    struct json_writer *json = &cli->writer;

    if (cli->json) {
        json_begin_object(json);
        json_member_number(json, "partition", partition->partition_index);
        json_member_number(json, "leader", partition->leader_id);
        json_member_number(json, "leader_epoch", partition->leader_epoch);
        json_member_ids(json, "replicas", partition->replica_nodes, partition->replica_nodes_count);
        json_member_ids(json, "isr", partition->isr_nodes, partition->isr_nodes_count);
        json_member_ids(json, "eligible", eligible->ids, eligible->count);
        json_member_ids(json, "offline", partition->offline_replicas, partition->offline_replicas_count);
        if (range != NULL && range->start >= 0 && range->end >= 0) {
            json_member_number(json, "start_offset", range->start);
            json_member_number(json, "end_offset", range->end);
        }
        if (tier != NULL) {
            json_tier_partition(json, &tiering);
        }
        json_end_object(json);
    }
    table_cell(table, "%d", partition->partition_index);
    if (partition->leader_id >= 0) {
        table_cell(table, "%d", partition->leader_id);
    } else {
        table_string(table, STRING("none"));
    }
    table_cell(table, "%d", partition->leader_epoch);
    id_list_cell(table, partition->replica_nodes, partition->replica_nodes_count);
    id_list_cell(table, partition->isr_nodes, partition->isr_nodes_count);
    if (health->any_eligible) {
        id_list_cell(table, eligible->ids, eligible->count);
    }
    id_list_cell(table, partition->offline_replicas, partition->offline_replicas_count);
    if (range != NULL) {
        table_known(table, range->start);
        table_known(table, range->end);
    }
    if (tier != NULL) {
        tier_cells(table, &tiering, range != NULL);
    }
}

static void tell_leaderless(const struct metadata_response_topics *topic)
{
    struct partition_totals totals = {0};

    partition_totals_add(&totals, topic);
    if (totals.leaderless > 0) {
        const bool one = totals.leaderless == 1;

        cli_note("%" PRId64 " partition%s of %.*s %s no leader and cannot be read or written: see millrace node ls",
                 totals.leaderless, one ? "" : "s", STRING_ARGS(topic->name), one ? "has" : "have");
    }
}

static void tell_under_minimum(struct cli *cli, const struct metadata_response_topics *topic, int32_t minimum)
{
    const int32_t under = topic_health_count_under(cli, topic, minimum);

    if (under > 0) {
        cli_note("%d partition%s of %.*s ha%s fewer in-sync replicas than min.insync.replicas (%d): writes with "
                 "acks=all are rejected",
                 under, under == 1 ? "" : "s", STRING_ARGS(topic->name), under == 1 ? "s" : "ve", minimum);
    }
}

static void json_tier_topic(struct json_writer *json, const struct tier_topic_view *tier)
{
    if (tier != NULL) {
        json_name(json, "tiering");
        json_begin_object(json);
        tier_figures_json(&tier->figures, json);
        json_member_bool(json, "copy_disabled", tier->status.copy_disabled);
        json_member_known(json, "undelete_ms", tier->status.undelete_ms);
        json_end_object(json);
    }
}

static void tell_upload_problem(const struct tier_topic_view *tier)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct string problem = tier_uploads_problem(tier, tier != NULL ? 1 : 0, &arena);

    if (problem.data != NULL) {
        cli_line("warning: ", problem);
    }
    arena_deinit(&arena);
}

static void append_backup_age(struct cli *cli, const struct tier_backup_status *backup)
{
    const int64_t age_ms = env_wall_ms(cli->session->env) - backup->backed_up_ms;
    char age[DURATION_TEXT_MAX];

    if (backup->backed_up_ms >= 0) {
        buffer_append_format(&cli->text, "  backed up %s ago", duration_round(age_ms > 0 ? age_ms : 0, age));
    } else {
        buffer_append_format(&cli->text, "  no complete backup yet");
    }
}

static void print_removals(struct cli *cli, const struct tier_backup_status *backup)
{
    char time[TIME_TEXT_MAX];
    struct table table;

    if (backup->removals_count <= 0) {
        return;
    }
    table_init(&table, "REMOVAL PARTITIONS> OFFSETS> LOST> KEPT-UNTIL");
    for (const struct tier_restore_point *removal = backup->removals;
         removal < backup->removals + backup->removals_count; removal++) {
        table_string(&table, removal->removal);
        table_cell(&table, "%" PRId32, removal->partitions);
        table_cell(&table, "%" PRId64, removal->records);
        table_cell(&table, "%" PRId64, removal->lost);
        table_cell(&table, "%s",
                   removal->kept_ms < 0 ? "(awaits its backup)" : copy_time_format_until(removal->kept_ms, time));
    }
    cli_table_end(cli, &table);
}

static void print_copies(struct cli *cli, const struct tier_backup_status *backup)
{
    char time[TIME_TEXT_MAX];
    struct table table;

    print_removals(cli, backup);
    if (backup->points_count > 0) {
        table_init(&table, "BACKUP-BEFORE PARTITIONS> OFFSETS> SIZE> KEPT-UNTIL");
        for (int32_t i = 0; i < backup->points_count; i++) {
            table_cell(&table, "%s", copy_time_format(backup->points[i].before_ms, time));
            table_cell(&table, "%" PRId32, backup->points[i].partitions);
            table_cell(&table, "%" PRId64, backup->points[i].records);
            table_size(&table, backup->points[i].bytes);
            table_cell(&table, "%s", copy_time_format_until(backup->points[i].kept_ms, time));
        }
        cli_table_end(cli, &table);
    }
    if (backup->has_more) {
        cli_note("older backups reach back to %s", copy_time_format(backup->oldest_ms, time));
    }
}

/* `mirror`, `tier` and `backup` are NULL where they do not apply. */
static void describe_topic(struct cli *cli, const struct metadata_response_topics *topic,
                           const struct topic_details *details, const struct topic_health *health,
                           const struct mirror_topic *mirror, const struct tier_topic_view *tier,
                           const struct tier_backup_status *backup)
{
    char headings[160];
    char id[UUID_TEXT_SIZE + 1];
    struct table table;

    snprintf(headings, sizeof(headings), "PARTITION> LEADER> EPOCH> REPLICAS IN-SYNC %sOFFLINE%s%s%s",
             health->any_eligible ? "ELIGIBLE " : "", details->has_offsets ? " START> END>" : "",
             details->has_offsets && tier != NULL ? " LOCAL-START> REMOTE-END>" : "",
             tier != NULL ? " REMOTE> LOCAL> PENDING> OLDEST>" : "");
    table_init(&table, headings);
    uuid_format(topic->topic_id, id);
    if (cli->json) {
        json_begin_object(&cli->writer);
        json_member_string(&cli->writer, "name", topic->name);
        json_member_text(&cli->writer, "topic_id", id);
        json_member_bool(&cli->writer, "internal", topic->is_internal);
        json_mirror(&cli->writer, mirror);
        json_tier_topic(&cli->writer, tier);
        if (backup != NULL) {
            json_name(&cli->writer, "backup");
            tier_backup_status_json(backup, &cli->writer);
        }
        topic_usage_json(&cli->writer, &details->usage, topic->name);
        topic_health_settings_json(&cli->writer, health);
        json_name(&cli->writer, "partitions");
        json_begin_array(&cli->writer);
    } else {
        buffer_clear(&cli->text);
        text_append_shown(&cli->text, topic->name);
        buffer_append_format(&cli->text, "  id %s%s", id, topic->is_internal ? "  internal" : "");
        if (mirror != NULL) {
            buffer_append_format(&cli->text, "  read-only mirror, %s, of link ", mirror_state_name(mirror->state));
            text_append_shown(&cli->text, mirror->link);
        }
        if (tier != NULL) {
            buffer_append_format(&cli->text, "  tiered%s: ", tier->status.copy_disabled ? ", uploads disabled" : "");
            tier_append_figures(&cli->text, &tier->figures);
        }
        if (backup != NULL) {
            append_backup_age(cli, backup);
        }
        buffer_append(&cli->text, "\n", 1);
        topic_usage_append(&cli->text, &details->usage, topic->name);
        topic_health_append_settings(&cli->text, health);
        (void)cli_print(buffer_bytes(&cli->text));
    }
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        partition_row(cli, &table, &topic->partitions[i], health,
                      range_of(details, topic->name, topic->partitions[i].partition_index), tier);
    }
    if (cli->json) {
        json_end_array(&cli->writer);
        json_end_object(&cli->writer);
        table_deinit(&table);
    } else {
        cli_table_end(cli, &table);
        if (backup != NULL) {
            print_copies(cli, backup);
        }
        tell_leaderless(topic);
        tell_under_minimum(cli, topic, health->minimum);
        tell_upload_problem(tier);
    }
}

/* Returns the report on whole copies, which lives in `reply`; NULL: there is none. */
static const struct tier_report *fetch_tiering(struct cli *cli, struct server *node,
                                               const struct metadata_response *body, struct tier_status *tiering,
                                               struct reply *reply)
{
    const int32_t count = cli->arguments.value_count > 0 ? body->topics_count : -1;
    const struct tier_report *copies = NULL;
    struct string *names = memory_alloc_zero((size_t)body->topics_count + 1, sizeof(*names));

    for (int32_t i = 0; i < body->topics_count; i++) {
        names[i] = body->topics[i].name.data != NULL ? body->topics[i].name : STRING("");
    }
    tier_status_fetch(node, names, count, tiering);
    if (tiering->first != NULL && tiering->first->enabled) {
        copies = tier_status_ask(node, (struct tier_query){.topics = names, .topics_count = count, .copies = true},
                                 cli->timeout_ms, reply);
    }
    memory_free(names);
    return copies;
}

static const struct tier_backup_status *backup_of(const struct tier_report *copies, struct uuid topic_id)
{
    for (int32_t i = 0; copies != NULL && i < copies->backups_count; i++) {
        if (uuid_equal(copies->backups[i].topic_id, topic_id)) {
            return &copies->backups[i];
        }
    }
    return NULL;
}

static void details_fetch(struct cli *cli, const struct metadata_response_topics *topics, int32_t count,
                          struct topic_details *details)
{
    topic_health_fetch(details->node, topics, count, details->healths);
    if (details->has_offsets) {
        memory_free(details->offsets);
        details->offsets = offsets_find_of_topics(cli->session, topics, count, &details->offset_count);
    }
}

int topic_describe_command(struct cli *cli)
{
    struct server *server;
    struct reply reply;
    struct mirror_status_call mirrors = {.live = false};
    struct tier_status tiering = {.first = NULL};
    struct reply copies_reply = {0};
    const struct tier_report *copies = NULL;
    struct topic_details details = {.has_offsets = arguments_has(&cli->arguments, "offsets")};
    int code = EXIT_DONE;
    const struct metadata_response *body = ask_topics(cli, &reply, &server);

    if (body == NULL) {
        reply_deinit(&reply);
        return EXIT_FAILED;
    }
    if (mirrors_peek(cli->session, &mirrors)) {
        copies = fetch_tiering(cli, server_of(mirrors.route.server), body, &tiering, &copies_reply);
    }
    details.node = body->topics_count > 0 ? session_find_node(cli->session) : NULL;
    topic_usage_fetch(details.node, body, &details.usage);
    cli_list_begin(cli, "topics");
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct metadata_response_topics *topic = &body->topics[i];
        struct topic_health *health = &details.healths[i % TOPIC_HEALTH_BATCH];

        if (health == details.healths) {
            details_fetch(cli, topic, (int32_t)int64_min(body->topics_count - i, TOPIC_HEALTH_BATCH), &details);
        }
        if (topic->error_code != ERROR_NONE && topic->partitions_count == 0) {
            cli_topic_error("describe", topic->name, server->name, topic->error_code, STRING_NULL);
            code = EXIT_FAILED;
        } else {
            describe_topic(cli, topic, &details, health, mirror_of(&mirrors.view, topic->name),
                           tier_view_find(&tiering.view, topic->topic_id), backup_of(copies, topic->topic_id));
        }
        topic_health_deinit(health);
    }
    cli_list_end(cli);
    topic_usage_deinit(&details.usage);
    memory_free(details.offsets);
    reply_deinit(&copies_reply);
    tier_status_deinit(&tiering);
    mirror_status_deinit(&mirrors);
    reply_deinit(&reply);
    return code;
}
