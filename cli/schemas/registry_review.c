/* See registry_review.h. */
#include "cli/schemas/registry_review.h"

#include "common/schema/registry_api.h"

/* A node parses so many ordinary schemas in a fraction of a second. */
#define REVIEW_PAGE 200

struct registry_review registry_review_run(struct registry_client *client, bool only_positions, struct arena *arena)
{
    struct registry_review review = {0};
    struct reviewed_version **link = &review.first;

    for (int64_t offset = 0, total = 1; offset < total; offset += REVIEW_PAGE) {
        const struct string target = arena_format(arena, REGISTRY_REVIEW "?positions=%s&limit=%d&offset=%lld",
                                                  only_positions ? "true" : "false", REVIEW_PAGE, (long long)offset);

        review.reply = registry_client_ask(client, (struct registry_question){"GET", target, STRING_NULL}, arena);
        total = review.reply.json != NULL ? schema_member_int32(review.reply.json, "total") : 0;
        for (const struct json_value *row = registry_first(review.reply.json, "problems"); row != NULL;
             row = row->next) {
            *link = arena_need(arena, 1, sizeof(**link));
            **link = (struct reviewed_version){.subject = schema_member_text(row, "subject"),
                                               .error = schema_member_text(row, "error"),
                                               .ambiguous_message = schema_member_text(row, "ambiguous_message"),
                                               .version = schema_member_int32(row, "version"),
                                               .id = schema_member_int32(row, "id"),
                                               .deleted = registry_flag(row, "deleted"),
                                               .is_record = registry_flag(row, "is_record")};
            link = &(*link)->next;
        }
    }
    return review;
}
