/* One API request on a worker: its caller, its input, its calls to servers, and its response.
 *
 * The first failure sticks and becomes the response. A function that reads input fails the request and returns a
 * harmless value if the input is invalid, so a handler reads everything and then checks `failed` once. */
#ifndef CONSOLE_REQUEST_H
#define CONSOLE_REQUEST_H

#include "common/http/http.h"
#include "common/rpc/server/auth/authorizer.h"
#include "controller/console/sample/sampler.h"

/* Of a call to a server, and of repeating one while a leader or coordinator moves. */
#define CALL_TIMEOUT_MS 2000
#define CHANGE_TIMEOUT_MS 10000
#define THROTTLES_MAX 256
#define REQUEST_WORKERS 8

/* What keeps a worker for long. A request has at most one at a time. */
enum hold_kind { HOLD_NONE, HOLD_SCAN, HOLD_QUOTA_WAIT, HOLD_PROMOTION, HOLD_REDRIVE };

struct hold {
    enum hold_kind kind;
    uint64_t principal; /* its hash */
};

/* What all requests share. */
struct api_service {
    const struct config *config;
    struct link_settings links;
    struct sampler *sampler;
    struct schemas_copy *schemas;
    struct audit_log *audit; /* may be NULL */
    struct acl_settings acls; /* this controller's */
    struct string members; /* principals, in the format of super.users */
    const char *cluster_id;
    int32_t id;
    pthread_mutex_t throttle_lock; /* of the rest */
    struct hold holds[REQUEST_WORKERS];
    struct letters_claim *claims; /* see groups.h */
    struct throttle {
        uint64_t key;
        int64_t until_ms;
    } throttles[THROTTLES_MAX];
};

struct request {
    struct api_service *service;
    const struct http_request *http;
    struct http_response *answer;
    struct link *link;
    struct dataset *scratch; /* for the request's own tables */
    struct arena *arena;      /* that of `scratch` */
    struct loop_view loop;    /* its image is held until the request ends, even after request_retry */
    struct viewer viewer;
    bool has_authorizer;           /* this controller or the cluster is known to have one */
    struct acl_settings acls;      /* in force for the caller */
    struct string name;            /* the path's variable part */
    const struct json_value *body; /* an object, for a route with a body */
    struct json_writer *json;      /* into the response */
    bool failed;
    /* Private. */
    struct rpc_request sender; /* what an Envelope tells of the caller */
    struct rpc_rights rights;
    struct json_writer writer;
    struct pulse *pulse;
    struct catalog *catalog;
    int64_t begun_ms;
};

void request_init(struct request *request, struct api_service *service, struct link *link,
                  const struct http_request *http, struct http_response *answer);
/* From now on the request acts as `principal` with `groups`, which must live as long. It must have an image. */
void request_act_as(struct request *request, struct string principal, struct string groups);
void request_deinit(struct request *request);

/* --- failures; all return false if the request has failed --- */

bool request_fail(struct request *request, unsigned status, const char *name, const char *format, ...)
    PRINTF_LIKE(4, 5);
#define request_invalid(request, ...) request_fail(request, 400, "INVALID_REQUEST", __VA_ARGS__)
/* Fails with the HTTP status that fits Kafka's `code`, unless that is ERROR_NONE. `message` may be null. */
bool request_check(struct request *request, int16_t code, struct string message);
/* For what the console shows from its own data. A denial is logged and audited like that of a Kafka request. */
bool request_authorize(struct request *request, enum acl_operation operation, enum acl_resource_type type,
                       struct string name);
/* The topic of this name if the caller may perform the operation on it; else NULL. */
const struct topic_image *request_topic(struct request *request, struct string name, enum acl_operation operation);

/* --- input (input.c) --- */

enum presence { OPTIONAL, REQUIRED, NULLABLE };
#define TEXT_MAX 1024
#define TOPIC_NAME_LENGTH_MAX 249

struct bounds {
    int64_t min;
    int64_t max;
    int64_t absent; /* the result for an optional number that is absent */
};

/* Texts are null if absent; a required one is not empty. `words` end with NULL, and the first is the default. */
struct string query_text(struct request *request, const char *name, size_t size_max, enum presence presence);
int64_t query_integer(struct request *request, const char *name, struct bounds bounds);
int query_word(struct request *request, const char *name, const char *const *words);
/* The three above refuse a parameter that is repeated with another value. This combines those that are not empty. */
enum query_join { JOIN_LIST, JOIN_FILTERS };
struct string query_joined(struct request *request, const char *name, size_t size_max, enum query_join join);
/* These take a value of the body, or NULL if it is absent, as json_find returns it. */
struct string value_text(struct request *request, const struct json_value *value, const char *name, size_t size_max,
                         enum presence presence);
