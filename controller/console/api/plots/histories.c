/* The recent values of one group, queue, topic or disk. */
#include "controller/console/api/handlers.h"

static void respond_history(struct request *request, struct history_query query)
{
    query.since_ms = query_integer(request, "since", (struct bounds){0, INT64_MAX, 0});
    if (!request->failed) {
        history_write(sampler_history(request->service->sampler), &query, request->json);
    }
}

/* The values cover all of the group's topics. A restricted viewer therefore gets them only if it may describe the
 * present topics, and only since the group has had exactly those. */
static void respond_group_history(struct request *request, struct string type)
{
    const struct string id = query_text(request, "id", INT16_MAX, REQUIRED);

    if (request->failed || !request_authorize(request, ACL_DESCRIBE, ACL_GROUP, id)) {
        return;
    }
    const struct group_row *surveyed = survey_group(request_catalog(request)->survey, id);
    const bool restricted = request->viewer.acls != NULL;
    struct group_row group = surveyed != NULL ? *surveyed : (struct group_row){.id = id, .partitions = UNKNOWN};

    if (restricted) {
        group_rows.censor(&group, request->viewer.acls);
    }
    const bool exists = surveyed != NULL && string_is(surveyed->type, GROUP_TYPE_SHARE) == (type.size > 0);

    group.type = type;
    respond_history(request, (struct history_query){
                                 .subject = history_of_group(&group), .exists = exists, .only_scope = restricted});
}

void get_group_history(struct request *request)
{
    respond_group_history(request, STRING(""));
}

void get_queue_history(struct request *request)
{
    respond_group_history(request, STRING(GROUP_TYPE_SHARE));
}

void get_topic_history(struct request *request)
{
    const struct topic_image *topic = request_topic(request, request->name, ACL_DESCRIBE);

    if (topic != NULL) {
        respond_history(request, (struct history_query){.subject = history_of_topic(topic), .exists = true});
    }
}

void get_disk_history(struct request *request)
{
    const int64_t node = query_integer(request, "node", (struct bounds){0, INT32_MAX, UNKNOWN});
    const struct string path = query_text(request, "path", INT16_MAX, REQUIRED);
    const struct table *disks = request_catalog(request)->survey->disks;
    bool exists = false;

    if (request->failed || node == UNKNOWN) {
        (void)request_invalid(request, "node is required.");
        return;
    }
    for (size_t i = 0; i < disks->count; i++) {
        const struct disk_row *disk = table_row(disks, i);

        exists = exists || (disk->node == node && string_equal(disk->path, path));
    }
    respond_history(request, (struct history_query){.subject = history_of_disk(node, path), .exists = exists});
}
