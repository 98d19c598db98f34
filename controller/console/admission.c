/* See admission.h. */
#include "controller/console/admission.h"

#include "common/acl/ip_address.h"
#include "common/base/url.h"
#include "common/config/cluster/http_login.h"
#include "common/config/http_access.h"
#include "common/config/server_config.h"

#include <strings.h>

void admission_init(struct admission *admission, const struct config *config, struct arena *arena)
{
    static const char *const levels[] = {"auto", "metrics", "read", "write"};
    const struct string host = string_of(config_string(config, "http.host"));
    size_t listed;
    size_t count;
    const struct string *allowed = config_list(config, "console.allowed.hosts", &listed);
    const struct config_voter *voters = server_config_voters(config, arena, &count);
    size_t advertised_count;
    const struct config_listener *advertised = server_config_advertised(config, arena, &advertised_count);

    *admission = (struct admission){
        .hosts = arena_need(arena, listed + count + advertised_count + 2, sizeof(struct string)),
        .loopback = !http_access_is_exposed(config),
        .authenticates = http_access_apis_need_login(config, arena)};
    admission->hosts[admission->host_count++] = STRING("localhost");
    admission->hosts[admission->host_count++] = host;
    for (size_t i = 0; i < listed; i++) {
        admission->hosts[admission->host_count++] = allowed[i];
    }
    for (size_t i = 0; i < count; i++) {
        if (voters[i].id == config_int32(config, "node.id")) {
            admission->hosts[admission->host_count++] = voters[i].address.host;
        }
    }
    for (size_t i = 0; count == 0 && i < advertised_count; i++) {
        if (advertised[i].address.host.size > 0) {
            admission->hosts[admission->host_count++] = advertised[i].address.host;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(levels); i++) {
        if (strcmp(config_string(config, "console.anonymous.access"), levels[i]) == 0) {
            admission->configured = (enum access_level)i;
        }
    }
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    for (size_t i = 0; i < count; i++) {
        admission->sasl = admission->sasl || security_needs_sasl(listeners[i].protocol);
    }
}

/* A numeric address is safe: no DNS record can make another site's page have it as its origin. */
static bool is_own_host(const struct admission *admission, const char *header)
{
    const bool bracketed = header[0] == '[';
    const char *name = bracketed ? header + 1 : header;
    const struct string host = {name, strcspn(name, bracketed ? "]" : ":")};
    struct ip_address address;

    for (size_t i = 0; i < admission->host_count && host.size > 0; i++) {
        if (admission->hosts[i].size == host.size && strncasecmp(admission->hosts[i].data, name, host.size) == 0) {
            return true;
        }
    }
    return ip_address_parse(host, &address);
}

/* The scheme is left out, because a proxy may have ended TLS. */
static bool is_same_origin(const struct http_request *http, const char *host)
{
    const char *origin = http_request_header(http, "Origin");
    const char *site = http_request_header(http, "Sec-Fetch-Site");
    const char *authority = url_parse(origin).authority.data;

    return (site == NULL || strcmp(site, "same-origin") == 0 || strcmp(site, "none") == 0) &&
           (origin == NULL || (authority != NULL && host != NULL && strcasecmp(authority, host) == 0));
}

bool admission_admits(const struct admission *admission, struct request *request)
{
    const char *host = http_request_header(request->http, "Host");

    if (host != NULL && !is_own_host(admission, host)) {
        return request_fail(request, 403, "FOREIGN_ORIGIN",
                            "This controller is not known by that host name: add it to console.allowed.hosts.");
    }
    /* Another site may link to the console's page, which holds no data and cannot be framed. */
    if (strcmp(request->http->path, "/") != 0 && !is_same_origin(request->http, host)) {
        return request_fail(request, 403, "FOREIGN_ORIGIN",
                            "Pages of other sites may not use this API. A proxy must pass on the browser's Host "
                            "header: for nginx, proxy_set_header Host $http_host.");
    }
    return true;
}

static bool uses_sasl(const struct admission *admission, const struct image *image)
{
    return admission->sasl || http_login_nodes_use_sasl(image);
}

bool admission_requires_login(const struct admission *admission, const struct image *image)
{
    /* Nodes do not report whether they ask for certificates, so only the operator can say that they do not. */
    return admission->authenticates || uses_sasl(admission, image) ||
           (admission->configured == ACCESS_NONE && http_login_nodes_may_authenticate(image));
}

enum access_level admission_anonymous_access(const struct admission *admission, const struct http_request *request,
                                             const char **note)
{
    /* A proxy in front of a loopback listener makes it reachable from elsewhere. */
    const bool local = admission->loopback && http_request_header(request, "Forwarded") == NULL &&
                       http_request_header(request, "X-Forwarded-For") == NULL &&
                       http_request_header(request, "X-Real-IP") == NULL;
    const enum access_level automatic = local ? ACCESS_WRITE : ACCESS_METRICS;
    const enum access_level level = admission->configured != ACCESS_NONE ? admission->configured : automatic;
    static const char *const notes[] = {
        [ACCESS_METRICS] = "The cluster has no authentication, so this listener shows only its health and the names of "
                           "topics and nodes. To show more, set console.anonymous.access to read or write.",
        [ACCESS_READ] = "This listener makes no changes. To allow them, set console.anonymous.access to write.",
        [ACCESS_WRITE] = NULL};

    *note = notes[level];
    return level;
}

enum access_level admission_user_access(const struct admission *admission, const struct request *request,
                                        const char **note)
{
    if (request->has_authorizer || uses_sasl(admission, request->loop.image)) {
        return ACCESS_WRITE;
    }
    const enum access_level level = admission_anonymous_access(admission, request->http, note);

    if (level < ACCESS_WRITE) {
        *note = "The cluster has neither a SASL listener nor an authorizer, so console.anonymous.access limits users "
                "too. To offer more, set it to read or write, with http.authentication=basic to keep the login.";
    }
    return level;
}

void admission_add_headers(struct http_response *answer)
{
    static const char *const headers[][2] = {
        {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
                                    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        {"Referrer-Policy", "same-origin"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(headers); i++) {
        http_response_add_header(answer, headers[i][0], headers[i][1]);
    }
}
