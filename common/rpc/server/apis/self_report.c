/* See self_report.h. */
#include "common/rpc/server/apis/self_report.h"

#include "common/base/version.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/tls/tls.h"
#include "common/trace/control.h"

#include "wire/describe_cluster.h"

/* Moves the contents of `text` into the arena. Null if they do not fit. */
static struct bytes take_text(struct arena *arena, struct buffer *text)
{
    const size_t size = text->size;
    uint8_t *copy = size > 0 ? arena_alloc(arena, size) : NULL;

    buffer_clear(text);
    return copy != NULL ? bytes_of(memcpy(copy, text->data, size), size) : BYTES_NULL;
}

static void report_acl_settings(struct rpc_request *request, const struct image *image,
                                struct describe_cluster_response_self *self)
{
    const struct acl_settings acls = cluster_acls_recorded(image);

    if (acls.enabled && rpc_is_allowed(request, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        self->super_users =
            acls.super_users.size > 0 ? arena_copy_string(&request->arena, acls.super_users) : STRING("");
        self->allow_if_no_acl = acls.allow_if_no_acl;
    }
}

void rpc_report_self(struct rpc_request *request, const struct self_facts *facts)
{
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request->response;
    struct describe_cluster_response_self *self;

    if (!body->include_self) {
        return;
    }
    self = arena_need(&request->arena, 1, sizeof(*self));
    describe_cluster_response_self_init(self);
    response->self = self;
    response->self_count = 1;
    self->id = config_int32(facts->config, "node.id");
    self->version = STRING(MILLRACE_VERSION);
    self->now_ms = env_wall_ms(facts->env);
    if (facts->tls != NULL && tls_expires_ms(facts->tls) != INT64_MAX) {
        self->certificate_expiry_ms = tls_expires_ms(facts->tls);
    }
    if (rpc_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        self->http_port = facts->http_port;
        self->open_files_limit = facts->descriptor_limit > 0 ? (int64_t)facts->descriptor_limit : -1;
        if (facts->gate != NULL) {
            self->connections = facts->gate->places;
            self->connections_limit = facts->gate->places_max;
            self->connections_limit_name = string_of(facts->gate->places_limit);
        }
    }
    report_acl_settings(request, facts->image, self);
    if (body->include_log) {
        struct buffer text;

        buffer_init(&text);
        config_print(facts->config, &text);
        self->settings = take_text(&request->arena, &text);
        trace_recent_lines(&text);
        self->log = take_text(&request->arena, &text);
        buffer_deinit(&text);
    }
}
