/* See rules.h. */
#include "common/schema/rules.h"

#include <stdarg.h>
#include <stdio.h>

PRINTF_LIKE(4, 0)
static void comparison_add(struct schema_comparison *comparison, const char *type, bool warning, const char *format,
                           va_list arguments)
{
    if (comparison->count < (warning ? SCHEMA_FINDINGS_MAX / 2 : SCHEMA_FINDINGS_MAX)) {
        struct schema_finding *finding = &comparison->findings[comparison->count++];

        finding->type = type;
        finding->warning = warning;
        (void)vsnprintf(finding->text, sizeof(finding->text), format, arguments);
    }
}

void schema_comparison_refuse(struct schema_comparison *comparison, const char *type, const char *format, ...)
{
    va_list arguments;

    comparison->incompatible = true;
    va_start(arguments, format);
    comparison_add(comparison, type, false, format, arguments);
    va_end(arguments);
}

void schema_comparison_warn(struct schema_comparison *comparison, const char *type, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    comparison_add(comparison, type, true, format, arguments);
    va_end(arguments);
}
