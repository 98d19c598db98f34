/* See model.h. */
#include "tests/sim/mirror/model.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/integers.h"
#include "common/metadata/acls.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/mirror/client_orders.h"
#include "tests/sim/mirror/deeds.h"
#include "tests/sim/situations.h"

#include <inttypes.h>
#include <stdio.h>

#define OBSERVE_NS (50 * NS_PER_MS)
#define NAMES_PER_KIND 3

WORKLOAD_SITUATIONS("mirror", "mirror: status lists a topic", "mirror: status lists records",
                    "mirror: status lists a default", "mirror: status lists replicas", "mirror: promote lists a topic",
                    "mirror: promote lists records", "mirror: promote lists a default",
                    "mirror: promote lists replicas");

/* With the findings that list each kind. Settings that are copied have none: they must be equal. */
static const struct {
    const char *text;
    const char *names[NAMES_PER_KIND];
} model_kinds[MODEL_KINDS] = {
    [MODEL_TOPIC] = {"a topic", {"topic_left_behind", "topic_refused", "topic_recreated"}},
    [MODEL_PARTITIONS] = {"partitions", {"partitions_left_behind"}},
    [MODEL_RECORDS] = {"records", {"stranded"}},
    [MODEL_SETTING] = {"a setting", {NULL}},
    [MODEL_DEFAULT] = {"a default", {"default_differs"}},
    [MODEL_REPLICAS] = {"replicas", {"fewer_replicas"}},
    [MODEL_ACL] = {"an ACL", {"acl_only_here", "acl_confined", "acl_refused"}},
    [MODEL_OFFSET] = {"an offset", {"group_only_here", "group_not_copied", "group_stale"}},
};

static const struct image *site_image(const struct model *model, unsigned site)
{
    return peek_image(model->pair->sites[site].cluster);
}

/* --- finding differences --- */

static void model_add(struct model *model, enum model_kind kind, const char *subject, uint64_t value)
{
    struct model_difference *row = model->differences;

    for (; row < model->differences + model->difference_count; row++) {
        if (row->kind == kind && row->value == value && strcmp(row->subject, subject) == 0) {
            row->present = true;
            return;
        }
    }
    model->difference_count++;
    ASSERT(model->difference_count <= MODEL_ROWS_MAX);
    *row = (struct model_difference){
        .kind = kind,
        .value = value,
        .image_offsets = {image_offset(site_image(model, 0)), image_offset(site_image(model, 1))},
        .present = true};
    snprintf(row->subject, sizeof(row->subject), "%s", subject);
}

int64_t model_copied_end(const struct model *model, const char *topic, int32_t partition)
{
    const struct partition *leader = pair_leader(model->pair, 1 - model->source, topic, partition);
    int64_t end = -1;
    int32_t epoch;

    if (leader == NULL) {
        return -1;
    }
    partition_log_epoch_end(leader->log, leader->role.mirror.first_own_epoch - 1, &epoch, &end);
    return end >= 0 ? int64_max(end, partition_start_offset(leader)) : partition_log_end_offset(leader->log);
}

static void model_compare_records(struct model *model, const char *name, int32_t partitions)
{
    char subject[MODEL_SUBJECT_SIZE];

    for (int32_t i = 0; i < partitions; i++) {
        const struct partition *source = pair_leader(model->pair, model->source, name, i);
        const int64_t end = model_copied_end(model, name, i);
        const int64_t count =
            source != NULL && end >= 0 ? source->high_watermark - int64_max(end, partition_start_offset(source)) : 0;

        if (count > 0) {
            snprintf(subject, sizeof(subject), "%s-%d", name, i);
            model_add(model, MODEL_RECORDS, subject, (uint64_t)count);
        }
    }
}

static int64_t fewest_replicas(const struct topic_image *topic)
{
    struct partition_image row;
    int64_t fewest = CLUSTER_NODES_MAX;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        fewest = int64_min(fewest, row.replica_count - row.adding_count);
    }
    return fewest;
}

