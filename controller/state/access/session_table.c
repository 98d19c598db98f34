/* See session_table.h. */
#include "controller/state/access/session_table.h"

#include "common/metadata/logins.h"

struct session_count {
    size_t count;
    struct string first_id; /* of the one that ends first */
    int64_t first_end_ms;
};

static void count_session(struct session_count *sessions, struct string id, int64_t end_ms)
{
    if (sessions->count++ == 0 || end_ms < sessions->first_end_ms) {
        sessions->first_id = id;
        sessions->first_end_ms = end_ms;
    }
}

static void set_session(const struct decision *decision, struct string id, struct string value)
{
    decision_set_config(decision, CONSOLE_SESSIONS_TYPE, CONSOLE_SESSIONS_RESOURCE,
                        arena_copy_string(decision->arena, id), value);
}

enum kafka_error session_table_store(const struct decision *decision, struct string id, struct string value)
{
    const struct image *image = decision->image;
    const struct string user = stored_session_read(value).user;
    struct session_count all = {0};
    struct session_count own = {0};

    if (value.size == 0) {
        set_session(decision, id, STRING_NULL);
        return ERROR_NONE;
    }
    for (size_t i = 0; i < image_config_count(image, CONSOLE_SESSIONS_TYPE, CONSOLE_SESSIONS_RESOURCE); i++) {
        const struct config_image entry = image_config_at(image, CONSOLE_SESSIONS_TYPE, CONSOLE_SESSIONS_RESOURCE, i);
        const struct stored_session session = stored_session_read(entry.value);

        if (session.end_ms <= decision->now_ms) {
            set_session(decision, entry.name, STRING_NULL);
            continue;
        }
        count_session(&all, entry.name, session.end_ms);
        if (string_equal(session.user, user)) {
            count_session(&own, entry.name, session.end_ms);
        }
    }
    if (own.count >= CONSOLE_SESSIONS_PER_USER || all.count >= CONSOLE_SESSIONS_MAX) {
        set_session(decision, own.count >= CONSOLE_SESSIONS_PER_USER ? own.first_id : all.first_id, STRING_NULL);
    }
    set_session(decision, id, value);
    return ERROR_NONE;
}
