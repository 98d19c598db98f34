/* See audit_record.h. */
#include "common/audit/audit_record.h"

#include "common/base/fair_limit.h"

#include <time.h>

void audit_record_begin(struct audit_record *record, const struct audit_actor *actor)
{
    record->user = fair_user_id(actor != NULL ? actor->principal : STRING_NULL);
    buffer_init(&record->text);
    json_writer_init(&record->json, &record->text);
    json_begin_object(&record->json);
    if (actor != NULL) {
        audit_record_string(record, "principal", actor->principal);
        audit_record_string(record, "address", actor->address);
        audit_record_string(record, "client_id", actor->client_id);
    }
}

void audit_record_string(struct audit_record *record, const char *name, struct string text)
{
    char cut[AUDIT_TEXT_MAX + 3];

    if (text.size > AUDIT_TEXT_MAX) {
        memcpy(cut, text.data, AUDIT_TEXT_MAX);
        memset(cut + AUDIT_TEXT_MAX, '.', 3);
        text = (struct string){cut, sizeof(cut)};
    }
    json_member_string(&record->json, name, text);
}

void audit_record_line(struct bytes text, int64_t time_ms, const char *server, const char *event, struct buffer *out)
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm utc = {0};

    (void)gmtime_r(&seconds, &utc);
    buffer_append_format(out, "{\"time\":\"%04d-%02d-%02dT%02d:%02d:%02d.%03dZ\",\"server\":\"%s\",\"event\":\"%s\"%s",
                         utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                         (int)(time_ms % 1000), server, event, text.size > 2 ? "," : "");
    buffer_append(out, text.data + 1, text.size - 1);
    buffer_append(out, "\n", 1);
}

const char *audit_event_name(enum audit_event event)
{
    static const char *const names[AUDIT_EVENTS] = {
        [AUDIT_AUTHENTICATION] = "authentication",
        [AUDIT_AUTHENTICATION_FAILURE] = "authentication_failure",
        [AUDIT_DENIAL] = "denial",
        [AUDIT_CHANGE_FAILURE] = "change_failure",
        [AUDIT_CHANGE] = "change",
        [AUDIT_RECORDS_READ] = "records_read",
        [AUDIT_RECORDS_WRITTEN] = "records_written",
    };

    return names[event];
}
