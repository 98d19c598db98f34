/* See integrity_text.h. */
#include "cli/text/integrity_text.h"

#include "cli/text/times.h"

#include <inttypes.h>

void integrity_totals_add(struct integrity_totals *totals, const struct describe_cluster_response *response)
{
    const struct describe_cluster_response_integrity *node = response->integrity;

    if (response->integrity_count <= 0) {
        return;
    }
    totals->nodes++;
    totals->damaged += node->damaged;
    totals->repaired += node->repaired;
    totals->scrubs_off += node->scrub_enabled ? 0 : 1;
    totals->scrubs_requested += node->scrub_requested ? 1 : 0;
    if (totals->scrub_age_ms >= 0 && (node->scrub_age_ms < 0 || node->scrub_age_ms > totals->scrub_age_ms)) {
        totals->scrub_age_ms = node->scrub_age_ms;
    }
}

static void append_on_nodes(struct buffer *out, const char *what, int64_t count, int64_t nodes)
{
    if (count >= nodes) {
        buffer_append_format(out, ", %s", what);
    } else if (count > 0) {
        buffer_append_format(out, ", %s on %" PRId64 " of %" PRId64 " nodes", what, count, nodes);
    }
}

void integrity_append(struct buffer *out, const struct integrity_totals *totals, int64_t nodes)
{
    char age[DURATION_TEXT_MAX];

    if (totals->nodes == 0) {
        buffer_append_format(out, "unknown");
        return;
    }
    if (totals->damaged > 0) {
        buffer_append_format(out, "%" PRId64 " damaged replica%s, ", totals->damaged, totals->damaged == 1 ? "" : "s");
    }
    if (totals->repaired > 0) {
        buffer_append_format(out, "%" PRId64 " repaired since startup, ", totals->repaired);
    }
    if (totals->scrub_age_ms >= 0) {
        buffer_append_format(out, "last complete scrub %s ago", duration_round(totals->scrub_age_ms, age));
    } else {
        buffer_append_format(out, "no complete scrub yet");
    }
    append_on_nodes(out, "a requested scrub is running", totals->scrubs_requested, nodes);
    append_on_nodes(out, "the background scrub is off", totals->scrubs_off, nodes);
    append_on_nodes(out, "unknown", nodes - totals->nodes, nodes);
}

void integrity_json(struct json_writer *json, const struct integrity_totals *totals, int64_t nodes)
{
    const bool known = nodes > 0 && totals->nodes == nodes;

    json_name(json, "integrity");
    json_begin_object(json);
    json_member_known(json, "damaged_replicas", known ? totals->damaged : -1);
    json_member_known(json, "repairs", known ? totals->repaired : -1);
    json_member_known(json, "scrub_age_ms", known ? totals->scrub_age_ms : -1);
    json_end_object(json);
}
