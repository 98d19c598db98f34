/* See metrics_page.h. */
#include "cli/diagnose/metrics_page.h"

#include "common/config/members.h"
#include "common/runtime/download.h"
#include "common/sasl/client.h"
#include "wire/server_setup.h"

#include <stdio.h>

#define METRICS_TIMEOUT_MS 3000
#define METRICS_BYTES_MAX ((size_t)8 << 20)

static const char *authorities_of(const struct property_options *given)
{
    const char *path = property_options_get(given, "ssl.truststore.location");

    return path != NULL ? path : property_options_get(given, "ssl.ca.location");
}

bool metrics_page_fetch(const struct server *server, uint16_t port, const struct setup_listener *http,
                        struct buffer *page, char problem[DOWNLOAD_PROBLEM_MAX])
{
    const struct sasl_identity *identity = server->session->identity;
    const bool encrypted = http != NULL && http->encrypted;
    const bool cancelled = false;
    struct address address = server->address;
    char name[ADDRESS_TEXT_MAX];
    struct arena arena;

    address.port = port;
    arena_init(&arena, SIZE_MAX / 2);
    struct download download = {
        .url = arena_format(&arena, "http%s://%s/metrics", encrypted ? "s" : "", address_print(&address, name)).data,
        .authorities = encrypted ? authorities_of(&server->session->cli->given) : NULL,
        .size_max = METRICS_BYTES_MAX,
        .timeout_ms = METRICS_TIMEOUT_MS,
        .cancelled = &cancelled};

    /* SCRAM never reveals the password, so plain HTTP across a network must not either. */
    if (http != NULL && !http->anonymous && identity != NULL && identity->mechanism != SASL_OAUTHBEARER &&
        !identity->delegated && (encrypted || members_host_is_loopback(string_of(address.host)))) {
        download.user = arena_copy_string(&arena, identity->name).data;
        download.password = arena_copy_string(&arena, identity->password).data;
    }
    bool fetched = runtime_download(&download, page, problem);

    /* Another program may have the port. */
    if (fetched && memmem(buffer_bytes(page).data, page->size, "millrace_", strlen("millrace_")) == NULL) {
        (void)snprintf(problem, DOWNLOAD_PROBLEM_MAX, "the page is not a Millrace server's");
        fetched = false;
    }
    arena_deinit(&arena);
    return fetched;
}
