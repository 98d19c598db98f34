/* Finds the stored versions that need an operator's attention, for `schema adopt` and `doctor`. */
#include "common/schema/registry/pass.h"

bool review_suspects_positions(const struct pass *pass, const struct schema_version *version)
{
    const struct schema_definition *definition = &version->entry->definition;
    const struct schema_version *latest = schema_table_version(pass->table, version->subject, SCHEMA_VERSION_LATEST);

    return definition->type == SCHEMA_PROTOBUF && !version->deleted &&
           memmem(definition->text.data, definition->text.size, "map", strlen("map")) != NULL &&
           records_keep_entries_in_place(pass, version->entry) && records_keep_entries_in_place(pass, latest->entry);
}

void review_write_row(struct pass *pass, const struct schema_version *version)
{
    const struct analysis *review =
        pass_analyze(pass, (struct analysis_question){.kind = ANALYSIS_REVIEW}, version->entry, NULL);

    if (review == NULL ||
        (review->status == STATUS_OK && (review->text.size == 0 || !review_suspects_positions(pass, version)))) {
        return;
    }
    json_begin_object(&pass->json);
    json_member_string(&pass->json, "subject", version->subject);
    json_member_number(&pass->json, "version", version->version);
    json_member_number(&pass->json, "id", version->entry->definition.id);
    json_member_bool(&pass->json, "deleted", version->deleted);
    json_member_string(&pass->json, review->status == STATUS_OK ? "ambiguous_message" : "error", review->text);
    json_member_bool(&pass->json, "is_record", review->count > 0);
    json_end_object(&pass->json);
}
