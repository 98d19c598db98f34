/* The options and examples of `millrace schema`. */
#include "cli/registry/schema_commands.h"

const struct option schema_ls_options[] = {
    {"deleted", 0, NULL, "also list subjects that were deleted softly"},
    NO_OPTION,
};
const struct option schema_show_options[] = {
    {"id", 0, "ID", "show the schema with this id instead of a subject's"},
    {"deleted", 0, NULL, "also find versions that were deleted softly"},
    NO_OPTION,
};
const struct example schema_show_examples[] = {
    {"schema show orders-value", "print the latest version, and list the others"},
    {"schema show orders-value 2", "print version 2"},
    NO_EXAMPLE,
};
const struct option schema_file_options[] = {
    {"type", 0, "TYPE", "avro, protobuf or json (default: by the extension .avsc, .proto or .json)"},
    {"reference", 0, "NAME=SUBJECT[:VERSION]", "where a type, import or $ref is registered" MAY_BE_REPEATED},
    {"normalize", 0, NULL, "normalize the schema, as serializers do with normalize.schemas"},
    NO_OPTION,
};
const struct example schema_add_examples[] = {
    {"schema add orders-value order.avsc", "register a schema for the values of the topic orders"},
    {"schema add orders-value order.avsc --reference shop.Money=money:1", "use a type of the subject money"},
    NO_EXAMPLE,
};
const struct option schema_rm_options[] = {
    {"permanent", 0, NULL, "also forget the ids, so that their records can no longer be decoded"},
    YES_OPTION,
    NO_OPTION,
};
const struct option schema_level_options[] = {
    {"set", 0, "LEVEL", "BACKWARD, FORWARD or FULL, each also with _TRANSITIVE; or NONE"},
    {"unset", 0, NULL, "return to the global level, or to the default"},
    NO_OPTION,
};
const struct example schema_level_examples[] = {
    {"schema level", "show the global level"},
    {"schema level orders-value --set FULL", "set the level of one subject"},
    NO_EXAMPLE,
};
const struct option schema_mode_options[] = {
    {"set", 0, "MODE", "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT"},
    {"unset", 0, NULL, "return to the global mode, or to the default"},
    NO_OPTION,
};
const struct option schema_adopt_options[] = {
    {"level", 0, "LEVEL", "the global level of compatibility; required if the topic stores none"},
    {"group", 0, "GROUP", "the group of the old registry, if it is not schema-registry"},
    {"dry-run", 0, NULL, "only check the stored schemas, while the old registry may still run"},
    NO_OPTION,
};
const struct example schema_import_examples[] = {
    {"schema import https://old:8081 -X @old.conf", "log in with the basic.auth.user.info in that file"},
    NO_EXAMPLE,
};
