/* Copies the source's ACLs, with the rights of the link's owner. acl_rules.c decides which. */
#include "storage-node/mirror/agent/acl_sync.h"

#include "common/base/assert.h"
#include "common/mirror/link_rights.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/sasl/client.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/group_reader.h"
#include "storage-node/server/shard/service.h"

#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/describe_cluster.h"

#define ACLS_PER_REQUEST THRESHOLD("mirror.acls_per_request", 1000, 1, 3)
#define CREATE_ACLS_VERSION_WITH_TAGS 2

static void take_source_acls(struct round *round, struct round_call *call)
{
    const struct describe_acls_response *response = call->call.response;
    const int16_t error = (int16_t)(response != NULL ? response->error_code : kafka_call_error(&call->call));

    if (error == ERROR_NONE) {
        round->acl_sync->source = response;
    } else if (error == ERROR_SECURITY_DISABLED) {
        if (round->link.acls) {
            findings_add(&round->findings, FINDING_NOTICE, "acls_unknown", STRING_NULL,
                         "the source has no authorizer, so there are no ACLs to mirror");
        }
    } else if (round->link.acls) {
        round->acl_sync->failed = true;
        findings_add(&round->findings, finding_kind_of_read(error), "acls_unknown", STRING_NULL,
                     "cannot read the source's ACLs, which needs Describe on its cluster: %s",
                     round_call_text(call, error));
    } else if (finding_kind_of(error) == FINDING_TRANSIENT) {
        findings_add(&round->findings, FINDING_TRANSIENT, "acls_unknown", STRING_NULL,
                     "cannot read the source's ACLs: %s", round_call_text(call, error));
    } else if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED && round->task != NULL) {
        findings_add(&round->findings, FINDING_NOTICE, "acls_unchecked", STRING_NULL,
                     "the source has ACLs, which are neither mirrored nor compared; add them here, or allow the link's "
                     "user Describe on the source's cluster and use --acls");
    }
}

static void ask_for_acls(struct round *round)
{
    static const struct describe_acls_request ALL = {.resource_type_filter = ACL_RESOURCE_ANY,
                                                     .pattern_type_filter = ACL_PATTERN_ANY,
                                                     .operation = ACL_OPERATION_ANY,
                                                     .permission_type = ACL_PERMISSION_ANY};

    round->acl_sync = round_alloc(round, 0, sizeof(*round->acl_sync));
    round_send(round, &(struct round_call){
                          .call = {.key = API_DESCRIBE_ACLS, .request = &ALL}, .take = take_source_acls, .keep = true});
}

/* round->topics may be a selection, so they contribute only the mirrors that do not exist yet. */
static void survey_topics(struct round *round, struct acl_scope *scope)
{
    struct acl_names *lists[] = {&scope->mirrors, &scope->reversed, &scope->promoted, &scope->local_topics};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        lists[i]->items =
            round_alloc(round, image_topic_count(round->image) + round->topic_count, sizeof(struct string));
    }
    for (size_t i = 0; i < image_topic_count(round->image); i++) {
        const struct string name = topic_image_name(image_topic_at(round->image, i));
        struct acl_names *names = &scope->local_topics;
        struct mirror_topic topic;

        if (mirror_topic_find(round->image, name, &topic) && string_equal(topic.link, round->link.name)) {
            names = mirror_is_read_only(topic.state) ? &scope->mirrors : &scope->promoted;
        }
        if (!mirror_topic_is_internal(name)) {
            names->items[names->count++] = name;
        }
        if (names == &scope->mirrors && topic.cut_epoch >= 0) {
            scope->reversed.items[scope->reversed.count++] = name;
        }
    }
    for (size_t i = 0; i < round->topic_count; i++) {
        if (image_topic_by_name(round->image, round->topics[i].name) == NULL) {
            scope->mirrors.items[scope->mirrors.count++] = round->topics[i].name;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        acl_names_sort(lists[i]);
    }
}

bool acl_sync_is_on(const struct image *image, const struct mirror_link *link)
{
    struct mirror_topic topic;

    for (size_t i = 0; link->acls && link->sealed && i < mirror_topic_count(image); i++) {
        if (mirror_topic_find(image, mirror_topic_name_at(image, i), &topic) && topic.cut_epoch >= 0 &&
            string_equal(topic.link, link->name)) {
            return true;
        }
    }
    return link->acls && !link->sealed;
}

/* A task unseals round->link, which is right only for topics that are to be added. */
static bool copies_acls(const struct round *round)
{
    struct mirror_link link = round->link;

    link.sealed |= round->task != NULL && round->task->as_stored && round->stored_link.sealed;
    return acl_sync_is_on(round->image, &link);
}

