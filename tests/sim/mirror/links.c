/* See links.h. A request whose response was lost may take effect at any later time, so each procedure looks at the
 * stored state again and again, and sends what is still missing. */
#include "tests/sim/mirror/links.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/mirror/cutover.h"
#include "common/mirror/remarks.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/tails.h"
#include "tests/sim/situations.h"
#include "tests/sim/transactions/transfers.h"

#include <inttypes.h>
#include <stdio.h>

#define STATUS_TIMEOUT_MS 700
#define PROMOTE_TIMEOUT_LEAST_MS 8000
#define PROMOTE_TIMEOUT_MOST_MS 20000
/* With faults, a comparison may have begun so long before it ended. */
#define COMPARISON_MOST_NS (20 * NS_PER_SECOND)
#define POLL_LEAST_MS 200
#define POLL_MOST_MS 600
#define TAIL_CHECKS 4

WORKLOAD_SITUATIONS("mirror", "mirror: stopped as diverged", "mirror: stopped as recreated",
                    "mirror: stopped as compacted", "mirror: deleted and added again",
                    "mirror: failed over", "mirror: reversed",
                    "mirror: reversal discards records", "mirror_copies_again", "mirror: paused",
                    "met: mirroring, quotas");

/* --- requests --- */

static void changes_start(void *context)
{
    struct links *links = context;
    struct kafka_client *client = &links->pair->orders->clients[links->site];

    mirror_changes_deinit(&links->changes);
    kafka_client_drop_stalled(client);
    mirror_changes_start(client, &links->changes);
}

/* A route to a random node, because one that is cut off from its cluster would give the same response for ever. */
static struct kafka_route links_route(const struct links *links, unsigned site)
{
    struct kafka_client *client = &links->pair->orders->clients[site];
    struct list *link = client->servers.next;

    for (int32_t i = pair_draw(links->pair, 1, (int32_t)links->pair->sites[site].shape.nodes); i > 1; i--) {
        link = link->next;
    }
    return (struct kafka_route){.kind = KAFKA_TO_SERVER, .server = LIST_ENTRY(link, struct kafka_server, link)};
}

