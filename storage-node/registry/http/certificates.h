/* Logins by client certificate, with the truststore and the mapping rules of the HTTP listener. Thread-safe. */
#ifndef REGISTRY_HTTP_CERTIFICATES_H
#define REGISTRY_HTTP_CERTIFICATES_H

#include "common/http/http.h"
#include "common/http/monitor.h"

struct certificate_logins;

/* Borrows the server's parts. NULL unless tls_config_registry_logins. */
struct certificate_logins *certificate_logins_create(const struct monitor_server *server);
void certificate_logins_destroy(struct certificate_logins *logins); /* NULL is allowed */
/* The caller's name, in `arena`. Null if it has sent no certificate, or with a static text in `*why` if that is
 * refused. A login is audited if the name is new from this address. `logins` may be NULL. */
struct string certificate_logins_check(struct certificate_logins *logins, const struct http_request *request,
                                       struct arena *arena, const char **why);

#endif
