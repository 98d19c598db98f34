/* Where a request finds registered schemas: at the registry that the controller's settings name, or else in the topic
 * _schemas. Either way its caller needs Read on that topic, because the registry is asked with the controller's
 * credentials, and the copy of the topic is shared by all users. Other callers get what the cluster's own registry
 * shows them, unless the settings name another, whose ids may mean other schemas. */
#ifndef CONSOLE_SCHEMAS_H
#define CONSOLE_SCHEMAS_H

#include "common/client/registry_calls.h"
#include "controller/console/api/request.h"

/* The controller's copy of _schemas, for any thread. It is empty until a request needs it. */
struct schemas_copy *schemas_copy_create(void);
void schemas_copy_destroy(struct schemas_copy *cache);

/* A client of the cluster's own registry that acts as the caller. It lives as long as the request. */
struct registry_client request_registry(struct request *request);

/* One request's view. It has every schema that was registered before the request's first lookup. */
struct request_schemas {
    struct schema_source source;
    /* Private. */
    struct request *request;
    struct schema_source *registry;
    struct registry_client own; /* zero until it is needed */
    bool own_is_off;
    struct arena found;
    int64_t start; /* of _schemas */
    int64_t end;   /* likewise; UNKNOWN until it has been asked */
};

void request_schemas_init(struct request_schemas *schemas, struct request *request);
void request_schemas_deinit(struct request_schemas *schemas);

#endif