/* One attempt. Returns the first error. */
static int16_t links_send(struct links *links, unsigned site, struct mirror_change *changes, int32_t count)
{
    int16_t first = ERROR_NONE;

    links->site = site;
    links->changes.route = links_route(links, site);
    links->changes.changes = changes;
    links->changes.count = count;
    links->changes.timeout_ms = sim_bound_ms(links->pair->world, ORDER_TIMEOUT_MS);
    links->changes.done = orders_done;
    links->changes.context = links->pair->orders;
    if (!orders_run(links->pair->orders, changes_start, links)) {
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
    for (int32_t i = count - 1; i >= 0; i--) {
        const struct mirror_change_result *result = &links->changes.results[i];

        sim_say(links->pair->world, "mirror %s %.*s at site %u: %s %.*s", mirror_operation_name(changes[i].operation),
                STRING_ARGS(changes[i].topic), site, kafka_error_name(result->error_code),
                STRING_ARGS(result->error_message));
        if (result->error_code != ERROR_NONE) {
            first = result->error_code;
        }
    }
    return first;
}

static bool links_insist(struct links *links, struct mirror_change change)
{
    struct pair *pair = links->pair;
    const uint64_t since_ns = sim_now_ns(pair->world);

    while (links_send(links, pair_mirror(pair), &change, 1) != ERROR_NONE &&
           !pair_is_overdue(pair, since_ns, mirror_operation_name(change.operation))) {
        (void)pair_idle(pair, POLL_LEAST_MS, POLL_MOST_MS);
    }
    return sim_failure(pair->world) == NULL;
}

static int16_t task_error(const void *response)
{
    return mirror_task_result_of(response).error_code;
}

static struct mirror_task task_of(enum mirror_task_kind kind)
{
    struct mirror_task task;

    mirror_task_init(&task);
    task.kind = (int8_t)kind;
    return task;
}

/* The result is valid until the next order. */
static bool links_task(struct links *links, struct mirror_task task, struct mirror_task_result *result)
{
    struct pair *pair = links->pair;
    struct incremental_alter_configs_request request;
    /* A task connects to the source and asks it many questions in turn, so its timeout grows twice. */
    const int32_t timeout_ms = sim_bound_ms(pair->world, sim_bound_ms(pair->world, ORDER_TIMEOUT_MS));
    const struct kafka_call call = {.key = API_INCREMENTAL_ALTER_CONFIGS,
                                    .version_min = MIRROR_REQUEST_VERSION,
                                    .request = &request,
                                    .timeout_ms = timeout_ms,
                                    .error_of = task_error};

    task.link = string_of(pair_link(pair->source));
    task.acls = pair->plan.acls;
    task.timeout_ms = timeout_ms * 2 / 3;
    mirror_task_request(&request, &task, false);
    if (!orders_insist(pair->orders, pair_mirror(pair), &call, ERROR_NONE)) {
        return false;
    }
    *result = mirror_task_result_of(pair->orders->call.response);
    return true;
}

static struct string link_name(const struct links *links)
{
    return string_of(pair_link(links->pair->source));
}

/* --- status --- */

static bool stop_has_cause(const struct pair *pair, const struct mirror_topic *topic,
                           const struct mirror_partition *partition)
{
    switch (partition->stop) {
    case MIRROR_STOP_DIVERGED:
        /* After a restore, a topic that was promoted is a mirror again, and has records of its own. After a reversal,
         * the source may have records that this topic has lost. */
        return pair->restored_late ||
               (string_is(topic->name, UNCLEAN_TOPIC) &&
                (history_bounds(pair->history, topic->source_id, partition->index).truncated ||
                 (topic->cut_epoch >= 0 && history_bounds(pair->history, topic->id, partition->index).truncated)));
    case MIRROR_STOP_RECREATED:
    case MIRROR_STOP_DELETED:
        return uuid_equal(topic->source_id, pair->deleted_id);
    case MIRROR_STOP_COMPACTED:
        return pair->plan.short_tombstones &&
               (string_is(topic->name, KEYED_TOPIC) || string_is(topic->name, TRANSFERS_TOPIC));
    case MIRROR_STOP_UNCONFIRMED_CUT:
        return history_bounds(pair->history, topic->id, partition->index).end > partition->cut_end;
    default:
        return false;
    }
}

static void check_partition(struct pair *pair, const struct mirror_topic *topic,
                            const struct mirror_partition_view *view)
{
    const struct mirror_partition *stored = &view->stored;
    const struct history_bounds source = history_bounds(pair->history, topic->source_id, stored->index);
    char situation[TALLY_NAME_SIZE];

    if (stored->stop != MIRROR_STOP_NONE && mirror_is_read_only(topic->state)) {
        if (!stop_has_cause(pair, topic, stored)) {
            sim_fail(pair->world, "M5: %.*s-%d is stopped as %s at offset %" PRId64 " without a cause: %.*s",
                     STRING_ARGS(topic->name), stored->index, mirror_stop_name(stored->stop), stored->stop_offset,
                     STRING_ARGS(stored->stop_detail));
        }
        snprintf(situation, sizeof(situation), "mirror: stopped as %s", mirror_stop_name(stored->stop));
        sim_reached(pair->world, situation);
    }
    /* After a reversal, the history has other bounds of the former source. */
    if (pair->leg == 0 && (view->live.source_end > source.end || view->watched_end > source.end ||
                           stored->lost_records > source.start)) {
        sim_fail(pair->world,
                 "M6: the status of %.*s-%d has the source's end at %" PRId64 " and %" PRId64 " and %" PRId64
                 " lost records, but the source has %" PRId64 " to %" PRId64,
                 STRING_ARGS(topic->name), stored->index, view->live.source_end, view->watched_end,
                 stored->lost_records, source.start, source.end);
    }
    if (view->live.throttled) {
        sim_reached(pair->world, "met: mirroring, quotas");
    }
}

static void say_finding(const struct links *links, const struct mirror_finding *finding)
{
    sim_say(links->pair->world, "finding %.*s %.*s: %.*s", STRING_ARGS(finding->name), STRING_ARGS(finding->subject),
            STRING_ARGS(finding->message));
}

/* When the older of the agent's last comparisons has ended, at the earliest; 0: there is none. */
static uint64_t status_compared_ns(const struct links *links)
{
    const struct mirror_view *view = &links->status.view;

    if (view->link_count == 0) {
        return 0;
    }
    const struct mirror_link_status *agent = &view->links[0].agent;
    const int64_t groups_age_ms = links->pair->linked ? agent->groups_age_ms : 0;
    const uint64_t age_ns = (uint64_t)int64_max(agent->topics_age_ms, groups_age_ms) * NS_PER_MS;

    return agent->topics_age_ms >= 0 && groups_age_ms >= 0 && age_ns < links->status_ns ? links->status_ns - age_ns : 0;
}

/* Returns whether `mirror status` would succeed. It must then list the differences from before `until_ns`. */
static bool status_check(struct links *links, uint64_t until_ns, bool with_offsets)
{
    const struct mirror_view *view = &links->status.view;
    struct model_report report = {.command = "status"};
    struct mirror_remarks remarks = {.count = 0};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    mirror_remarks_collect(view, &arena, &remarks);
    arena_deinit(&arena);
    if (remarks.any_problem || view->link_count == 0) {
        return false;
    }
    for (enum model_kind kind = 0; kind < (links->pair->linked ? MODEL_OFFSET : MODEL_SETTING); kind++) {
        report.until_ns[kind] = until_ns;
    }
    if (with_offsets) {
        report.until_ns[MODEL_OFFSET] = until_ns;
        model_read_offsets(links->model);
    }
    model_list(&report, &view->links[0].differences);
    model_check(links->model, &report);
    return true;
}

static void status_start(void *context)
{
    struct links *links = context;
    struct kafka_client *client = &links->pair->orders->clients[links->site];

    mirror_status_deinit(&links->status);
    kafka_client_drop_stalled(client);
    mirror_status_start(client, &links->status);
}

const struct mirror_view *links_status(struct links *links, unsigned site, bool live)
{
    const struct mirror_view *view = &links->status.view;

    links->site = site;
    links->status.route = links_route(links, site);
    links->status_ns = sim_now_ns(links->pair->world);
    links->status.live = live;
    links->status.timeout_ms = sim_bound_ms(links->pair->world, STATUS_TIMEOUT_MS);
    links->status.done = orders_done;
    links->status.context = links->pair->orders;
    if (!orders_run(links->pair->orders, status_start, links)) {
        return NULL;
    }
    for (size_t i = 0; i < view->link_count; i++) {
        for (size_t j = 0; j < view->links[i].finding_count; j++) {
            say_finding(links, view->links[i].findings[j].finding);
        }
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        for (int32_t j = 0; j < view->topics[i].stored->partition_count; j++) {
            check_partition(links->pair, view->topics[i].stored, &view->topics[i].partitions[j]);
        }
    }
    if (status_compared_ns(links) > COMPARISON_MOST_NS) {
        (void)status_check(links, status_compared_ns(links) - COMPARISON_MOST_NS, false);
    }
    return sim_failure(links->pair->world) == NULL ? view : NULL;
}

/* --- differences --- */

bool links_hurry(struct links *links, unsigned site)
{
    struct mirror_change change = mirror_link_change(MIRROR_SET, string_of(pair_link(1 - site)));

    (void)links_send(links, site, &change, 1);
    return sim_failure(links->pair->world) == NULL;
}

static void links_accept(struct links *links, unsigned site, const struct mirror_differences *list)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    struct mirror_change change =
        mirror_accept_change(string_of(pair_link(1 - site)), list->items, list->unaccepted, &arena);

    for (size_t i = 0; i < list->unaccepted; i++) {
        sim_say(links->pair->world, "accepts %.*s", STRING_ARGS(list->items[i].name));
        if (!model_explains(links->model, &list->items[i].finding)) {
            sim_fail(links->pair->world, "M23: %.*s must be accepted, but nothing is lost",
                     STRING_ARGS(list->items[i].name));
        }
    }
    if (list->unaccepted > 0) {
        model_list(&links->accepted[site], list);
        (void)links_send(links, site, &change, 1);
    }
    arena_deinit(&arena);
}

