/* The table of routes, and the frame of a decision. */
#include "common/schema/registry/pass.h"

#include "common/base/assert.h"
#include "common/base/version.h"

#define TARGET_BYTES_MAX (16U << 10)
/* For the parsed body. */
#define BODY_ARENA_MAX (4 * (size_t)REGISTRY_BODY_MAX)
/* The route checks each schema that it returns. */
#define PER_SCHEMA ACL_OPERATION_ANY

struct registry_route {
    const char *method;
    const char *pattern;          /* see pass_match */
    enum acl_operation operation; /* on the path's subject, or on the whole registry */
    const char *api;              /* for the audit log */
    void (*decide)(struct pass *pass);
    const char *constant; /* the response, if there is no `decide` */
};

static const struct registry_route REGISTRY_ROUTES[] = {
    {"GET", "schemas/ids/#", PER_SCHEMA, "GetSchema", route_get_schema, NULL},
    {"GET", "schemas/guids/#", PER_SCHEMA, "GetSchema", route_get_schema_by_guid, NULL},
    {"GET", "schemas/ids/#/schema", PER_SCHEMA, "GetSchema", route_get_schema_text, NULL},
    {"GET", "schemas/guids/#/ids", PER_SCHEMA, "GetSchema", route_get_ids_of_guid, NULL},
    {"GET", "schemas/ids/#/subjects", PER_SCHEMA, "GetSchema", route_get_subjects_of_id, NULL},
    {"GET", "schemas/ids/#/versions", PER_SCHEMA, "GetSchema", route_get_versions_of_id, NULL},
    {"GET", "schemas", PER_SCHEMA, "ListSchemas", route_list_schemas, NULL},
    {"GET", "subjects", PER_SCHEMA, "ListSchemas", route_list_subjects, NULL},
    {"GET", "millrace/overview", PER_SCHEMA, "ListSchemas", route_get_overview, NULL},
    {"GET", "millrace/review", PER_SCHEMA, "ListSchemas", route_get_review, NULL},
    {"POST", "subjects/$", ACL_DESCRIBE, "LookUpSchema", route_look_up, NULL},
    {"DELETE", "subjects/$", ACL_DELETE, "DeleteSubject", route_delete_subject, NULL},
    {"GET", "subjects/$/metadata", ACL_DESCRIBE, "GetSchema", route_get_by_metadata, NULL},
    {"GET", "subjects/$/versions", ACL_DESCRIBE, "ListSchemas", route_list_versions, NULL},
    {"POST", "subjects/$/versions", PER_SCHEMA, "RegisterSchema", route_register, NULL},
    {"GET", "subjects/$/versions/#", PER_SCHEMA, "GetSchema", route_get_version, NULL},
    {"DELETE", "subjects/$/versions/#", ACL_DELETE, "DeleteSchemaVersion", route_delete_version, NULL},
    {"GET", "subjects/$/versions/#/schema", PER_SCHEMA, "GetSchema", route_get_version_text, NULL},
    {"GET", "subjects/$/versions/#/referencedby", ACL_DESCRIBE, "ListSchemas", route_get_referrers, NULL},
    {"POST", "compatibility/subjects/$/versions", ACL_DESCRIBE, "CheckSchema", route_check, NULL},
    {"POST", "compatibility/subjects/$/versions/#", ACL_DESCRIBE, "CheckSchema", route_check, NULL},
    {"GET", "config", ACL_DESCRIBE, "GetSchemaConfig", route_get_config, NULL},
    {"PUT", "config", ACL_ALTER, "SetSchemaConfig", route_put_config, NULL},
    {"DELETE", "config", ACL_ALTER, "DeleteSchemaConfig", route_delete_config, NULL},
    {"GET", "config/$", ACL_DESCRIBE, "GetSchemaConfig", route_get_config, NULL},
    {"PUT", "config/$", ACL_ALTER_CONFIGS, "SetSchemaConfig", route_put_config, NULL},
    {"DELETE", "config/$", ACL_ALTER_CONFIGS, "DeleteSchemaConfig", route_delete_config, NULL},
    {"GET", "mode", ACL_DESCRIBE, "GetSchemaMode", route_get_mode, NULL},
    {"PUT", "mode", ACL_ALTER, "SetSchemaMode", route_put_mode, NULL},
    {"DELETE", "mode", ACL_ALTER, "DeleteSchemaMode", route_delete_mode, NULL},
    {"GET", "mode/$", ACL_DESCRIBE, "GetSchemaMode", route_get_mode, NULL},
    {"PUT", "mode/$", ACL_ALTER_CONFIGS, "SetSchemaMode", route_put_mode, NULL},
    {"DELETE", "mode/$", ACL_ALTER_CONFIGS, "DeleteSchemaMode", route_delete_mode, NULL},
    {"GET", "", ACL_DESCRIBE, NULL, NULL, "{}"},
    {"POST", "", ACL_DESCRIBE, NULL, NULL, "{}"},
    {"GET", "schemas/types", ACL_DESCRIBE, NULL, NULL, "[\"JSON\",\"PROTOBUF\",\"AVRO\"]"},
    {"GET", "contexts", ACL_DESCRIBE, NULL, NULL, "[\".\"]"},
    {"GET", "v1/metadata/id", ACL_DESCRIBE, NULL, route_get_cluster, NULL},
    {"GET", "v1/metadata/version", ACL_DESCRIBE, NULL, NULL,
     "{\"version\":\"" MILLRACE_VERSION "\",\"commitId\":\"\"}"},
};