int64_t value_integer(struct request *request, const struct json_value *value, const char *name, struct bounds bounds,
                      enum presence presence);
/* The number of children of an optional array or object. */
size_t value_count(struct request *request, const struct json_value *value, const char *name, enum json_kind kind,
                   size_t count_max);
/* Requires an object with no other members than the blank-separated `names`. */
bool value_has_only(struct request *request, const struct json_value *value, const char *names);
/* The same for the body's member `name`. */
struct string body_text(struct request *request, const char *name, size_t size_max, enum presence presence);
int64_t body_integer(struct request *request, const char *name, struct bounds bounds, enum presence presence);
int body_word(struct request *request, const char *name, const char *const *words, enum presence presence);
bool body_flag(struct request *request, const char *name);
/* The whole of `text` as a decimal number without a sign. */
bool decimal_parse(struct string text, int64_t *number);

/* --- calls (calls.c) --- */

struct outcome {
    int16_t code;
    struct string message;
};

/* A Kafka request, and how to find the error in its response. */
struct api_call {
    int16_t key;
    int16_t version;
    bool changes; /* it is given CHANGE_TIMEOUT_MS */
    const void *body;
    struct outcome (*outcome)(const void *response);
};

/* The `outcome` of a response that has its error in the first element of `list`. */
#define OUTCOME_OF_FIRST(function, type, list)                                                                         \
    static struct outcome function(const void *response)                                                               \
    {                                                                                                                  \
        const struct type *body = response;                                                                            \
                                                                                                                       \
        return body->list##_count > 0 ? (struct outcome){body->list->error_code, body->list->error_message}            \
                                      : (struct outcome){ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL};                     \
    }

/* The response, which lives as long as the request; NULL if the request has failed, now or before. */
const void *request_call(struct request *request, struct server_id server, const struct api_call *call);
/* The same for a call that was made on the request's link. */
const void *request_response(struct request *request, const struct call *sent, bool changes);
/* A row for link_offsets for each partition of `topic`, which may be NULL; in the request's arena. */
struct partition_offsets *request_partitions(struct request *request, const struct topic_image *topic);
/* Sends a change to the active controller, waits until this controller has it too, and checks the outcome. */
const void *request_change(struct request *request, const struct api_call *call, bool validate_only);
/* A node that is up and has responded lately; UNKNOWN if there is none. */
int32_t request_any_node(struct request *request);
/* Pauses, and takes the current metadata. */
void request_pause(struct request *request, int64_t pause_ms);
/* Pauses, takes the current metadata and returns true, unless CALL_TIMEOUT_MS have passed since the request began. */
bool request_retry(struct request *request);
/* Records the throttle time of the last calls for the caller. Produce and Fetch have quotas of their own; any other
 * `key` stands for the request quota. */
void request_note_throttle(struct request *request, int16_t key);
/* Waits until that time has passed. False, at once, if that would be after `deadline_ms`. */
bool request_await_quota(struct request *request, int16_t key, int64_t deadline_ms);
/* The same for a second at most, and for few of the caller's requests at a time, or else fails the request. */
bool request_within_quota(struct request *request, int16_t key);
/* NULL if the caller has `own_max` of this kind, or all callers have `all_max`. The first limit does not apply to
 * anonymous callers, which cannot be told apart. */
struct hold *request_hold(struct request *request, enum hold_kind kind, int own_max, int all_max);
void request_release(struct request *request, struct hold *hold); /* NULL is allowed */

/* --- output --- */

/* Borrowed for the request; never NULL. */
struct pulse *request_pulse(struct request *request);
struct catalog *request_catalog(struct request *request);
/* Responds with the page that the query asks for. */
void respond_list(struct request *request, struct table *table, struct string filter);
/* Responds with {"ok": true}, unless the request has failed. */
void respond_done(struct request *request);
/* The same with the member "warning", unless that is empty. */
void respond_warned(struct request *request, struct string warning);
/* A member that lists what the ACLs allow the caller on a resource. */
void member_operations(struct request *request, const char *member, enum acl_resource_type type, struct string name);

#endif