/* The first comparison that ends may have begun too early, so the second counts. */
bool links_audit_status(struct links *links)
{
    struct pair *pair = links->pair;
    const unsigned site = 1 - links->model->source;
    const uint64_t since_ns = sim_now_ns(pair->world);
    uint64_t first_ns = UINT64_MAX;
    bool hurries = true;

    while (!pair_is_overdue(pair, since_ns, "M19: the status succeeds") && pair_idle(pair, 0, POLL_MOST_MS)) {
        const struct mirror_view *view = links_status(links, site, true);
        const uint64_t compared_ns = status_compared_ns(links);

        if (view == NULL || view->link_count == 0) {
            continue;
        }
        if (view->links[0].figures.stopped > 0 ||
            (compared_ns > first_ns && status_check(links, since_ns, pair->linked))) {
            break;
        }
        links_accept(links, site, &view->links[0].differences);
        if (compared_ns > since_ns && first_ns == UINT64_MAX) {
            first_ns = sim_now_ns(pair->world);
            hurries = true;
        }
        if (hurries) {
            hurries = !links_hurry(links, site);
        }
    }
    return sim_failure(pair->world) == NULL;
}

bool links_compare(struct links *links, struct model_report *report)
{
    const unsigned site = pair_mirror(links->pair);
    struct mirror_task task = task_of(MIRROR_TASK_CHECK);
    struct mirror_task_result check;
    struct arena arena;

    task.as_stored = true;
    const struct mirror_view *view = links_task(links, task, &check) ? links_status(links, site, true) : NULL;

    if (view == NULL || view->link_count == 0) {
        return false;
    }
    for (int32_t i = 0; i < check.findings_count; i++) {
        say_finding(links, &check.findings[i]);
    }
    arena_init(&arena, SIZE_MAX / 2);
    const struct mirror_differences list = mirror_differences_of(view, &view->links[0], &check, &arena);
    const bool passed = mirror_differences_pass(&list) && mirror_promotion_of(view) == MIRROR_PROMOTION_DONE;

    if (list.state == MIRROR_COMPARISON_CURRENT && mirror_count_in_state(view, MIRROR_PROMOTED) == 0) {
        report->checked = true;
    }
    model_list(report, &list);
    links_accept(links, site, &list);
    arena_deinit(&arena);
    return passed;
}

