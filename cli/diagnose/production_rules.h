/* The rules of docs/production.md. Pure: production.h fetches the facts.
 *
 * Rules are grouped into checks. A broken rule gives one finding that names its first few subjects, so the output does
 * not grow with the cluster. A check is reported as ok only if all the facts that it reads are known. */
#ifndef CLI_PRODUCTION_RULES_H
#define CLI_PRODUCTION_RULES_H

#include "cli/diagnose/findings.h"
#include "wire/describe_acls.h"
#include "wire/metadata.h"

struct production_server {
    const char *name; /* "node 1" */
    bool controller;
    int32_t id;
    struct string host;               /* advertised */
    struct string rack;               /* of a node; empty: none */
    const struct server_setup *setup; /* NULL: unknown */
    bool responds;
    bool serves_http;
};

struct production_topic {
    const struct metadata_response_topics *metadata;
    bool described; /* false: the rest is unknown */
    int64_t min_isr;
    bool fsync;
    bool unclean_election;
    bool copied;   /* remote.backup.enable */
    bool brief_backups; /* remote.backup.retention.ms is less than a day, and the topic is not tiered */
    bool uploaded; /* it is tiered, and its uploads are neither disabled nor delayed */
};

/* Everything is borrowed. */
struct production_facts {
    struct production_server *servers; /* nodes, including fenced ones, and voters */
    size_t server_count;
    struct production_topic *topics;
    size_t topic_count;
    int64_t now_ms; /* wall clock */
    /* "CHECK" or "CHECK:PATTERN". The shell pattern is for the name of a topic, a listener or an ACL's operation, or
     * for "store". What they cover is SEVERITY_ACCEPTED instead of an error. They never cover what is unchecked. */
    const char **exceptions;
    size_t exception_count;
    const struct describe_acls_response *public_acls; /* those that allow User:* from any host; NULL: unknown */
};

/* Whether `text` names a check, and has no empty pattern. */
bool production_exception_valid(const char *text);
/* Appends the names of all checks, separated by commas. */
void production_append_checks(struct buffer *out);
void production_judge(struct findings *findings, const struct production_facts *facts);
/* How many unchecked findings, of these rules or of findings.h, keep the cluster from passing. */
size_t production_unchecked(const struct findings *findings);

#endif
