/* ACLs, their export and import, and their tester. */
#include "common/acl/acl_input.h"
#include "common/acl/file/acl_file.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/sasl/scram_pair.h"
#include "common/security/acl_verdict.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/create_acls.h"
#include "wire/delete_acls.h"

#include <inttypes.h>

/* Of an export, and of what an import reads and removes. So many ACLs of ordinary size fit into a request's body. */
#define FILE_ACLS_MAX 10000

/* This and the next function return the first error of a response. */
static struct outcome creation_outcome(const void *response)
{
    const struct create_acls_response *body = response;
    struct outcome outcome = {body->results_count > 0 ? ERROR_NONE : ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL};

    for (int32_t i = 0; i < body->results_count && outcome.code == ERROR_NONE; i++) {
        outcome = (struct outcome){body->results[i].error_code, body->results[i].error_message};
    }
    return outcome;
}

static struct outcome deletion_outcome(const void *response)
{
    const struct delete_acls_response *body = response;
    struct outcome outcome = {body->filter_results_count > 0 ? ERROR_NONE : ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL};

    for (int32_t i = 0; i < body->filter_results_count && outcome.code == ERROR_NONE; i++) {
        outcome = (struct outcome){body->filter_results[i].error_code, body->filter_results[i].error_message};
    }
    return outcome;
}

/* In the request's arena; the strings are the image's. */
static struct acl_array stored_acls(struct request *request)
{
    const struct acl_set *set = image_acls(request->loop.image);
    const struct acl_array acls = {.items = arena_need(request->arena, acl_set_count(set) + 1, sizeof(struct acl)),
                                   .count = acl_set_count(set)};

    for (size_t i = 0; i < acls.count; i++) {
        acls.items[i] = acl_set_at(set, i)->acl;
    }
    return acls;
}

static struct acl_row row_of(const struct acl *acl)
{
    return (struct acl_row){.principal = acl->principal,
                            .host = acl->host,
                            .permission = string_of(acl_permission_name(acl->permission)),
                            .operation = string_of(acl_operation_name(acl->operation)),
                            .resource_type = string_of(acl_resource_type_name(acl->resource_type)),
                            .pattern_type = string_of(acl_pattern_type_name(acl->pattern_type)),
                            .resource_name = acl->name};
}

/* From the body if the route has one, else from the query. */
static struct string field(struct request *request, const char *name)
{
    return request->body != NULL ? body_text(request, name, TEXT_MAX, REQUIRED)
                                 : query_text(request, name, TEXT_MAX, REQUIRED);
}

/* The value from `first` to before `end` that has the field's name. */
static int8_t named_field(struct request *request, const char *name, const char *(*name_of)(int), int first, int end)
{
    const struct string text = field(request, name);
    const int8_t value = acl_find_word(text, name_of, first, end);

    if (value == 0) {
        (void)request_invalid(request, "%s: \"%.*s\" is not known; an example is %s.", name, STRING_ARGS(text),
                              name_of(first));
    }
    return value;
}

static struct acl read_question(struct request *request)
{
    return (struct acl){
        .principal = field(request, "principal"),
        .name = field(request, "resource_name"),
        .resource_type = named_field(request, "resource_type", acl_resource_type_name, ACL_TOPIC, ACL_RESOURCE_TYPES),
        .operation = named_field(request, "operation", acl_operation_name, ACL_ALL, ACL_OPERATIONS)};
}

static struct acl read_acl(struct request *request)
{
    struct acl acl = read_question(request);

    acl.host = field(request, "host");
    acl.pattern_type = named_field(request, "pattern_type", acl_pattern_type_name, ACL_LITERAL, ACL_PATTERN_TYPES);
    acl.permission = named_field(request, "permission", acl_permission_name, ACL_DENY, ACL_PERMISSIONS);
    return acl;
}

void list_acls(struct request *request)
{
    const struct acl_set *set = image_acls(request->loop.image);
    const struct string principal = query_text(request, "principal", TEXT_MAX, OPTIONAL);
    struct table *table = table_create(request->scratch, &acl_rows);

    for (size_t i = 0; i < acl_set_count(set); i++) {
        const struct acl_row row = row_of(&acl_set_at(set, i)->acl);

        if (principal.data == NULL || string_equal(row.principal, principal)) {
            table_add(table, &row);
        }
    }
    respond_list(request, table, STRING_NULL);
}

static void send_creations(struct request *request, struct acl_array acls)
{
    const struct create_acls_request body = {
        .creations = arena_need(request->arena, acls.count, sizeof(*body.creations)),
        .creations_count = (int32_t)acls.count};

    for (size_t i = 0; i < acls.count; i++) {
        const struct acl *acl = &acls.items[i];

        body.creations[i] = (struct create_acls_request_creations){.resource_type = acl->resource_type,
                                                                   .resource_name = acl->name,
                                                                   .resource_pattern_type = acl->pattern_type,
                                                                   .principal = acl->principal,
                                                                   .host = acl->host,
                                                                   .operation = acl->operation,
                                                                   .permission_type = acl->permission};
    }
    (void)request_change(request, &(struct api_call){API_CREATE_ACLS, 3, true, &body, creation_outcome}, false);
}

