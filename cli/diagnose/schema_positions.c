/* See schema_positions.h. */
#include "cli/diagnose/schema_positions.h"

#include "cli/schemas/cluster_registry.h"
#include "cli/schemas/registry_review.h"

void schema_positions_check(struct session *session, uint32_t timeout_ms, struct findings *findings)
{
    struct cluster_registry registry;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    cluster_registry_init(&registry, session, timeout_ms);
    cluster_registry_find_nodes(&registry);
    registry.deadline_ns = env_now_ns(session->env) + (timeout_ms * NS_PER_MS); /* other checks report outages */
    const struct registry_review review = registry_review_run(&registry.client, true, &arena);

    findings->subject = "schemas";
    for (const struct reviewed_version *each = review.first; each != NULL; each = each->next) {
        if (each->ambiguous_message.data != NULL && each->is_record) {
            findings_add(findings, SEVERITY_WARNING, "schema_positions",
                         "its producers get a new id when they restart, which moves keys; first read upgrades.md",
                         "in version %d of the subject %.*s, the message %.*s follows a map, so clients may read "
                         "records of that type as another message",
                         each->version, STRING_ARGS(each->subject), STRING_ARGS(each->ambiguous_message));
        } else if (each->ambiguous_message.data != NULL) {
            findings_add(findings, SEVERITY_OK, "schema_positions", NULL,
                         "the subject %.*s keeps its ids, which is right unless %.*s is itself sent as a record",
                         STRING_ARGS(each->subject), STRING_ARGS(each->ambiguous_message));
        }
    }
    arena_deinit(&arena);
}