/* Without local topics there are no local groups, so a plain standby lists none. */
static void begin_survey(struct round *round)
{
    struct acl_sync *sync = round->acl_sync;

    if (sync->source == NULL) {
        round_return(round);
        return;
    }
    sync->scope = (struct acl_scope){.link = &round->link, .acls = image_acls(round->image)};
    sync->scope.oauth_groups_on = image_groups_claim(round->image).size > 0;
    survey_topics(round, &sync->scope);
    sync->failures = round->findings.failures;
    sync->other_groups = round->group_sync;
    round->group_sync = round_alloc(round, 0, sizeof(*round->group_sync));
    round->group_sync->survey = copies_acls(round) && sync->scope.local_topics.count > 0;
    if (round->group_sync->survey) {
        group_reader_list(round, SIDE_LOCAL);
    }
}

static void survey_groups(struct round *round)
{
    if (round->group_sync->survey) {
        group_reader_read(round, SIDE_LOCAL);
    }
}

/* The second plan has the same changes, and only adds findings. */
static void take_origins(struct round *round, struct round_call *call)
{
    const struct describe_cluster_response *response = call->call.response;
    const int16_t error = (int16_t)(response != NULL ? response->error_code : kafka_call_error(&call->call));
    struct acl_sync *sync = round->acl_sync;

    if (error != ERROR_NONE && error != ERROR_UNSUPPORTED_VERSION) {
        findings_add(&round->findings, finding_kind_of_read(error), "mirrors_unknown", STRING_NULL,
                     "cannot ask the source whether its topics come from this cluster: %s",
                     round_call_text(call, error));
    } else if (response != NULL && response->mirror_report_count > 0) {
        acl_scope_add_returning(&sync->scope, response->mirror_report,
                                string_of(round->agents->shard->service->cluster_id), &round->arena);
        sync->plan = agent_plan_acls(sync->source, &sync->scope, &round->arena, &round->findings);
    }
}

static void plan_acls(struct round *round)
{
    const struct group_sync *groups = round->group_sync;
    struct acl_sync *sync = round->acl_sync;
    struct acl_scope *scope = &sync->scope;
    struct findings ignored;

    round->group_sync = sync->other_groups;
    scope->groups_unknown = round->findings.failures > sync->failures;
    scope->local_groups.items = round_alloc(round, groups->count, sizeof(struct string));
    scope->link_groups.items = round_alloc(round, groups->count, sizeof(struct string));
    for (size_t i = 0; i < groups->count; i++) {
        const struct followed_group *group = &groups->groups[i];

        if (group->reads_others) {
            scope->local_groups.items[scope->local_groups.count++] = group->id;
        } else if (group->reads_link && mirror_link_selects_group(&round->link, group->id)) {
            scope->link_groups.items[scope->link_groups.count++] = group->id;
        }
    }
    findings_init(&ignored);
    sync->plan = agent_plan_acls(sync->source, scope, &round->arena, copies_acls(round) ? &round->findings : &ignored);
    if (sync->plan.needs_origins && copies_acls(round)) {
        round_ask_source_mirrors(round, take_origins);
    }
    findings_deinit(&ignored);
    if (!round->link.acls) {
        const struct sasl_identity *user = round->source->client.options.connection.identity;

        agent_find_missing_acls(sync->source, scope, user != NULL ? user->name : STRING(""), &round->arena,
                                &round->findings);
    }
}

void acl_sync_read(struct round *round)
{
    static const round_step STEPS[] = {ask_for_acls, begin_survey, survey_groups, plan_acls, NULL};

    round_push(round, STEPS);
}

/* The controller authorizes and audits a request in an Envelope as one of the principal that it names. */
static const struct rpc_request *owner_as_sender(struct round *round)
{
    struct rpc_request *sender = round_alloc(round, 0, sizeof(*sender));

    sender->principal = mirror_audited_owner(&round->link);
    sender->address = round->link.owner_address;
    sender->client_id = arena_format(&round->arena, "mirror-%.*s", STRING_ARGS(round->link.name));
    sender->role = CALLER_MEMBER; /* holds only if the controller knows the principal as one */
    if (round->link.owner.size > 0) {
        sender->role = CALLER_CLIENT;
        sender->rights = round_alloc(round, 0, sizeof(*sender->rights));
    }
    return sender->principal.size > 0 ? sender : NULL;
}