/* NULL if the request has failed. */
static const struct delete_acls_response *send_deletions(struct request *request, struct acl_array acls)
{
    const struct delete_acls_request body = {.filters = arena_need(request->arena, acls.count, sizeof(*body.filters)),
                                             .filters_count = (int32_t)acls.count};

    for (size_t i = 0; i < acls.count; i++) {
        const struct acl *acl = &acls.items[i];

        body.filters[i] = (struct delete_acls_request_filters){.resource_type_filter = acl->resource_type,
                                                               .resource_name_filter = acl->name,
                                                               .pattern_type_filter = acl->pattern_type,
                                                               .principal_filter = acl->principal,
                                                               .host_filter = acl->host,
                                                               .operation = acl->operation,
                                                               .permission_type = acl->permission};
    }
    return request_change(request, &(struct api_call){API_DELETE_ACLS, 3, true, &body, deletion_outcome}, false);
}

static const char *warning_of(const struct request *request, const struct acl *acl)
{
    return acl_input_warning(acl, image_groups_claim(request->loop.image).size > 0);
}

static bool is_unknown_user(const struct image *image, struct string name)
{
    return image_credential_count(image) > 0 && image_credential(image, name, SASL_SCRAM_SHA_256) == NULL &&
           image_credential(image, name, SASL_SCRAM_SHA_512) == NULL;
}

/* Null if there is none. */
static struct string creation_warning(struct request *request, const struct acl *acl)
{
    const char *warning = warning_of(request, acl);
    const struct string name = acl_scram_name(acl->principal);

    if (warning != NULL) {
        return arena_format(request->arena, "%.*s: %s", STRING_ARGS(acl->principal), warning);
    }
    return name.data != NULL && is_unknown_user(request->loop.image, name)
               ? arena_format(request->arena, ACL_UNKNOWN_USER_FORMAT, STRING_ARGS(name))
               : STRING_NULL;
}

void create_acl(struct request *request)
{
    struct acl acl = read_acl(request);
    const char *problem = request->failed ? NULL : acl_input_problem(&acl);

    if (!request->failed && acl_names_group(acl.principal) && image_groups_claim(request->loop.image).size == 0) {
        problem = warning_of(request, &acl);
    }
    if (problem != NULL) {
        (void)request_invalid(request, "The ACL is not valid: %s", problem);
    }
    send_creations(request, (struct acl_array){.items = &acl, .count = 1});
    respond_warned(request, request->failed ? STRING_NULL : creation_warning(request, &acl));
}

void delete_acl(struct request *request)
{
    struct acl acl = read_acl(request);
    const struct delete_acls_response *response =
        send_deletions(request, (struct acl_array){.items = &acl, .count = 1});

    if (response != NULL && response->filter_results->matching_acls_count == 0) {
        (void)request_fail(request, 404, "NOT_FOUND", "There is no such ACL.");
    }
    respond_done(request);
}

static bool within_file_limit(struct request *request, size_t count, const char *command)
{
    return count <= FILE_ACLS_MAX ||
           request_fail(request, 413, "TOO_LARGE", "%zu ACLs are more than the API's limit of %d: use millrace acl %s.",
                        count, FILE_ACLS_MAX, command);
}

/* Without this check, an export would be an empty file, where DescribeAcls and the command fail. */
static bool require_authorizer(struct request *request)
{
    return request->acls.enabled || request_fail(request, 409, "SECURITY_DISABLED", "The cluster has no authorizer.");
}

void export_acls(struct request *request)
{
    if (require_authorizer(request) &&
        within_file_limit(request, acl_set_count(image_acls(request->loop.image)), "export")) {
        acl_file_write(stored_acls(request), request->answer->body);
    }
}

static void member_changes(struct request *request, const char *name, struct acl_array acls, bool warns)
{
    json_name(request->json, name);
    json_begin_array(request->json);
    for (size_t i = 0; i < acls.count; i++) {
        const struct acl_row row = row_of(&acls.items[i]);

        json_begin_object(request->json);
        json_name(request->json, "acl");
        row_write(&acl_rows, &row, &request->viewer, request->json);
        json_member_text(request->json, "warning", warns ? warning_of(request, &acls.items[i]) : NULL);
        json_end_object(request->json);
    }
    json_end_array(request->json);
}

