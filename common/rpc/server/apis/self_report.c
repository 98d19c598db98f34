/* See self_report.h. */
#include "common/rpc/server/apis/self_report.h"

#include "common/base/integers.h"
#include "common/base/version.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/config/cluster/http_login.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/http_access.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/oauth_config.h"
#include "common/config/server_config.h"
#include "common/config/store_config.h"
#include "common/config/tls_config.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/security/keystore.h"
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

static int64_t certificate_expiry_ms(struct tls *tls)
{
    return tls != NULL && tls_expires_ms(tls) != INT64_MAX ? tls_expires_ms(tls) : -1;
}

static void report_listeners(const struct self_facts *facts, struct arena *arena, struct server_setup *setup)
{
    const struct config *config = facts->config;
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    setup->listeners = arena_need(arena, count, sizeof(*setup->listeners));
    for (const struct config_listener *listener = listeners; listener < listeners + count; listener++) {
        const struct membership membership = members_of_listener(config, listener, STRING_NULL);

        setup->listeners[setup->listeners_count++] = (struct setup_listener){
            .name = listener->name,
            .loopback = members_host_is_loopback(listener->address.host),
            .encrypted = security_is_encrypted(listener->protocol),
            .anonymous = membership.presumes == PRESUME_EVERYBODY ||
                         (!security_needs_sasl(listener->protocol) && !membership.refuses_anonymous &&
                          tls_config_client_auth(config, listener) != TLS_CLIENT_AUTH_REQUIRED),
            .unprefixed_tokens =
                security_needs_sasl(listener->protocol) && oauth_config_lacks_prefix(config, listener->name),
            .presumes_members = membership.presumes != PRESUME_NOBODY,
            .certificate_expiry_ms = certificate_expiry_ms(keystore_of_listener(facts->keystore, listener->name))};
    }
    setup->http = (struct setup_listener){
        .name = HTTP_LISTENER_NAME,
        .loopback = !http_access_is_exposed(config),
        .encrypted = monitoring_config_http_tls(config),
        .unprefixed_tokens = string_equal(oauth_config_of_http(config, arena), HTTP_LISTENER_NAME) &&
                             oauth_config_lacks_prefix(config, HTTP_LISTENER_NAME),
        .anonymous = !http_login_guards_metrics(config, facts->image),
        .certificate_expiry_ms = certificate_expiry_ms(keystore_of_listener(facts->keystore, HTTP_LISTENER_NAME))};
}

/* How many replicas a partition can lose, and still have all acknowledged records and accept writes. */
static int64_t losses_survived(int64_t factor, int64_t min_isr)
{
    return int64_max(int64_min(min_isr - 1, factor - min_isr), 0);
}

/* Keeps the settings of the topic that survives the fewest losses and, among those, has the fewest replicas. */
static void report_internal_topic(struct server_setup *setup, int64_t factor, int64_t min_isr)
{
    const int64_t losses = losses_survived(factor, min_isr);
    const int64_t fewest = losses_survived(setup->internal_factor, setup->internal_min_isr);

    if (setup->internal_factor < 0 || losses < fewest || (losses == fewest && factor < setup->internal_factor)) {
        setup->internal_factor = (int32_t)factor;
        setup->internal_min_isr = (int32_t)min_isr;
    }
}

/* The settings' checks allow no credentials in either address. Both lose a final slash, so that they compare. */
static void report_store(const struct config *config, struct arena *arena, struct server_setup *setup)
{
    const char *url = store_config_endpoint(config, "remote.storage.url", arena);
    const char *endpoint = store_config_endpoint(config, "remote.storage.s3.endpoint", arena);

    setup->has_store = url != NULL;
    setup->store_url = string_of(url != NULL ? url : "");
    setup->store_endpoint = string_of(endpoint != NULL ? endpoint : "");
}

static void report_setup(const struct self_facts *facts, struct arena *arena,
                         struct describe_cluster_response_self *self)
{
    const struct config *config = facts->config;
    const bool node = config_find(config, STRING(REPORTED_OFFSETS_FACTOR)) != NULL;
    const struct topic_config_sources new_topic = {
        .image = facts->image, .config = config, .broker_id = node ? self->id : -1, .topic = STRING("")};
    const struct acl_settings acls = members_acl_settings(config);
    struct server_setup *setup = arena_need(arena, 1, sizeof(*setup));

    *setup = (struct server_setup){
        .scrape_age_ms = facts->scraped_ms > 0 ? int64_max(self->now_ms - facts->scraped_ms, 0) : -1,
        .authorizer = acls.enabled,
        .allow_if_no_acl = acls.allow_if_no_acl,
        .replication_factor = default_replication_factor(facts->image, config),
        .min_insync_replicas = (int32_t)topic_config_integer(&new_topic, REPORTED_MIN_ISR),
        .fsync = topic_config_durability(&new_topic) == TOPIC_DURABILITY_FSYNC,
        .unclean_election = topic_config_integer(&new_topic, "unclean.leader.election.enable") != 0,
        .internal_factor = -1,
        .internal_min_isr = -1,
        .node_count = (int32_t)image_broker_count(facts->image),
        .topic_count = (int32_t)image_topic_count(facts->image),
        .cordoned = node && image_broker_is_cordoned(facts->image, self->id),
        .active = facts->active,
        .state_backup = facts->state_backup,
        .topic_backup = facts->topic_backup,
        .unjournaled_dirs = facts->unjournaled_dirs,
        .unjournaled_dirs_count = facts->unjournaled_dirs_count};
    setup->state_backup.interval_ms = config_int64(config, "remote.backup.interval.ms");
    setup->topic_backup.interval_ms = config_int64(config, "remote.backup.topic.interval.ms");
    if (node) {
        const int16_t offsets_factor = config_int16(config, REPORTED_OFFSETS_FACTOR);

        report_internal_topic(setup, offsets_factor, min_isr_for(topic_config_min_isr(&new_topic), offsets_factor));
        report_internal_topic(setup, config_int64(config, REPORTED_TRANSACTIONS_FACTOR),
                              config_int64(config, REPORTED_TRANSACTIONS_MIN_ISR));
        report_internal_topic(setup, config_int64(config, REPORTED_SHARE_FACTOR),
                              config_int64(config, REPORTED_SHARE_MIN_ISR));
    }
    report_listeners(facts, arena, setup);
    report_store(config, arena, setup);
    self->setup = setup;
    self->setup_count = 1;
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
    self->certificate_expiry_ms = certificate_expiry_ms(facts->tls);
    if (rpc_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        self->http_port = facts->http_port;
        self->open_files_limit = facts->descriptor_limit > 0 ? (int64_t)facts->descriptor_limit : -1;
        if (facts->gate != NULL) {
            self->connections = facts->gate->places;
            self->connections_limit = facts->gate->places_max;
            self->connections_limit_name = string_of(facts->gate->places_limit);
        }
        if (facts->image != NULL && rpc_is_allowed(request, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
            report_setup(facts, &request->arena, self);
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
