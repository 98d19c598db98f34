/* See callers.h. */
#include "storage-node/registry/http/callers.h"

#include "common/base/memory.h"
#include "common/config/http_access.h"
#include "common/http/basic_auth.h"
#include "common/http/bearer_logins.h"
#include "common/security/credentials.h"
#include "storage-node/registry/http/certificates.h"

#include <pthread.h>
#include <time.h>

/* Many applications share the address of a host or a proxy, and a few of them may have a wrong password. */
#define FAILURES_TOLERATED 4
#define CREDENTIAL_BYTES_MAX 4096
#define LOG_IN "Unauthorized: log in as a user of the cluster, for example with basic.auth.user.info."

struct registry_callers {
    pthread_mutex_t lock; /* of `auth` */
    struct basic_auth *auth;
    struct bearer_logins *bearer; /* NULL: tokens are not accepted */
    struct certificate_logins *certificates; /* NULL: likewise */
    bool need_login;
};

struct registry_callers *registry_callers_create(const struct monitor_server *server, struct env *env)
{
    struct registry_callers *callers = memory_alloc_zero(1, sizeof(*callers));
    const struct bearer_rules *bearer = credentials_http_bearer(server->credentials);
    struct arena arena;

    pthread_mutex_init(&callers->lock, NULL);
    callers->auth = monitor_auth_create(server);
    callers->auth->failures_tolerated = FAILURES_TOLERATED;
    callers->bearer = bearer != NULL ? bearer_logins_create(bearer, env, server->audit) : NULL;
    callers->certificates = certificate_logins_create(server);
    arena_init(&arena, SIZE_MAX / 2);
    callers->need_login = http_access_apis_need_login(server->config, &arena);
    arena_deinit(&arena);
    return callers;
}

void registry_callers_destroy(struct registry_callers *callers)
{
    pthread_mutex_destroy(&callers->lock);
    bearer_logins_destroy(callers->bearer);
    certificate_logins_destroy(callers->certificates);
    memory_free(callers->auth);
    memory_free(callers);
}

bool registry_callers_need_login(const struct registry_callers *callers)
{
    return callers->need_login;
}

bool registry_callers_take_certificates(const struct registry_callers *callers)
{
    return callers->certificates != NULL;
}

static bool caller_refuse(struct http_call *call, enum registry_error error, const char *message)
{
    registry_response_fail(&call->call.exchange.response, (int)error, string_of(message));
    return false;
}

static bool caller_check_password(struct registry_callers *callers, struct http_call *call)
{
    const struct http_request *request = call->request;
    enum basic_auth_result result = BASIC_AUTH_FAILED;
    struct timespec now;

    if (request->user == NULL) {
        return caller_refuse(call, REGISTRY_UNAUTHORIZED,
                             callers->certificates != NULL
                                 ? LOG_IN
                                 : LOG_IN " Client certificates need listener.name.http.ssl.client.auth on the node.");
    }
    if (strlen(request->user) + strlen(request->password) <= CREDENTIAL_BYTES_MAX) {
        pthread_mutex_lock(&callers->lock);
        clock_gettime(CLOCK_MONOTONIC, &now);
        result = basic_auth_authenticate(
            callers->auth,
            &(struct basic_auth_request){request->user, request->password, request->address, call->image,
                                         ((uint64_t)now.tv_sec * NS_PER_SECOND) + (uint64_t)now.tv_nsec},
            false);
        pthread_mutex_unlock(&callers->lock);
    }
    if (result == BASIC_AUTH_TOO_SOON) {
        return caller_refuse(call, REGISTRY_TOO_MANY_REQUESTS, "A login has just failed; try again in a second.");
    }
    return result == BASIC_AUTH_ALLOWED ||
           caller_refuse(call, REGISTRY_UNAUTHORIZED, "Unauthorized: the user name or the password is wrong.");
}

bool registry_callers_identify(struct registry_callers *callers, struct http_call *call)
{
    const struct string token = bearer_logins_token(callers->bearer, call->request);
    const char *refusal = NULL;
    const struct string certified =
        token.data == NULL && call->request->user == NULL
            ? certificate_logins_check(callers->certificates, call->request, &call->arena, &refusal)
            : STRING_NULL;
    const bool by_password = callers->need_login && token.data == NULL && certified.data == NULL;
    struct jwt_verdict user = {.subject = by_password ? string_of(call->request->user) : STRING("ANONYMOUS")};
    struct audit_actor *actor = &call->call.actor;

    if (refusal != NULL) {
        return caller_refuse(call, REGISTRY_UNAUTHORIZED,
                             arena_format(&call->arena, "Unauthorized: the certificate is refused: %s.", refusal).data);
    }
    if (certified.data != NULL) {
        user.subject = certified;
    }
    if (by_password && !caller_check_password(callers, call)) {
        return false;
    }
    if (token.data != NULL) {
        user = bearer_logins_check(callers->bearer, call->request, token, call->image, false, &call->arena);
    }
    if (user.unknown_key) {
        return caller_refuse(call, REGISTRY_UNAVAILABLE, "This node " BEARER_KEY_MISSING);
    }
    if (user.why != NULL) {
        return caller_refuse(call, REGISTRY_UNAUTHORIZED,
                             arena_format(&call->arena, "Unauthorized: %s.", user.why).data);
    }
    actor->principal = arena_format(&call->arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(user.subject));
    actor->address = string_of(call->request->address);
    /* A certificate is a member's only if it is listed, not because it maps to the name of the members' user. */
    const bool may_be_member =
        by_password || (certified.data != NULL && principal_list_has(callers->auth->members, actor->principal));
    const struct acl_settings settings =
        basic_auth_acls_for(callers->auth, call->image, actor->principal, may_be_member);

    if (settings.enabled) {
        call->acls = acl_view_of(image_acls(call->image), actor->principal, actor->address, settings.allow_if_no_acl);
        acl_view_set_groups(&call->acls, user.groups);
        call->call.exchange.request.acls = &call->acls;
    }
    return true;
}