/* --- while it copies --- */

static bool links_add_all(struct links *links, struct string source_cluster_id)
{
    struct mirror_change change = mirror_link_change(MIRROR_ADD, link_name(links));
    struct mirror_pattern patterns[] = {{.text = STRING("*"), .from_ms = -1},
                                        {.text = STRING(DATED_TOPIC "*"), .from_ms = DATED_FROM_MS}};
    struct mirror_change_existing_topics dated = {.name = STRING(DATED_TOPIC), .partition_count = 1};

    change.source_cluster_id = source_cluster_id;
    change.topics = patterns;
    change.topics_count = links->pair->plan.dated && links->pair->leg == 0 ? 2 : 1;
    change.existing_topics = &dated;
    change.existing_topics_count = 1;
    change.acls = (int8_t)links->pair->plan.acls;
    return links_insist(links, change);
}

bool links_add(struct links *links)
{
    struct mirror_task_result check;

    return links_task(links, task_of(MIRROR_TASK_CHECK), &check) && links_add_all(links, check.source_cluster_id);
}

bool links_return_offsets(struct links *links, const char *group, struct mirror_task_result *result)
{
    struct mirror_task task = task_of(MIRROR_TASK_OFFSETS_TO_SOURCE);
    struct mirror_pattern only = {.text = string_of(group), .from_ms = -1};

    task.groups = &only;
    task.groups_count = 1;
    return links_task(links, task, result);
}

bool links_pause(struct links *links, const char *topic, bool paused)
{
    struct mirror_change change = mirror_link_change(paused ? MIRROR_PAUSE : MIRROR_RESUME, link_name(links));

    change.topic = string_of(topic);
    if (links_send(links, pair_mirror(links->pair), &change, 1) == ERROR_NONE && paused) {
        sim_reached(links->pair->world, "mirror: paused");
    }
    return sim_failure(links->pair->world) == NULL;
}

bool links_limit(struct links *links, int64_t rate)
{
    struct mirror_change change = mirror_link_change(MIRROR_SET, link_name(links));

    change.rate = rate;
    return links_insist(links, change);
}