static void model_compare_topic(struct model *model, const char *name)
{
    static const char *const keys[] = {"retention.ms", "retention.bytes", "cleanup.policy", "delete.retention.ms"};
    const struct image *source = site_image(model, model->source);
    const struct image *image = site_image(model, 1 - model->source);
    const struct topic_image *original = image_topic_by_name(source, string_of(name));
    struct mirror_topic copy;

    if (original == NULL) {
        return;
    }
    if (!mirror_topic_find(image, string_of(name), &copy) || !uuid_equal(copy.source_id, topic_image_id(original))) {
        model_add(model, MODEL_TOPIC, name, 0);
        return;
    }
    if (copy.partition_count < topic_image_partition_count(original)) {
        model_add(model, MODEL_PARTITIONS, name, 0);
    }
    /* A reversed topic has the replicas and defaults that it always had. */
    const bool reversed = copy.cut_epoch >= 0 || copy.past_cut_epoch >= 0;

    if (!reversed && fewest_replicas(image_topic_by_id(image, copy.id)) < fewest_replicas(original)) {
        model_add(model, MODEL_REPLICAS, name, 0);
    }
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        const struct string value = image_config(source, CONFIG_TOPIC, copy.name, string_of(keys[i]));

        if (value.data != NULL && !pair_has_setting(model->pair, 1 - model->source, &copy, keys[i], value)) {
            model_add(model, MODEL_SETTING, name, hash_string(value) + i);
        }
    }
    if (!reversed && model->pair->plan.longer_default && model->source == 0 &&
        image_config(source, CONFIG_TOPIC, copy.name, STRING("retention.ms")).data == NULL) {
        model_add(model, MODEL_DEFAULT, "retention.ms", 0);
    }
    if (copy.state == MIRROR_PROMOTED) {
        model_compare_records(model, name, copy.partition_count);
    }
}

static void model_compare_acls(struct model *model)
{
    for (unsigned i = 0; i < TRIAL_ACLS; i++) {
        const struct acl acl = deeds_acl(i);
        const bool wanted = acl_set_has(image_acls(site_image(model, model->source)), &acl);

        if (acl.resource_type != ACL_CLUSTER &&
            acl_set_has(image_acls(site_image(model, 1 - model->source)), &acl) != wanted) {
            char subject[MODEL_SUBJECT_SIZE];

            snprintf(subject, sizeof(subject), "%s/%s/%s/%s/%s", acl.principal.data,
                     acl_permission_name(acl.permission), acl_operation_name(acl.operation),
                     acl_resource_type_name(acl.resource_type), acl.name.data);
            model_add(model, MODEL_ACL, subject, wanted);
        }
    }
}

static bool nodes_have_metadata(const struct scene *site, int64_t offset)
{
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        const struct node *node = cluster_node_running(site->cluster, i);

        if (node == NULL || node->state == NODE_STOPPED || node->image == NULL || image_offset(node->image) < offset) {
            return false;
        }
    }
    return true;
}

/* Without an active controller nothing is known, so all differences begin again. */
static void model_observe(struct model *model)
{
    const struct pair *pair = model->pair;
    size_t kept = 0;

    if (model->active && site_image(model, 0) != NULL && site_image(model, 1) != NULL) {
        for (unsigned i = 0; i < pair->topic_count; i++) {
            model_compare_topic(model, pair->topics[i]);
        }
        model_compare_topic(model, TWIN_TOPIC);
        model_compare_topic(model, LAST_TOPIC);
        model_compare_acls(model);
    }
    for (size_t i = 0; i < model->difference_count; i++) {
        struct model_difference row = model->differences[i];

        if (row.visible_ns == 0 && nodes_have_metadata(&pair->sites[0], row.image_offsets[0]) &&
            nodes_have_metadata(&pair->sites[1], row.image_offsets[1])) {
            row.visible_ns = sim_now_ns(pair->world);
        }
        if (row.present) {
            row.present = false;
            model->differences[kept++] = row;
        }
    }
    model->difference_count = kept;
}

static void model_tick(void *context)
{
    struct model *model = context;

    model_observe(model);
    sim_at(model->pair->world, OBSERVE_NS, model_tick, model);
}

void model_init(struct model *model, struct pair *pair)
{
    *model = (struct model){.pair = pair};
    model_tick(model);
}

void model_begin(struct model *model)
{
    *model = (struct model){.pair = model->pair, .source = model->pair->source, .active = true};
}

/* --- group offsets --- */

const char *model_group_name(enum model_group group)
{
    static const char *const names[MODEL_GROUPS] = {"members", "pipeline", "retired"};

    return names[group];
}

void model_note_offset(struct model *model, enum model_group group, int64_t offset, bool acknowledged)
{
    model->offsets[group] = (struct model_offset){.offset = offset,
                                                  .since_ns = sim_now_ns(model->pair->world),
                                                  .doubtful = model->offsets[group].doubtful || !acknowledged};
}

void model_read_offsets(struct model *model)
{
    for (enum model_group group = 0; group < MODEL_GROUPS; group++) {
        struct model_offset *wanted = &model->offsets[group];
        int64_t offset = -1;

        wanted->differs = wanted->since_ns > 0 && !wanted->doubtful &&
                          order_offset(model->pair->orders, 1 - model->source, model_group_name(group), &offset) &&
                          offset != wanted->offset;
        if (wanted->differs) {
            sim_say(model->pair->world, "group %s has %" PRId64 " at the source, and %" PRId64 " at the mirror",
                    model_group_name(group), wanted->offset, offset);
        }
    }
}

/* --- reports --- */

