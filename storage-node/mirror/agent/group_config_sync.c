/* Copies the configs of the groups that have offsets on a link's mirrors, such as a queue's attempts, order and
 * dead-letter topic. group_config_plan.c decides which. */
#include "common/base/assert.h"
#include "common/client/resolved_letters.h"
#include "common/metadata/dead_letter_owner.h"
#include "common/rpc/server/auth/on_behalf.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/group_config_plan.h"
#include "storage-node/mirror/agent/group_reader.h"
#include "storage-node/server/shard/service.h"

#include <stdlib.h>

#define CONFIGS_PER_REQUEST THRESHOLD("mirror.group_configs_per_request", 100, 1, 3)

/* A mirror that the group reads, and whose partition has not stopped; NULL: there is none. */
static const struct mirror_topic *followed_topic_of(const struct round *round, const struct followed_group *group)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];

    for (size_t i = 0; i < source->count; i++) {
        const struct group_offset *offset = &source->offsets[i];
        struct mirror_partition stored;

        (void)mirror_partition_find(round->image, offset->topic, offset->partition, &stored);
        if (stored.stop == MIRROR_STOP_NONE && mirror_topic_state(round->image, offset->topic) != MIRROR_PROMOTED) {
            return round_topic(round, offset->topic);
        }
    }
    return NULL;
}

/* The topic of the group's losses: null if it reads several. */
static struct string only_topic_of(const struct followed_group *group)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];

    ASSERT(source->count > 0);
    return string_equal(source->offsets[0].topic, source->offsets[source->count - 1].topic) ? source->offsets[0].topic
                                                                                            : STRING_NULL;
}

static struct loss configs_loss(const struct followed_group *group)
{
    return (struct loss){.name = "group_configs_lost", .subject = group->id, .topic = only_topic_of(group), .size = 1};
}

/* The controller checks these rights too, but its refusal would be an error that no operator can accept. */
static bool owner_may_configure(struct round *round, const struct followed_group *group, struct copied_settings changes)
{
    const struct audit_actor owner = {.principal = round->link.owner, .address = round->link.owner_address};
    struct rpc_need needs[2] = {{ACL_ALTER_CONFIGS, ACL_GROUP, group->id}};
    size_t count = 1;

    for (int32_t i = 0; i < changes.count; i++) {
        if (string_is(changes.items[i].name, DEAD_LETTER_TOPIC_KEY) && changes.items[i].value.size > 0) {
            needs[count++] = (struct rpc_need){ACL_WRITE, ACL_TOPIC, changes.items[i].value};
        }
    }
    for (size_t i = 0; owner.principal.size > 0 && i < count; i++) {
        if (!rpc_user_is_allowed(round->agents->shard->server, &owner, &needs[i])) {
            findings_add_loss(&round->findings, configs_loss(group),
                              "the group's configs are not mirrored: the link's owner %.*s needs %s on %s %.*s",
                              STRING_ARGS(owner.principal), acl_operation_name(needs[i].operation),
                              acl_resource_type_name(needs[i].type), STRING_ARGS(needs[i].name));
            return false;
        }
    }
    return true;
}

static void plan_group_configs(struct round *round, struct followed_group *group,
                               const struct describe_configs_response_results *source)
{
    const struct arena_mark mark = arena_mark(&round->arena);
    /* A check of some topics has narrowed round->link, but the link still copies the dead-letter topic. */
    const bool stored = round->task != NULL && round->task->as_stored;
    const struct group_config_input input = {.image = round->image,
                                             .config = round->agents->shard->service->config,
                                             .link = stored ? &round->stored_link : &round->link,
                                             .source = source,
                                             .topic = only_topic_of(group)};
    const struct copied_settings changes = group_config_plan(&input, &round->arena, &round->findings);

    if (changes.count > 0) {
        group->config_changes = changes;
    } else {
        arena_rewind(&round->arena, &mark);
    }
}

/* Few consumer groups have configs, and those only tune their timing. A queue loses failed jobs without its own. */
static void report_unread_configs(struct round *round, const struct followed_group *group, int16_t error,
                                  const char *why)
{
    const char *remedy = error == ERROR_GROUP_AUTHORIZATION_FAILED
                             ? "; allow the link's user DescribeConfigs on the group there"
                             : "";

    if (finding_kind_of(error) == FINDING_TRANSIENT) {
        findings_add(&round->findings, FINDING_TRANSIENT, "group_configs_unknown", STRING_NULL,
                     "cannot read the configs of groups at the source: %s", why);
    } else if (group->share) {
        findings_add_loss(&round->findings, configs_loss(group),
                          "cannot read the queue's configs at the source, so it may discard failed jobs here: %s%s",
                          why, remedy);
    } else if (round->task != NULL) {
        findings_add(&round->findings, FINDING_NOTICE, "group_configs_unknown", group->id,
                     "cannot read the group's configs at the source: %s%s", why, remedy);
    }
}

static void take_group_configs(struct round *round, struct round_call *call)
{
    const struct describe_configs_response *response = call->call.response;
    struct followed_group **groups = (struct followed_group **)call->item;

    for (size_t i = 0; i < call->count; i++) {
        const struct describe_configs_response_results *result = NULL;

        for (int32_t k = 0; response != NULL && result == NULL && k < response->results_count; k++) {
            result = string_equal(response->results[k].resource_name, groups[i]->id) ? &response->results[k] : NULL;
        }
        if (result != NULL && result->error_code == ERROR_NONE) {
            plan_group_configs(round, groups[i], result);
        } else {
            const int16_t error = (int16_t)(result != NULL ? result->error_code : ERROR_NETWORK_EXCEPTION);

            report_unread_configs(round, groups[i], error, round_call_text(call, error));
        }
    }
}

