/* The status of mirror links. Nodes report no address of a source and no secret, so neither can appear here. */
#include "controller/console/api/mirrors.h"

#include "common/mirror/cutover.h"
#include "common/mirror/remarks.h"
#include "common/wire/error.h"
#include "controller/console/sample/mirror_rows.h"
#include "wire/describe_cluster.h"

/* One report for each node of the request's image. */
static struct mirror_node_report *ask_for_reports(struct request *request, struct mirror_query *query, bool *incomplete)
{
    const struct describe_cluster_request body = {.endpoint_type = 1, .mirror_query = query, .mirror_query_count = 1};
    const size_t count = image_broker_count(request->loop.image);
    struct mirror_node_report *nodes = arena_need(request->arena, count + 1, sizeof(*nodes));
    struct call **calls = link_ask_nodes(request->link, API_DESCRIBE_CLUSTER, 0, &body, CALL_TIMEOUT_MS);

    request_note_throttle(request, API_DESCRIBE_CLUSTER);
    for (size_t i = 0; i < count; i++) {
        const struct describe_cluster_response *response = calls[i]->response;

        nodes[i].node = calls[i]->server.id;
        if (response != NULL && response->error_code == ERROR_NONE && response->mirror_report_count > 0) {
            nodes[i].report = response->mirror_report;
        } else if (!image_broker_at(request->loop.image, i)->fenced) {
            *incomplete = true;
        }
    }
    return nodes;
}

bool request_mirrors(struct request *request, bool live, struct mirror_selection *selection)
{
    struct mirror_query query = {.link = request->name.size > 0 ? request->name : STRING(""),
                                 .topic = selection->topic.size > 0 ? selection->topic : STRING(""),
                                 .stored = true};
    const struct mirror_node_report *nodes = NULL;
    struct mirror_report stored;

    if (request->failed) {
        return false;
    }
    mirror_report_init(&stored);
    mirror_report_stored(request->loop.image, &query, request->viewer.acls, request->arena, &stored);
    if (query.link.size > 0 && stored.links_count == 0) {
        (void)request_fail(request, 404, "NOT_FOUND", "There is no link %.*s.", STRING_ARGS(query.link));
    } else if (query.topic.size > 0 && stored.topics_count == 0) {
        (void)request_fail(request, 404, "NOT_FOUND", "Link %.*s has no topic %.*s.", STRING_ARGS(query.link),
                           STRING_ARGS(query.topic));
    } else if (live && stored.links_count > 0) {
        query.stored = false;
        query.live = true;
        nodes = ask_for_reports(request, &query, &selection->incomplete);
    }
    if (!mirror_view_build(&stored, nodes, nodes != NULL ? image_broker_count(request->loop.image) : 0, request->arena,
                           &selection->view)) {
        (void)request_fail(request, 503, "UNAVAILABLE", "The status of the mirrors is too large.");
    } else if (query.topic.size == 0 && selection->promotes) {
        selection->left_out = mirror_leave_out_deleted(&selection->view);
    } else if (query.topic.size > 0 && stored.links_count > 0) {
        mirror_differences_narrow(&selection->view.links[0].differences, &(struct mirror_pattern){.text = query.topic},
                                  1);
    }
    return !request->failed;
}

static void respond_mirror_list(struct request *request, struct string topic,
                                struct table *(*fill)(struct dataset *dataset, const struct mirror_view *view))
{
    struct mirror_selection selection = {.topic = topic};

    if (request_mirrors(request, true, &selection)) {
        struct table *table = fill(request->scratch, &selection.view);

        table->incomplete = selection.incomplete;
        respond_list(request, table, STRING_NULL);
    }
}

static struct string queried_topic(struct request *request)
{
    return query_text(request, "topic", TOPIC_NAME_LENGTH_MAX, OPTIONAL);
}

void list_mirror_links(struct request *request)
{
    request->name = STRING_NULL;
    respond_mirror_list(request, STRING_NULL, mirror_link_table);
}

void list_mirror_topics(struct request *request)
{
    respond_mirror_list(request, queried_topic(request), mirror_topic_table);
}

void list_mirror_partitions(struct request *request)
{
    respond_mirror_list(request, queried_topic(request), mirror_partition_table);
}

static void member_patterns(struct json_writer *json, const char *name, const struct mirror_pattern *patterns,
                            int32_t count)
{
    json_name(json, name);
    json_begin_array(json);
    for (int32_t i = 0; i < count; i++) {
        json_string(json, patterns[i].text);
    }
    json_end_array(json);
}

static void write_link_settings(struct json_writer *json, const struct mirror_link *link)
{
    json_member_string(json, "source_cluster_id",
                       link->source_cluster_id.size > 0 ? link->source_cluster_id : STRING_NULL);
    json_member_string(json, "owner", link->owner.size > 0 ? link->owner : STRING_NULL);
    json_member_known(json, "rate", link->rate > 0 ? link->rate : UNKNOWN);
    json_member_bool(json, "acls", link->acls);
    member_patterns(json, "topic_patterns", link->topics, link->topics_count);
    member_patterns(json, "excluded_topics", link->excluded_topics, link->excluded_topics_count);
    member_patterns(json, "group_patterns", link->groups, link->groups_count);
    member_patterns(json, "excluded_groups", link->excluded_groups, link->excluded_groups_count);
}

void get_mirror_link(struct request *request)
{
    struct mirror_selection selection = {.topic = queried_topic(request)};
    const struct mirror_view *view = &selection.view;
    struct json_writer *json = request->json;
    struct mirror_remarks remarks;

    if (!request_mirrors(request, true, &selection)) {
        return;
    }
    const struct table *links = mirror_link_table(request->scratch, view);

    mirror_remarks_collect(view, request->arena, &remarks);
    json_begin_object(json);
    json_name(json, "link");
    row_write(links->type, table_row(links, 0), &request->viewer, json);
    json_member_number(json, "mirrors", (int64_t)(view->topic_count - mirror_count_in_state(view, MIRROR_PROMOTED)));
    json_member_number(json, "deleted_mirrors", mirror_failover_risks(view).deleted_topics);
    write_link_settings(json, view->links[0].stored);
    json_member_known(json, "groups_age_ms", view->links[0].agent.groups_age_ms);
    json_member_known(json, "groups_copied", view->links[0].agent.groups_copied);
    json_member_known(json, "groups_local", view->links[0].agent.groups_local);
    mirror_differences_json(&view->links[0].differences, json);
    mirror_remarks_json(&remarks, json);
    json_end_object(json);
}