void import_acls(struct request *request)
{
    static const char *const truths[] = {"false", "true", NULL};
    const bool replace = query_word(request, "replace", truths) == 1;
    const bool apply = query_word(request, "apply", truths) == 1;
    const struct string expected = query_text(request, "version", TEXT_MAX, OPTIONAL);
    const struct string version =
        arena_format(request->arena, "%016" PRIx64, acl_set_hash(image_acls(request->loop.image)));
    struct acl_array wanted;
    const char *problem = acl_file_read(request->body, request->arena, &wanted);

    if (problem != NULL) {
        (void)request_invalid(request, "The file is not valid: %s", problem);
    }
    if (expected.data != NULL && !string_equal(expected, version)) {
        (void)request_fail(request, 409, "ACLS_CHANGED", "The ACLs have changed since the preview: repeat it.");
    }
    if (request->failed || !require_authorizer(request) || !within_file_limit(request, wanted.count, "import")) {
        return;
    }
    const struct acl_import plan = acl_import_plan(wanted, stored_acls(request), replace, request->arena);

    if (within_file_limit(request, plan.removed.count, "import") && apply && plan.added.count > 0) {
        send_creations(request, plan.added);
    }
    if (!request->failed && apply && plan.removed.count > 0) {
        (void)send_deletions(request, plan.removed);
    }
    if (!request->failed) {
        json_begin_object(request->json);
        json_member_bool(request->json, "applied", apply);
        json_member_string(request->json, "version", version);
        member_changes(request, "added", plan.added, true);
        member_changes(request, "removed", plan.removed, false);
        json_member_number(request->json, "unchanged", (int64_t)plan.unchanged);
        json_end_object(request->json);
    }
}

static void write_verdict(struct request *request, const struct acl_verdict *verdict)
{
    static const struct {
        const char *name;
        const char *text;
    } reasons[] = {
        [ACL_REASON_NO_AUTHORIZER] = {"no_authorizer", "The cluster has no authorizer, so everything is allowed."},
        [ACL_REASON_MEMBER] = {"member", "The principal is a cluster member, which no ACL restricts."},
        [ACL_REASON_SUPER_USER] = {"super_user", "The principal is a super user, which no ACL restricts."},
        [ACL_REASON_RULE] = {"rule", "An ACL allows it, and none denies it."},
        [ACL_REASON_NO_ACL] = {"no_acl", "No ACL covers the resource, and allow.everyone.if.no.acl.found is set."},
        [ACL_REASON_DEFAULT] = {"default", "No ACL allows it."},
    };
    struct json_writer *json = request->json;

    json_begin_object(json);
    json_member_bool(json, "allowed", verdict->allowed);
    json_member_text(json, "reason", reasons[verdict->reason].name);
    json_member_text(json, "text",
                     verdict->rule != NULL && !verdict->allowed ? "An ACL denies it." : reasons[verdict->reason].text);
    json_name(json, "rules");
    json_begin_array(json);
    if (verdict->rule != NULL) {
        const struct acl_row row = row_of(verdict->rule);

        row_write(&acl_rows, &row, &request->viewer, json);
    }
    json_end_array(json);
    json_end_object(json);
}

static struct string query_groups(struct request *request)
{
    struct string groups = STRING("");

    for (unsigned i = 0; !request->failed; i++) {
        const struct string name = http_request_argument_bytes(request->http, "member_of", i);

        if (name.data == NULL) {
            break;
        }
        groups = arena_format(request->arena, "%s%s%.*s\n", groups.data,
                              acl_names_group(name) ? "" : GROUP_PRINCIPAL_PREFIX, STRING_ARGS(name));
        if (i == ACL_GROUPS_MAX || groups.size > ACL_GROUPS_BYTES_MAX) {
            (void)request_invalid(request, "member_of names more groups than a token may have.");
        }
    }
    return groups;
}

void test_acl(struct request *request)
{
    const struct string host = query_text(request, "host", TEXT_MAX, OPTIONAL);
    const struct string groups = query_groups(request);
    struct acl question = read_question(request);

    question.pattern_type = string_ends_with(question.name, ACL_WILDCARD) ? ACL_PREFIXED : ACL_LITERAL;
    if (!request->failed && acl_question_problem(&question) != NULL) {
        (void)request_invalid(request, "This cannot be tested: %s.", acl_question_problem(&question));
    }
    question.host = host.size > 0 ? acl_parse_host(host, request->arena) : ACL_WILDCARD;
    if (question.host.data == NULL) {
        (void)request_invalid(request, "host must be a numeric address.");
    }
    if (!acl_names_user(question.principal) && !acl_names_group(question.principal)) {
        (void)request_invalid(request, "principal must have the form User:NAME or Group:NAME.");
    }
    if ((groups.size > 0 || acl_names_group(question.principal)) && image_groups_claim(request->loop.image).size == 0) {
        (void)request_invalid(request, "Nobody is in a group until the cluster's " GROUPS_CLAIM_KEY " is set.");
    }
    if (request->failed) {
        return;
    }
    const struct acl_array acls = stored_acls(request);
    struct acl_settings settings =
        cluster_acls_in_force(&request->service->acls, request->loop.image, question.principal);

    settings.enabled = request->acls.enabled;
    const struct acl_verdict verdict =
        acl_decide(&question, groups, &settings, request->service->members, acls.items, acls.count);

    write_verdict(request, &verdict);
}
