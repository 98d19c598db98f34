/* See zone.h. */
#include "cli/text/zone.h"

#include "common/json/json_text.h"

#include <string.h>

bool time_lacks_zone(const char *text)
{
    const char *at = strchr(text, '@');
    enum json_time_form form;
    struct json_time time;

    return json_time_detect(string_of(at != NULL ? at + 1 : text), &form, &time) &&
           (form == JSON_TIME_DATE || form == JSON_TIME_LOCAL);
}
