/* See members.h. */
#include "common/config/members.h"

#include "common/config/node_config.h"
#include "common/config/tls_config.h"
#include "common/env/security.h"

/* Only a node's schema has keys for replication. */
static bool is_controller(const struct config *config)
{
    return config_find(config, STRING("inter.broker.listener.name")) == NULL;
}

/* Without an explicit choice each peer picks a listener by its own configuration and release, so any may be used. */
static bool may_carry_replication(const struct config *config, struct string name)
{
    const struct string chosen = node_config_inter_broker(config);

    return chosen.data == NULL || string_equal(name, chosen);
}

bool members_log_in_on(const struct config *config, const struct config_listener *listeners, size_t count, size_t index)
{
    struct string chosen = is_controller(config) ? listeners[index].name : node_config_inter_broker(config);

    for (size_t i = 0; i < count && chosen.data == NULL; i++) {
        chosen = string_is(listeners[i].name, "PLAINTEXT") ? listeners[i].name : chosen;
    }
    return string_equal(listeners[index].name, chosen.data != NULL ? chosen : listeners[0].name);
}

struct acl_settings members_acl_settings(const struct config *config)
{
    return (struct acl_settings){.super_users = string_of(config_string(config, "super.users")),
                                 .enabled = string_of(config_string(config, "authorizer.class.name")).size > 0,
                                 .allow_if_no_acl = config_boolean(config, "allow.everyone.if.no.acl.found")};
}

enum status members_check(const struct config *config, struct config_problem *problem)
{
    /* Without an authorizer, such entries of super.users have no effect. */
    const char *const keys[] = {"cluster.members", members_acl_settings(config).enabled ? "super.users" : NULL, NULL};

    for (const char *const *key = keys; *key != NULL; key++) {
        const struct string entry = principal_list_mistake(string_of(config_string(config, *key)));

        if (entry.data != NULL) {
            return config_invalid(problem, "%s: \"%.*s\" is not one principal; write User:NAME;User:NAME", *key,
                                  STRING_ARGS(entry));
        }
    }
    return STATUS_OK;
}

/* With mapping rules any listed name can be a certificate's. */
static bool lists_certificates(const struct config *config, const struct config_listener *listener,
                               const struct membership *membership)
{
    return membership_lists_certificates(membership) ||
           (tls_config_maps_principals(config, listener) && membership->listed.size + membership->super_users.size > 0);
}

struct membership members_of_listener(const struct config *config, const struct config_listener *listener,
                                      struct string user)
{
    const bool controller =
        is_controller(config) || string_equal(listener->name, server_config_controller_listener(config));
    const enum tls_client_auth auth = tls_config_client_auth(config, listener);
    const bool asks_for_certificate = listener->protocol == SECURITY_SSL && auth != TLS_CLIENT_AUTH_NONE;
    const struct acl_settings acls = members_acl_settings(config);
    struct membership membership = {
        .user = user,
        .listed = string_of(config_string(config, "cluster.members")),
        .super_users = acls.enabled ? STRING_NULL : acls.super_users,
        .serves_members = controller || may_carry_replication(config, listener->name),
        .refuses_anonymous = controller && asks_for_certificate,
    };

    if (security_needs_sasl(listener->protocol)) {
        return membership;
    }
    if ((membership.serves_members && !asks_for_certificate) ||
        (auth != TLS_CLIENT_AUTH_REQUIRED && membership_names(&membership, STRING("ANONYMOUS")))) {
        membership.presumes = PRESUME_EVERYBODY;
    } else if (membership.serves_members && !acls.enabled && !lists_certificates(config, listener, &membership)) {
        /* Each server may have a certificate of its own, and nothing says which subjects those have. With an
         * authorizer nothing is presumed, because every client with a certificate could then get around the ACLs. */
        membership.presumes = PRESUME_AUTHENTICATED;
    }
    return membership;
}

const char *members_weakness(const struct membership *membership, enum security_protocol protocol)
{
    if (membership->presumes == PRESUME_NOBODY) {
        return NULL;
    }
    if (membership->presumes == PRESUME_AUTHENTICATED) {
        return "any trusted certificate can act as a cluster member: list the members' subjects in super.users";
    }
    if (membership_names(membership, STRING("ANONYMOUS"))) {
        return principal_list_has(membership->listed, PRINCIPAL_ANONYMOUS)
                   ? "anybody who can connect can act as a cluster member: cluster.members lists User:ANONYMOUS"
                   : "anybody who can connect can act as a cluster member: super.users lists User:ANONYMOUS";
    }
    if (protocol == SECURITY_SSL) {
        return "anybody who can connect can act as a cluster member: set ssl.client.auth to requested or required "
               "and list the members' subjects in cluster.members";
    }
    return "anybody who can connect can act as a cluster member: let members use a listener with SASL or client "
           "certificates, and name it in inter.broker.listener.name on nodes";
}

bool members_host_is_loopback(struct string host)
{
    bool numeric = host.size > 4 && memcmp(host.data, "127.", 4) == 0;

    for (size_t i = 0; numeric && i < host.size; i++) {
        numeric = host.data[i] == '.' || (host.data[i] >= '0' && host.data[i] <= '9');
    }
    return numeric || string_is(host, "localhost") || string_is(host, "::1");
}

bool members_listener_is_local(const struct config_listener *listener)
{
    return listener->protocol == SECURITY_PLAINTEXT && members_host_is_loopback(listener->address.host);
}

/* NULL if there is nothing to report. A plaintext listener on loopback is the default, and needs nobody to act. */
static const char *notice_of(const struct config *config, const struct config_listener *listener, struct arena *arena)
{
    const struct membership membership = members_of_listener(config, listener, STRING_NULL);
    const char *weakness = members_weakness(&membership, listener->protocol);

    if (weakness == NULL || members_listener_is_local(listener)) {
        return NULL;
    }
    return arena_format(arena, "listener %.*s: %s", STRING_ARGS(listener->name), weakness).data;
}

const char **members_notices(const struct config *config, struct arena *arena)
{
    size_t count;
    size_t controller_count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);
    const struct config_listener controllers = {.name = server_config_controller_listener(config),
                                                .address = *server_config_controllers(config, arena, &controller_count),
                                                .protocol = server_config_controller_protocol(config)};
    const char **notices = arena_need(arena, count + 2, sizeof(*notices));
    size_t found = 0;

    for (size_t i = 0; i < count + (is_controller(config) ? 0 : 1); i++) {
        const char *notice = notice_of(config, i < count ? &listeners[i] : &controllers, arena);

        if (notice != NULL && (found == 0 || strcmp(notice, notices[found - 1]) != 0)) {
            notices[found++] = notice;
        }
    }
    notices[found] = NULL;
    return notices;
}