void registry_exchange_init(struct registry_exchange *exchange, const struct registry_request *request)
{
    const struct batch_options options = batch_options_default();

    *exchange = (struct registry_exchange){.request = *request};
    batch_builder_init(&exchange->builder, &options);
    /* The limits on a request and on the table bound both. */
    arena_init(&exchange->scratch, SIZE_MAX / 2);
    arena_init(&exchange->results, SIZE_MAX / 2);
    map_init(&exchange->analyses);
}

void registry_exchange_deinit(struct registry_exchange *exchange)
{
    buffer_deinit(&exchange->response.body);
    buffer_deinit(&exchange->tasks);
    batch_builder_deinit(&exchange->builder);
    arena_deinit(&exchange->scratch);
    arena_deinit(&exchange->results);
    map_deinit(&exchange->analyses);
}

static struct string routes_path_of(struct string target)
{
    const char *query = memchr(target.data, '?', target.size);

    return (struct string){target.data, query != NULL ? (size_t)(query - target.data) : target.size};
}

bool registry_request_is_by_id(const struct registry_request *request)
{
    const struct string path = routes_path_of(request->target);
    const char *slash = memrchr(path.data, '/', path.size);
    const struct string parent = {path.data, slash != NULL ? (size_t)(slash - path.data) : 0};

    return string_is(parent, "/schemas/ids") || string_is(parent, "/schemas/guids");
}

static void routes_refuse(struct pass *pass, struct string path)
{
    static const char *const LEFT_OUT[][2] = {
        {"/contexts", "Contexts"},         {"/exporters", "Exporters"}, {"/dek-registry", "Encryption keys"},
        {"/associations", "Associations"}, {"/catalog", "Tags"},
    };
    struct string stem;

    for (size_t i = 0; i < ARRAY_COUNT(LEFT_OUT); i++) {
        if (string_starts_with(path, string_of(LEFT_OUT[i][0]))) {
            pass_fail(pass, REGISTRY_NO_ROUTE, "%s are not supported by this registry.", LEFT_OUT[i][1]);
        }
    }
    pass_fail(pass, REGISTRY_NO_ROUTE, "%s",
              schema_name_split(path, '/', STRING("tags"), &stem) ? "Tags are not supported by this registry."
                                                                  : "HTTP 404 Not Found");
}

