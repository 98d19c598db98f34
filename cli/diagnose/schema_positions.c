/* See schema_positions.h. */
#include "cli/diagnose/schema_positions.h"

#include "cli/schemas/cluster_registry.h"
#include "cli/schemas/registry_review.h"

/* Reports the first of a subject's versions that is most affected, and returns the next subject's first. */
static const struct reviewed_version *report_subject(const struct reviewed_version *first, struct findings *findings)
{
    const struct reviewed_version *worst = first;
    const struct reviewed_version *next = first;

    for (; next != NULL && string_equal(next->subject, first->subject); next = next->next) {
        worst = worst->ambiguous_message.data == NULL || (next->is_record && !worst->is_record) ? next : worst;
    }
    if (worst->is_record) {
        findings_add(findings, SEVERITY_WARNING, "schema_positions",
                     "its producers, and those of schemas that import it, get new ids when they restart, which moves "
                     "keys; first read CHANGELOG.md on earlier releases",
                     "in version %d of the subject %.*s, the message %.*s follows a map, so clients may read records "
                     "of that type as another message",
                     worst->version, STRING_ARGS(worst->subject), STRING_ARGS(worst->ambiguous_message));
    } else if (worst->ambiguous_message.data != NULL) {
        findings_add(findings, SEVERITY_WARNING, "schema_positions",
                     "with the .proto file's next change, which ends this warning, declare the nested messages before "
                     "the maps; see registry-reference.md",
                     "the subject %.*s keeps its ids, but %.*s follows a map, so generated classes will not find the "
                     "file's next version, and producers that import it may be denied",
                     STRING_ARGS(worst->subject), STRING_ARGS(worst->ambiguous_message));
    }
    return next;
}

void schema_positions_check(struct session *session, uint32_t timeout_ms, struct findings *findings)
{
    struct cluster_registry registry;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    cluster_registry_init(&registry, session, timeout_ms);
    cluster_registry_find_nodes(&registry);
    /* In an outage, each node would take its whole timeout. */
    registry.deadline_ns = env_now_ns(session->env) + (2 * (uint64_t)timeout_ms * NS_PER_MS);
    const struct registry_review review = registry_review_run(&registry.client, true, &arena);

    findings->subject = "schemas";
    for (const struct reviewed_version *each = review.first; each != NULL;) {
        each = report_subject(each, findings);
    }
    if (review.reply.json == NULL && review.reply.status != STATUS_UNSUPPORTED) {
        findings_add(findings, SEVERITY_UNCHECKED, "schema_positions",
                     "try again once the cluster is healthy and upgraded, or raise --timeout",
                     "the registry has not checked all its Protobuf schemas: %.*s", STRING_ARGS(review.reply.message));
    }
    arena_deinit(&arena);
}