static bool links_copy_anew(struct links *links, struct uuid topic_id)
{
    links->repairs++;
    sim_reached(links->pair->world, "mirror: deleted and added again");
    return order_deletion(links->pair->orders, pair_mirror(links->pair), topic_id) && links_add_all(links, STRING(""));
}

static bool links_reverse_once(struct links *links, struct string only);

/* Reversing again helps only if no partition has stopped for another reason. */
static bool links_repair(struct links *links, const struct mirror_topic_view *topic)
{
    int32_t unconfirmed = 0;

    for (int32_t i = 0; i < topic->stored->partition_count; i++) {
        unconfirmed += topic->partitions[i].stored.stop == MIRROR_STOP_UNCONFIRMED_CUT;
    }
    return unconfirmed == topic->figures.stopped ? links_reverse_once(links, topic->stored->name)
                                                 : links_copy_anew(links, topic->stored->id);
}

bool links_mend(struct links *links, bool repair)
{
    const struct mirror_view *view = links_status(links, pair_mirror(links->pair), false);

    for (size_t i = 0; view != NULL && i < view->topic_count; i++) {
        const struct mirror_topic_view *topic = &view->topics[i];
        struct mirror_change change = mirror_topic_change(MIRROR_RESUME, topic->stored);

        if (repair && mirror_is_read_only(topic->stored->state) && topic->figures.stopped > 0) {
            (void)links_repair(links, topic);
        } else if (topic->stored->state == MIRROR_PAUSED) {
            (void)links_send(links, pair_mirror(links->pair), &change, 1);
        }
    }
    return sim_failure(links->pair->world) == NULL;
}

/* --- cut-over --- */

/* Whether each topic of the site `from` is in that state, or is read-only for MIRROR_COPYING, at the other site. */
static bool all_topics_are(const struct pair *pair, unsigned from, enum mirror_state state)
{
    const struct image *image = peek_image(pair->sites[1 - from].cluster);
    bool all = image != NULL;

    for (unsigned i = 0; all && i < pair->topic_count; i++) {
        const enum mirror_state found = mirror_topic_state(image, string_of(pair->topics[i]));

        all = state == MIRROR_COPYING ? mirror_is_read_only((int8_t)found) : found == state;
    }
    return all;
}

/* Sends `operation` for each topic that needs it, and seals the link with a failover. Returns their number. */
static int32_t links_cut_over(struct links *links, unsigned site, enum mirror_operation operation)
{
    const struct mirror_view *view = links_status(links, site, false);
    struct mirror_change changes[PAIR_TOPICS_MAX + 1];
    int32_t count = 0;

    for (size_t i = 0; view != NULL && i < view->topic_count; i++) {
        const struct mirror_topic *topic = view->topics[i].stored;

        ASSERT(count < PAIR_TOPICS_MAX);
        if (operation == MIRROR_PROMOTE ? topic->state == MIRROR_COPYING : mirror_is_read_only(topic->state)) {
            changes[count] = mirror_topic_change(operation, topic);
            changes[count++].timeout_ms = pair_draw(links->pair, PROMOTE_TIMEOUT_LEAST_MS, PROMOTE_TIMEOUT_MOST_MS);
        }
    }
    if (count > 0) {
        changes[count] = mirror_link_change(MIRROR_SEAL, string_of(pair_link(1 - site)));
        (void)links_send(links, site, changes, operation == MIRROR_FAILOVER ? count + 1 : count);
    }
    return count;
}

int32_t links_promote(struct links *links)
{
    return links_cut_over(links, pair_mirror(links->pair), MIRROR_PROMOTE);
}

bool links_are_promoted(const struct links *links)
{
    const struct pair *pair = links->pair;

    return all_topics_are(pair, pair->source, MIRROR_PROMOTED) &&
           !mirror_is_read_only(
               (int8_t)mirror_topic_state(peek_image(pair->sites[pair_mirror(pair)].cluster), STRING(LAST_TOPIC)));
}

bool links_seal(struct links *links)
{
    return links_insist(links, mirror_link_change(MIRROR_SEAL, link_name(links)));
}

