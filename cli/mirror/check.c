/* Shows what a node has found at a link's source, for `millrace mirror check` and `add`. */
#include "cli/client/cluster.h"
#include "cli/mirror/mirror_run.h"
#include "cli/text/text.h"

static void json_source_topics(struct json_writer *json, const struct mirror_task_result *result)
{
    json_name(json, "topics");
    json_begin_array(json);
    for (int32_t i = 0; i < result->topics_count; i++) {
        const struct mirror_task_result_topics *topic = &result->topics[i];

        json_begin_object(json);
        json_member_string(json, "name", topic->name);
        json_member_number(json, "partitions", topic->partition_count);
        json_member_known(json, "records", topic->records);
        json_member_known(json, "bytes", topic->bytes);
        json_member_known(json, "replicas", topic->replicas);
        json_member_known(json, "min_insync_replicas", topic->min_insync_replicas);
        json_member_bool(json, "tiered", topic->tiered);
        json_member_bool(json, "compacted", topic->compacted);
        json_member_bool(json, "mirrored", topic->mirrored);
        json_member_string(json, "refusal", topic->refusal.size > 0 ? topic->refusal : STRING_NULL);
        json_end_object(json);
    }
    json_end_array(json);
}

static void json_check(struct json_writer *json, const struct mirror_task_result *result)
{
    json_member_string(json, "source_cluster_id", result->source_cluster_id);
    json_member_string(json, "source_version", result->source_version);
    json_member_known(json, "bytes_needed", result->bytes_needed);
    json_member_known(json, "bytes_free", result->bytes_free);
    json_member_known(json, "acls", result->acl_count);
    json_source_topics(json, result);
    mirror_json_groups(json, result);
    mirror_json_findings(json, result);
}

static bool is_promoted(const struct mirror_run *run, const struct mirror_task_result_topics *topic)
{
    const struct mirror_topic_view *mirror = mirror_view_find(&run->status.view, topic->name);

    return mirror != NULL && mirror->stored->state == MIRROR_PROMOTED;
}

static const char *mirror_cell(const struct mirror_run *run, const struct mirror_task_result_topics *topic)
{
    if (topic->refusal.size > 0) {
        return "refused";
    }
    return is_promoted(run, topic) ? "promoted" : topic->mirrored ? "exists" : "new";
}

static void print_check(const struct mirror_run *run, const struct mirror_task_result *result)
{
    struct cli *cli = run->cli;
    struct buffer *text = &cli->text;
    char needed[SIZE_TEXT_MAX];
    char available[SIZE_TEXT_MAX];
    struct table table;

    buffer_append_format(text, "Source   cluster ");
    text_append_shown(text, result->source_cluster_id);
    buffer_append_format(text, "%s", result->source_version.size > 0 ? ", " : "");
    text_append_shown(text, result->source_version);
    buffer_append_format(text,
                         "\nDisks    needed with all replicas: %s; free within balance.disk.max.percent: %s\n"
                         "Groups   %s",
                         result->bytes_needed >= 0 ? size_format(result->bytes_needed, needed) : "unknown",
                         result->bytes_free >= 0 ? size_format(result->bytes_free, available) : "unknown",
                         result->groups_count == 0 ? "none" : "");
    for (int32_t i = 0; i < result->groups_count; i++) {
        buffer_append_format(text, "%s", i > 0 ? ", " : "");
        text_append_shown(text, result->groups[i].name);
    }
    if (result->acl_count >= 0) {
        buffer_append_format(text, "\nACLs     %d", result->acl_count);
    }
    buffer_append_format(text, "\n\n");
    (void)cli_print(buffer_bytes(text));
    table_init(&table, "TOPIC PARTITIONS> RECORDS> SIZE> MIRROR REPLICAS> MIN-ISR>");
    for (int32_t i = 0; i < result->topics_count; i++) {
        const struct mirror_task_result_topics *topic = &result->topics[i];

        table_string(&table, topic->name);
        table_known(&table, topic->partition_count);
        table_known(&table, topic->records);
        table_size(&table, topic->bytes);
        table_cell(&table, "%s%s%s", mirror_cell(run, topic), topic->compacted ? ", compacted" : "",
                   topic->tiered ? ", tiered" : "");
        table_known(&table, topic->replicas);
        table_known(&table, topic->min_insync_replicas);
    }
    cli_table_end(cli, &table);
}

/* Other losses can be mended after the mirror exists, but this one gives its first consumer wrong data. */
static int32_t note_foreign_schemas(const struct mirror_run *run, const struct mirror_differences *differences)
{
    int32_t count = 0;

    for (size_t i = 0; i < differences->unaccepted; i++) {
        const struct mirror_finding *loss = &differences->items[i].finding;

        if (string_is(loss->name, MIRROR_SCHEMAS_DIFFER) && mirror_view_find(&run->status.view, loss->topic) == NULL) {
            cli_note("error: topic %.*s: its schema ids have other schemas here; see the loss " MIRROR_SCHEMAS_DIFFER,
                     STRING_ARGS(loss->topic));
            count++;
        }
    }
    return count;
}

int32_t mirror_note_obstacles(struct mirror_run *run, const struct mirror_task_result *result)
{
    const struct mirror_differences differences = mirror_checked_differences(run);
    int32_t refused = 0;
    int32_t promoted = 0;

    (void)mirror_note_refused_groups(result, "notice"); /* a group that has moved here keeps no topic from following */
    const int32_t errors = mirror_note_findings(run, result, NULL);

    for (int32_t i = 0; i < result->topics_count; i++) {
        if (result->topics[i].refusal.size > 0) {
            cli_note("error: topic %.*s: %.*s", STRING_ARGS(result->topics[i].name),
                     STRING_ARGS(result->topics[i].refusal));
            refused++;
        }
        promoted += is_promoted(run, &result->topics[i]);
    }
    if (refused > 0) {
        mirror_hint_name_taken();
    }
    if (promoted > 0 && run->pattern_count > 0) {
        cli_note("notice: the link no longer mirrors its %d promoted topic%s; if the source has taken over again: "
                 "millrace mirror reverse %s", promoted, plural_s(promoted), run->link.data);
    }
    const int32_t foreign = note_foreign_schemas(run, &differences);

    mirror_note_differences(run, &differences);
    return errors + refused + foreign;
}

int32_t mirror_show_check(struct mirror_run *run, const struct mirror_task_result *result)
{
    if (run->cli->json) {
        const struct mirror_differences differences = mirror_checked_differences(run);

        json_check(&run->cli->writer, result);
        mirror_differences_json(&differences, &run->cli->writer);
    } else {
        print_check(run, result);
    }
    return mirror_note_obstacles(run, result);
}
