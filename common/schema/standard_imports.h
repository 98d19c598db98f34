/* The imported files that serializers and public libraries bring with them. They belong to no team. */
#ifndef SCHEMA_STANDARD_IMPORTS_H
#define SCHEMA_STANDARD_IMPORTS_H

#include "common/base/bytes.h"

/* `path` is a subject, or a prefix of subjects. */
static inline bool schema_import_is_standard(struct string path)
{
    return string_starts_with(path, STRING("google/")) || string_starts_with(path, STRING("confluent/")) ||
           string_starts_with(path, STRING("buf/validate/"));
}

#endif
