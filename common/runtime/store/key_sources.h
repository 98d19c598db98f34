/* Where the access keys for S3 come from. The first of these that is configured is the only source:
 *
 *     1. remote.storage.s3.credentials.file, with AWS_PROFILE
 *     2. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, with AWS_SESSION_TOKEN
 *     3. AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, with AWS_ROLE_SESSION_NAME: exchanged at STS
 *     4. the instance metadata service, only with remote.storage.s3.instance.metadata.enable
 *     5. AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or _FULL_URI, with AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE or _TOKEN:
 *        the agent of ECS or of EKS Pod Identity
 *
 * There is no fallback from a source that fails: a server would then act as another identity. */
#ifndef RUNTIME_STORE_KEY_SOURCES_H
#define RUNTIME_STORE_KEY_SOURCES_H

#include "common/runtime/store/http.h"
#include "common/runtime/store/open.h"

/* Immutable once it is chosen. */
struct s3_key_source {
    /* Blocks. DENIED, CLOSED or a transient status, with the call's problem set. */
    enum status (*fetch)(const struct s3_key_source *source, struct store_call *call, struct s3_keys *keys);
    bool remote; /* fetching sends requests */

    struct store_http *http;
    char *const *environment;
    const char *path; /* of the credentials or of the token */
    const char *endpoint;
    const char *title; /* of the endpoint, for messages; the path of an agent's URL is a secret */
};

/* The source borrows from all arguments. Reads the files that it needs once. STATUS_INVALID with `problem` set. */
MUST_USE enum status s3_key_source_choose(const struct runtime_store_options *options, const char *region,
                                          struct store_http *http, struct arena *arena, struct s3_key_source *source,
                                          struct config_problem *problem);

/* The value of a variable; NULL if it is unset or empty. */
const char *environment_value(char *const *environment, const char *name);

#endif
