/* See record_fields.h. */
#include "cli/produce/record_fields.h"

/* The separator is detected in the first CSV_SAMPLE_SIZE bytes, which must reach the header. */
#define HEADER_LINE_MAX 100

/* False after an error line if any of the options is given. */
static bool refuse_with(const struct arguments *arguments, const char *option, const char *const *others)
{
    for (; *others != NULL; others++) {
        if (arguments_has(arguments, *others)) {
            cli_error("--%s cannot be used with --%s", option, *others);
            return false;
        }
    }
    return true;
}

static bool take_separator(const struct arguments *arguments, struct csv_options *csv)
{
    const char *text = arguments_value(arguments, "separator");

    text = text != NULL && strcmp(text, "\\t") == 0 ? "\t" : text;
    if (text != NULL && (strlen(text) != 1 || strchr("\"\r\n", text[0]) != NULL)) {
        cli_error("--separator must be one character other than a quote, such as ';' or '\\t'");
        return false;
    }
    csv->separator = (char)(text != NULL ? text[0] : '\0');
    return true;
}

static bool take_header_line(const struct cli *cli, struct csv_options *csv)
{
    int64_t line;

    if (!cli_option_integer(cli, "header-line", 0, HEADER_LINE_MAX, -1, &line)) {
        return false;
    }
    if (line == 0 && csv->names.data == NULL) {
        cli_error("--header-line 0 means that there is no header, so it needs --columns");
        return false;
    }
    csv->header_line = line == 0 ? CSV_NO_HEADER : line > 0 ? line : 0;
    return true;
}

bool record_fields_take(struct record_fields *fields, const struct cli *cli, struct produce_input_options *input)
{
    static const char *const other_shapes[] = {"json", "whole", "delimiter", "key-delimiter", "null", NULL};
    static const char *const other_keys[] = {"json", "key", "key-delimiter", NULL};
    const struct arguments *arguments = &cli->arguments;
    size_t at = 0;

    for (const char *name; (name = arguments_next(arguments, "key-field", &at)) != NULL;) {
        if (fields->key.count == KEY_FIELDS_MAX) {
            cli_error("too many key fields: the limit is %d", KEY_FIELDS_MAX);
            return false;
        }
        fields->key.names[fields->key.count++] = string_of(name);
    }
    fields->csv = (struct csv_options){.key = &fields->key,
                                       .names = string_of(arguments_value(arguments, "columns")),
                                       .decimal_comma = arguments_has(arguments, "decimal-comma")};
    const bool csv = arguments_has(arguments, "csv") || arguments_has(arguments, "separator") ||
                     arguments_has(arguments, "header-line") || fields->csv.names.data != NULL ||
                     fields->csv.decimal_comma;

    input->csv = csv ? &fields->csv : NULL;
    input->key_fields = fields->key.count > 0 ? &fields->key : NULL;
    return take_separator(arguments, &fields->csv) && take_header_line(cli, &fields->csv) &&
           (!csv || refuse_with(arguments, "csv", other_shapes)) &&
           (fields->key.count == 0 || refuse_with(arguments, "key-field", other_keys));
}

static enum status list_fields(struct record_fields *fields, const struct record_encoder *encoder,
                               enum record_part part, struct arena *arena, struct schema_problem *problem)
{
    const struct encode_request request = {
        .schema = encoder->chosen[part].key, .message = encoder->chosen[part].message, .part = part};

    return codec_list_fields(encoder->schemas->codec, &request, arena, &fields->schemas[part], problem);
}

bool record_fields_bind(struct record_fields *fields, const struct produce_input_options *input,
                        const struct record_encoder *encoder, struct arena *arena)
{
    const bool encodes_key = input->key_fields != NULL && encoder->chosen[RECORD_KEY].named;
    struct schema_problem problem;

    if ((encodes_key && list_fields(fields, encoder, RECORD_KEY, arena, &problem) != STATUS_OK) ||
        key_fields_bind(&fields->key, encodes_key ? &fields->schemas[RECORD_KEY] : NULL, &problem) != STATUS_OK) {
        cli_error("--key-field: %s", problem.text);
        return false;
    }
    if (input->csv == NULL || !encoder->chosen[RECORD_VALUE].named) {
        return true;
    }
    fields->csv.fields = &fields->schemas[RECORD_VALUE];
    if (list_fields(fields, encoder, RECORD_VALUE, arena, &problem) != STATUS_OK) {
        cli_error("cannot encode the values: %s", problem.text);
        return false;
    }
    if (!schema_fields_are_named(fields->csv.fields)) {
        cli_error("--csv needs a schema with fields, such as an Avro record");
        return false;
    }
    return true;
}
