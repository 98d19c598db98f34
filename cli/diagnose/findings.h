/* What `millrace doctor` concludes from what it has measured, and the list of its conclusions. Pure. */
#ifndef CLI_FINDINGS_H
#define CLI_FINDINGS_H

#include "common/base/arena.h"
#include "common/base/status.h"
#include "common/rpc/verdict.h"
#include "wire/describe_cluster.h"
#include "wire/describe_log_dirs.h"

#define CERTIFICATE_DAYS_MIN 30

enum severity { SEVERITY_OK, SEVERITY_ACCEPTED, SEVERITY_UNCHECKED, SEVERITY_WARNING, SEVERITY_ERROR, SEVERITY_COUNT };

struct finding {
    struct finding *next;
    enum severity severity;
    const char *check; /* a stable snake_case name that scripts may match */
    struct string subject;
    struct string message; /* may hold a server's text */
    const char *advice;    /* NULL: none */
    struct string problem; /* its name in the table of problems; null: a check that only `doctor` makes */
    int32_t server_id;     /* that a listed problem is about; -1: none */
};

struct findings {
    struct arena arena;
    struct finding *first;
    struct finding **last;
    const char *subject; /* of the findings that are added next, as in "node 1"; borrowed until then */
    size_t counts[SEVERITY_COUNT];
    bool production; /* some notices are errors */
};

void findings_init(struct findings *findings);
void findings_deinit(struct findings *findings);
/* `check` and `advice` are literals. */
void findings_add(struct findings *findings, enum severity severity, const char *check, const char *advice,
                  const char *format, ...) PRINTF_LIKE(5, 6);
/* Adds a problem with the severity and the remedy that the table gives it. */
void findings_add_problem(struct findings *findings, enum problem_id id, const char *check, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* Adds the problems of a list, except those that are there already: every server reports the log directories of all
 * nodes, and a node gives notice of some things that `doctor` has measured itself. */
void findings_add_list(struct findings *findings, const char *check, const struct problem_list *list);
/* Whether a list has added this problem about this server. */
bool findings_have_problem(const struct findings *findings, enum problem_id id, int32_t server_id);
/* Turns the errors of connecting to this address into warnings, with other advice, which is a literal. */
void findings_excuse_address(struct findings *findings, const char *address, const char *advice);
/* Whether the finding is of a check that could not be made, and that production requires. */
bool finding_is_required_check(const struct finding *finding);
/* Whether somebody has to act on the finding. */
bool finding_needs_action(const struct findings *findings, const struct finding *finding);

struct failed_connection {
    const char *address;
    enum status why;
    bool advertised; /* the address comes from the cluster, not from the user */
    bool by_tls;     /* what the client has used ... */
    bool by_sasl;
    bool peer_uses_tls; /* a second attempt has found a TLS listener */
};

void judge_connection(struct findings *findings, const struct failed_connection *attempt);
/* `bootstrap_host` is the host through which the client has reached the cluster. False: no client can use the
 * advertised host, which has been reported as an error. */
bool judge_advertised_host(struct findings *findings, const char *host, const char *bootstrap_host);
/* The server has read its clock between `sent_ms` and `received_ms` of the client's. */
void judge_self(struct findings *findings, const struct describe_cluster_response_self *self, int64_t sent_ms,
                int64_t received_ms);
/* The part of judge_self that warns of OAuth tokens without a prefix. */
void judge_token_names(struct findings *findings, const struct describe_cluster_response_self *self);
void judge_directory(struct findings *findings, int32_t node,
                     const struct describe_log_dirs_response_results *directory);
/* Of a node that was asked for its problems. Those name the damage that remains, and an overdue scrub. */
void judge_integrity(struct findings *findings, const struct describe_cluster_response *response);
/* Of a node that was asked to try its store. */
void judge_store(struct findings *findings, const struct tier_report *report);

#endif