/* Kafka before 4.0 has no group configs, and logs an error if it is asked for them. It has only classic groups. */
static void ask_for_group_configs(struct round *round)
{
    struct followed_group **groups = group_reader_selection(round);
    const size_t most = (size_t)CONFIGS_PER_REQUEST;
    size_t count = 0;

    for (size_t i = 0; i < round->group_sync->count; i++) {
        groups[count] = &round->group_sync->groups[i];
        count += groups[count]->configurable && followed_topic_of(round, groups[count]) != NULL;
    }
    for (size_t first = 0; first < count; first += most) {
        struct describe_configs_request *request = round_alloc(round, 0, sizeof(*request));

        request->resources = round_alloc(round, most, sizeof(*request->resources));
        for (size_t i = first; i < count && i < first + most; i++) {
            request->resources[request->resources_count++] = (struct describe_configs_request_resources){
                .resource_type = CONFIG_GROUP, .resource_name = groups[i]->id, .configuration_keys_count = -1};
        }
        round_send(round, &(struct round_call){.call = {.key = API_DESCRIBE_CONFIGS, .request = request},
                                               .take = take_group_configs,
                                               .item = (void *)(groups + first),
                                               .count = (size_t)request->resources_count});
    }
}

/* --- changes, except to this cluster's own groups --- */

static struct followed_group *find_group(const struct group_sync *sync, struct string id)
{
    const struct followed_group key = {.id = id};

    return sync->count > 0 ? bsearch(&key, sync->groups, sync->count, sizeof(key), group_compare_ids) : NULL;
}

/* A group here may have the same id by chance, and even be of another kind, so it is listed and read separately. */
static void list_local_groups(struct round *round)
{
    struct group_sync *planned = round->group_sync;

    for (size_t i = 0; i < planned->count; i++) {
        if (planned->groups[i].config_changes.count > 0) {
            round->group_sync = round_alloc(round, 0, sizeof(*round->group_sync));
            *round->group_sync = (struct group_sync){.survey = true, .surveyed = planned};
            group_reader_list(round, SIDE_LOCAL);
            return;
        }
    }
    round_return(round);
}

static void read_groups_to_change(struct round *round)
{
    struct group_sync *survey = round->group_sync;
    size_t count = 0;

    for (size_t i = 0; i < survey->count; i++) {
        const struct followed_group *planned = find_group(survey->surveyed, survey->groups[i].id);

        survey->groups[count] = survey->groups[i];
        count += planned != NULL && planned->config_changes.count > 0;
    }
    survey->count = count;
    group_reader_read(round, SIDE_LOCAL);
}

/* Tells the controller if the group is a queue of the topic that has its name. Only then may the readers of its dead
 * letters get that topic's schemas: a group has offsets on a topic only through a user who may read it. */
static void add_proof_of_queue(struct round *round, const struct followed_group *group, struct mirror_change *change)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];
    const size_t count = (size_t)change->configs_count;

    for (size_t i = 0; group->share && i < source->count; i++) {
        if (string_equal(source->offsets[i].topic, group->id)) {
            change->configs = memcpy(round_alloc(round, count + 1, sizeof(*change->configs)), change->configs,
                                     count * sizeof(*change->configs));
            change->configs[change->configs_count++] = (struct mirror_change_configs){
                .name = STRING(GROUP_CONFIG_DEAD_LETTER_VERIFIED), .value = STRING("true")};
            return;
        }
    }
}

static void change_group_configs(struct round *round)
{
    const struct group_sync *survey = round->group_sync;

    round->group_sync = survey->surveyed;
    for (size_t i = 0; !survey->incomplete && i < round->group_sync->count; i++) {
        const struct followed_group *group = &round->group_sync->groups[i];
        const struct followed_group *here = find_group(survey, group->id);

        if (group->config_changes.count == 0 || (here != NULL && here->sides[SIDE_LOCAL].error != ERROR_NONE)) {
            continue;
        }
        if (here != NULL && here->reads_others) {
            findings_add_loss(&round->findings, configs_loss(group),
                              "the group's configs are not mirrored, as it reads topics outside the link here; set "
                              "them by hand, or use --exclude-group if the source's group is another one");
        } else if (owner_may_configure(round, group, group->config_changes) && round->task == NULL) {
            struct mirror_change change = mirror_topic_change(MIRROR_CONFIGURE_GROUP, followed_topic_of(round, group));

            change.group_id = group->id;
            change.configs = group->config_changes.items;
            change.configs_count = group->config_changes.count;
            add_proof_of_queue(round, group, &change);
            round_change(round, &change);
        }
    }
    round_send_changes(round);
}

const round_step GROUP_CONFIG_STEPS[] = {ask_for_group_configs, list_local_groups, read_groups_to_change,
                                         change_group_configs, NULL};

/* --- the periodic job --- */

static void ask_for_source_brokers(struct round *round)
{
    round_ask_metadata(round, round_alloc(round, 0, sizeof(struct metadata_request_topics)), 0);
}

static void list_source_groups(struct round *round)
{
    group_reader_list(round, SIDE_SOURCE);
}

static void read_configurable_groups(struct round *round)
{
    struct group_sync *sync = round->group_sync;
    size_t count = 0;

    for (size_t i = 0; i < sync->count; i++) {
        sync->groups[count] = sync->groups[i];
        count += sync->groups[i].configurable;
    }
    sync->count = count;
    group_reader_read(round, SIDE_SOURCE);
}

static void copy_group_configs(struct round *round)
{
    round_push(round, GROUP_CONFIG_STEPS);
}

const round_step GROUP_CONFIG_JOB_STEPS[] = {round_keep_followed_topics, round_open_source, ask_for_source_brokers,
                                             list_source_groups, read_configurable_groups, copy_group_configs, NULL};
