/* The operations of the API, as in openapi.json, and what each demands of its caller. */
#ifndef CONSOLE_ROUTES_H
#define CONSOLE_ROUTES_H

#include "controller/console/admission.h"

enum route_action { HANDLE, SHOW_SESSION, LOG_IN, LOG_OUT };

struct route {
    const char *method;
    const char *path; /* below /api/v1; '*' stands for a name */
    void (*handle)(struct request *request);
    enum access_level access;
    enum acl_operation needs; /* on the cluster; 0: the handler checks, or the server that it calls */
    const char *members;      /* that the body may have; NULL: there is no body */
    enum route_action action;
};

/* Also sets the request's `name`. NULL if the request has failed. */
const struct route *route_find(struct request *request);

#endif