bool links_fail_over(struct links *links, unsigned site)
{
    struct pair *pair = links->pair;
    const uint64_t since_ns = sim_now_ns(pair->world);

    while (!all_topics_are(pair, 1 - site, MIRROR_PROMOTED) &&
           !pair_is_overdue(pair, since_ns, "every topic fails over")) {
        (void)links_cut_over(links, site, MIRROR_FAILOVER);
        (void)pair_idle(pair, 0, POLL_LEAST_MS);
    }
    sim_reached(pair->world, "mirror: failed over");
    return sim_failure(pair->world) == NULL;
}

/* --- reversal --- */

/* Whether the topic of that name here is not what the source was copied from, so that it cannot be reversed. */
static bool topic_is_another(const struct pair *pair, const char *name)
{
    const struct image *image = peek_image(pair->sites[pair->source].cluster);
    const struct topic_image *here = pair_topic(pair, pair_mirror(pair), name);
    struct mirror_topic there;

    return image != NULL && here != NULL && mirror_topic_find(image, string_of(name), &there) &&
           !mirror_is_read_only((int8_t)mirror_topic_state(peek_image(pair->sites[pair_mirror(pair)].cluster),
                                                           string_of(name))) &&
           (!uuid_equal(there.source_id, topic_image_id(here)) ||
            there.partition_count < topic_image_partition_count(here));
}

static void links_reverse_topic(struct links *links, struct tails *tails, const struct mirror_task_result *plan,
                                const struct mirror_task_result_topics *topic)
{
    struct pair *pair = links->pair;
    struct mirror_change change = mirror_reverse_change(link_name(links), plan, topic);

    if (mirror_cuts_loss(topic->cuts, topic->cuts_count) > 0) {
        if (!topic->mirrored && links_send(links, pair_mirror(pair), &change, 1) == ERROR_NONE) {
            sim_fail(pair->world, "a reversal discards records of %.*s without consent", STRING_ARGS(topic->name));
        }
        sim_reached(pair->world, "mirror: reversal discards records");
        change.force = true;
        tails_note(tails, pair, topic);
    }
    (void)links_send(links, pair_mirror(pair), &change, 1);
}

/* Plans the reversal, and carries it out for the topic `only`; null: for all that are no mirrors yet. */
static bool links_reverse_once(struct links *links, struct string only)
{
    struct mirror_task_result plan;
    struct tails tails = {0};

    if (!links_task(links, task_of(MIRROR_TASK_PLAN_REVERSE), &plan)) {
        return false;
    }
    for (int32_t i = 0; i < plan.topics_count; i++) {
        const struct mirror_task_result_topics *topic = &plan.topics[i];
        const struct image *image = peek_image(links->pair->sites[pair_mirror(links->pair)].cluster);

        if (topic->refusal.size > 0) {
            sim_say(links->pair->world, "%.*s: %.*s", STRING_ARGS(topic->name), STRING_ARGS(topic->refusal));
        } else if (only.data != NULL
                       ? string_equal(only, topic->name)
                       : image != NULL && !mirror_is_read_only((int8_t)mirror_topic_state(image, topic->name))) {
            links_reverse_topic(links, &tails, &plan, topic);
        }
    }
    for (int i = 0; i < TAIL_CHECKS && tails.count > 0 && pair_idle(links->pair, POLL_LEAST_MS, POLL_MOST_MS); i++) {
        tails_check(&tails, links->pair);
    }
    return sim_failure(links->pair->world) == NULL;
}

bool links_reverse(struct links *links)
{
    struct pair *pair = links->pair;
    const uint64_t since_ns = sim_now_ns(pair->world);

    while (!all_topics_are(pair, pair->source, MIRROR_COPYING) &&
           !pair_is_overdue(pair, since_ns, "every topic is reversed") && links_reverse_once(links, STRING_NULL)) {
        for (unsigned i = 0; i < pair->topic_count; i++) {
            if (topic_is_another(pair, pair->topics[i])) {
                (void)links_copy_anew(links, topic_image_id(pair_topic(pair, pair_mirror(pair), pair->topics[i])));
            }
        }
        (void)pair_idle(pair, 0, POLL_MOST_MS);
    }
    sim_reached(pair->world, "mirror: reversed");
    return sim_failure(pair->world) == NULL && links_add_all(links, STRING(""));
}