static void note_acl_error(struct round *round, const struct round_call *call, int16_t error)
{
    if (error != ERROR_NONE) {
        round->acl_sync->failed = true;
        findings_add(&round->findings, finding_kind_of(error), "acls_not_copied", STRING_NULL,
                     "cannot change ACLs here, which needs an authorizer and Alter on the cluster for the link's "
                     "owner: %s", round_call_text(call, error));
    }
}

static void take_acl_results(struct round *round, struct round_call *call)
{
    const struct create_acls_response *created = call->call.key == API_CREATE_ACLS ? call->call.response : NULL;
    const struct delete_acls_response *deleted = call->call.key == API_DELETE_ACLS ? call->call.response : NULL;

    note_acl_error(round, call, kafka_call_error(&call->call));
    for (int32_t i = 0; created != NULL && i < created->results_count; i++) {
        note_acl_error(round, call, created->results[i].error_code);
    }
    for (int32_t i = 0; deleted != NULL && i < deleted->filter_results_count; i++) {
        note_acl_error(round, call, deleted->filter_results[i].error_code);
    }
}

static struct kafka_call creation_of(struct round *round, const struct acl *acls, size_t count)
{
    struct create_acls_request *request = round_alloc(round, 0, sizeof(*request));

    request->id_prefix = mirror_acl_id_prefix(round->link.name);
    request->creations = round_alloc(round, count, sizeof(*request->creations));
    for (const struct acl *acl = acls; acl < acls + count; acl++) {
        request->creations[request->creations_count++] =
            (struct create_acls_request_creations){.resource_type = acl->resource_type,
                                                   .resource_name = acl->name,
                                                   .resource_pattern_type = acl->pattern_type,
                                                   .principal = acl->principal,
                                                   .host = acl->host,
                                                   .operation = acl->operation,
                                                   .permission_type = acl->permission};
    }
    return (struct kafka_call){
        .key = API_CREATE_ACLS, .version_min = CREATE_ACLS_VERSION_WITH_TAGS, .request = request};
}

static struct kafka_call deletion_of(struct round *round, const struct acl *acls, size_t count)
{
    struct delete_acls_request *request = round_alloc(round, 0, sizeof(*request));

    request->filters = round_alloc(round, count, sizeof(*request->filters));
    for (const struct acl *acl = acls; acl < acls + count; acl++) {
        request->filters[request->filters_count++] =
            (struct delete_acls_request_filters){.resource_type_filter = acl->resource_type,
                                                 .resource_name_filter = acl->name,
                                                 .pattern_type_filter = acl->pattern_type,
                                                 .principal_filter = acl->principal,
                                                 .host_filter = acl->host,
                                                 .operation = acl->operation,
                                                 .permission_type = acl->permission};
    }
    return (struct kafka_call){.key = API_DELETE_ACLS, .request = request};
}

/* The link may have changed while the source was read. */
static void confirm_link(struct round *round)
{
    const struct image *image = round->agents->shard->image;
    struct mirror_link link;

    if (!round->link.acls || !mirror_link_find(image, round->link.name, NULL, &link) || !acl_sync_is_on(image, &link)) {
        round_return(round);
    }
}

/* A stage begins only if the earlier ones have succeeded. */
static void run_acl_stage(struct round *round)
{
    struct acl_sync *sync = round->acl_sync;
    const int stage = sync->stage++;
    const size_t most = (size_t)ACLS_PER_REQUEST;

    ASSERT(stage < ACL_STAGES && round->task == NULL);
    for (size_t first = 0; !sync->failed && first < sync->plan.counts[stage]; first += most) {
        const struct acl *acls = sync->plan.changes[stage] + first;
        const size_t count = sync->plan.counts[stage] - first < most ? sync->plan.counts[stage] - first : most;
        struct round_call call = {.take = take_acl_results, .local = true};

        call.call = stage == ACL_ADD_DENIALS || stage == ACL_ADD_GRANTS ? creation_of(round, acls, count)
                                                                        : deletion_of(round, acls, count);
        call.call.route = round_to_controller(round);
        call.call.sender = owner_as_sender(round);
        round_send(round, &call);
    }
}

static void count_acls(struct round *round)
{
    round->acls_copied = round->acl_sync->failed ? -1 : round->acl_sync->plan.wanted;
}

/* The source's cluster id has been checked in this round. */
const round_step ACL_SYNC_STEPS[] = {ask_for_acls,  begin_survey,  survey_groups, plan_acls,  confirm_link,
                                     run_acl_stage, run_acl_stage, run_acl_stage, run_acl_stage, count_acls, NULL};