static void report_add(struct model_report *report, enum model_kind kind, const struct mirror_finding *finding)
{
    struct model_listed *row = report->listed;

    while (row < report->listed + report->listed_count &&
           !(row->kind == kind && string_is(finding->subject, row->subject))) {
        row++;
    }
    report->listed_count += row == report->listed + report->listed_count;
    ASSERT(report->listed_count <= MODEL_ROWS_MAX);
    *row = (struct model_listed){.kind = kind, .loss = finding->loss};
    snprintf(row->subject, sizeof(row->subject), "%.*s", STRING_ARGS(finding->subject));
}

/* MODEL_KINDS: nothing in a run can cause such a loss. */
static enum model_kind kind_of_loss(const struct mirror_finding *loss)
{
    for (enum model_kind kind = 0; kind < MODEL_KINDS; kind++) {
        for (size_t i = 0; i < NAMES_PER_KIND && model_kinds[kind].names[i] != NULL; i++) {
            if (string_is(loss->name, model_kinds[kind].names[i])) {
                return kind;
            }
        }
    }
    return MODEL_KINDS;
}

void model_list(struct model_report *report, const struct mirror_differences *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const enum model_kind kind = kind_of_loss(&list->items[i].finding);

        if (kind != MODEL_KINDS) {
            report_add(report, kind, &list->items[i].finding);
        }
    }
}

/* These commit only at the source. */
static bool is_model_group(struct string id)
{
    bool found = false;

    for (enum model_group group = 0; group < MODEL_GROUPS; group++) {
        found |= string_is(id, model_group_name(group));
    }
    return found;
}

bool model_explains(const struct model *model, const struct mirror_finding *loss)
{
    const struct pair *pair = model->pair;
    const struct scene *source = &pair->sites[model->source];
    const struct scene *copy = &pair->sites[1 - model->source];

    if (mirror_pattern_matches(STRING("*min.insync.replicas"), loss->subject)) {
        return source->replicas_min != copy->replicas_min;
    }
    switch (kind_of_loss(loss)) {
    case MODEL_TOPIC:
        return true; /* each topic lacks its mirror for a while */
    case MODEL_PARTITIONS:
    case MODEL_RECORDS:
        return !pair->linked || pair->leg > 0;
    case MODEL_DEFAULT:
        return pair->plan.longer_default && model->source == 0;
    case MODEL_REPLICAS:
        return source->replicas != copy->replicas || pair->plan.moves || pair->movers[0] != NULL ||
               pair->movers[1] != NULL;
    case MODEL_ACL:
        return pair->plan.acls && (pair->leg > 0 || !pair->linked);
    case MODEL_OFFSET:
        return pair->leg > 0 || !is_model_group(loss->subject);
    default:
        /* A reversal creates its link without ACLs, and the following `add` turns them on. */
        return string_is(loss->name, "acl_missing") && pair->leg > 0;
    }
}

static bool report_lists(const struct model_report *report, enum model_kind kind, const char *subject, int64_t loss)
{
    for (size_t i = 0; i < report->listed_count; i++) {
        const struct model_listed *row = &report->listed[i];

        if (row->kind == kind && row->loss >= loss && strcmp(row->subject, subject) == 0) {
            return true;
        }
    }
    return false;
}

static void expect_listed(const struct model *model, const struct model_report *report, enum model_kind kind,
                          const char *subject, int64_t loss)
{
    char situation[TALLY_NAME_SIZE];

    if (report_lists(report, kind, subject, loss)) {
        snprintf(situation, sizeof(situation), "mirror: %s lists %s", report->command, model_kinds[kind].text);
        sim_reached(model->pair->world, situation);
    } else if (kind < MODEL_SETTING || report->accepted == NULL ||
               (report->checked && !report_lists(report, MODEL_TOPIC, subject, 0)) ||
               !report_lists(report->accepted, kind, subject, loss)) {
        sim_fail(model->pair->world, "M19: %s succeeds, and does not list a difference in %s: %s, of size %" PRId64,
                 report->command, model_kinds[kind].text, subject, loss);
    }
}

void model_check(struct model *model, const struct model_report *report)
{
    model_observe(model);
    for (size_t i = 0; i < model->difference_count; i++) {
        const struct model_difference *row = &model->differences[i];

        if (row->visible_ns > 0 && row->visible_ns <= report->until_ns[row->kind]) {
            expect_listed(model, report, row->kind, row->subject, row->kind == MODEL_RECORDS ? (int64_t)row->value : 1);
        }
    }
    for (enum model_group group = 0; group < MODEL_GROUPS; group++) {
        if (model->offsets[group].differs && model->offsets[group].since_ns <= report->until_ns[MODEL_OFFSET]) {
            expect_listed(model, report, MODEL_OFFSET, model_group_name(group), 1);
        }
    }
}
