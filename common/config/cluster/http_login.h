/* What the nodes' listeners add to the rule of http_access.h on a controller, whose pages name the whole cluster's
 * topics even if its own listener is open. Pure. An image may be NULL. */
#ifndef CONFIG_HTTP_LOGIN_H
#define CONFIG_HTTP_LOGIN_H

#include "common/config/config.h"
#include "common/metadata/image.h"

/* Whether a registered node has a listener with SASL. */
bool http_login_nodes_use_sasl(const struct image *image);
/* The same for SASL or TLS: nodes do not report whether a listener with TLS asks for certificates. */
bool http_login_nodes_may_authenticate(const struct image *image);
/* Whether the metrics of the server with this config need a login. */
bool http_login_guards_metrics(const struct config *config, const struct image *image);

#endif