/* NULL if the pass has failed. */
static const struct registry_route *routes_find(struct pass *pass)
{
    const struct registry_request *request = &pass->exchange->request;
    const struct string method = string_is(request->method, "HEAD") ? STRING("GET") : request->method;
    struct string path = routes_path_of(request->target);
    const size_t skipped = path.size + (path.size < request->target.size);
    bool known = false;

    if (request->target.size > TARGET_BYTES_MAX || request->body.size > REGISTRY_BODY_MAX) {
        pass_fail(pass, REGISTRY_BODY_TOO_LARGE, "A request may have a path of %u KiB and a body of %u MiB.",
                  TARGET_BYTES_MAX >> 10, REGISTRY_BODY_MAX >> 20);
        return NULL;
    }
    pass->query = (struct string){path.data + skipped, request->target.size - skipped};
    for (size_t i = 0; i < ARRAY_COUNT(REGISTRY_ROUTES); i++) {
        if (pass_match(pass, path, REGISTRY_ROUTES[i].pattern)) {
            if (string_is(method, REGISTRY_ROUTES[i].method)) {
                return &REGISTRY_ROUTES[i];
            }
            known = true;
        }
    }
    if (known) {
        pass_fail(pass, REGISTRY_WRONG_METHOD, "HTTP 405 Method Not Allowed");
    }
    routes_refuse(pass, path);
    return NULL;
}

static void routes_read_body(struct pass *pass, struct arena *arena)
{
    const struct string text = pass->exchange->request.body;
    struct json_value *body = NULL;
    size_t error_at = 0;
    const enum status status = text.size > 0 ? json_read(text, arena, &body, &error_at) : STATUS_END;

    if (status == STATUS_INVALID) {
        pass_fail(pass, REGISTRY_BAD_REQUEST, "The request's body is not JSON from byte %zu on.", error_at);
    } else if (status == STATUS_TOO_LARGE) {
        pass_fail(pass, REGISTRY_BAD_REQUEST, "The request's body has too many values or levels.");
    } else if (status != STATUS_OK || body->kind != JSON_OBJECT) {
        pass_fail(pass, status == STATUS_END ? REGISTRY_UNPROCESSABLE : REGISTRY_BAD_REQUEST,
                  "The request's body must be a JSON object.");
    }
    pass->body = body;
}

static void routes_run(struct pass *pass, const struct registry_route *route)
{
    struct registry_response *response = &pass->exchange->response;
    struct arena body;

    arena_init(&body, BODY_ARENA_MAX);
    if (pass->subject.data != NULL) {
        pass->subject = pass_check_subject(pass, pass->subject);
    }
    /* `direct` is ours: an import also copies the versions that an alias hides. */
    if (strstr(route->pattern, "subjects/$") != NULL && !pass_flag(pass, "direct")) {
        pass->subject = settings_resolve_alias(pass); /* first, so that the target's ACLs apply */
    }
    response->api = route->api;
    response->subject = pass->subject;
    if ((route->operation == PER_SCHEMA || pass_authorize(pass, route->operation, pass->subject)) &&
        route->method[0] == 'P') {
        routes_read_body(pass, &body);
    }
    if (route->decide == NULL) {
        buffer_append_format(&response->body, "%s", route->constant);
    } else if (!pass_is_stopped(pass)) {
        route->decide(pass);
    }
    if (pass->writes && !pass_is_stopped(pass)) {
        ASSERT(pass->state->read_only == NULL);
        records_finish(pass);
    }
    arena_deinit(&body);
}

void registry_decide(struct registry_exchange *exchange, const struct registry_state *state)
{
    const struct batch_options options = batch_options_default();
    struct pass pass = {.exchange = exchange, .state = state, .table = state->table, .arena = &exchange->scratch};

    exchange->response = (struct registry_response){.body = exchange->response.body, .status = 200};
    exchange->batch = (struct space){0};
    buffer_clear(&exchange->response.body);
    buffer_clear(&exchange->tasks);
    arena_reset(&exchange->scratch);
    batch_builder_reset(&exchange->builder, &options);
    json_writer_init(&pass.json, &exchange->response.body);
    const struct registry_route *route = routes_find(&pass);

    if (route != NULL) {
        routes_run(&pass, route);
    }
    /* Ours, for an import, which asks for much that is absent, and verifies its result afterwards. */
    if (exchange->response.reports_absence && string_is(exchange->request.method, "GET") &&
        pass_flag(&pass, "unconfirmed")) {
        exchange->response.reports_absence = false;
    }
    if (pass.error != 0) {
        ASSERT(exchange->tasks.size == 0 && exchange->batch.size == 0);
        registry_response_fail(&exchange->response, pass.error, pass.message);
    }
}
