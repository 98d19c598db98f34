/* Reports to the audit log that a request's caller has read or written records. Every handler that reveals or appends
 * a record's key, value or headers must call one of these. */
#ifndef CONSOLE_RECORD_AUDIT_H
#define CONSOLE_RECORD_AUDIT_H

#include "common/audit/audit_log.h"
#include "controller/console/api/request.h"

/* Fills in the actor. */
void request_audit(const struct request *request, struct audit_access access);
/* For a read of the topic in the request's path. Does nothing if the request has failed. */
void request_audit_read(const struct request *request, const char *action);
/* For a Produce request with one batch that has ended with Kafka's `error`. `response` is NULL if there was none. Does
 * nothing if the batch was certainly refused. Fills in the actor, `writes` and the offset. */
struct produce_response;
void request_audit_produce(const struct request *request, struct audit_access access, int16_t error,
                           const struct produce_response *response);

#endif
