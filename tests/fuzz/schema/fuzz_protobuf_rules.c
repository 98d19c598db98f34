/* The registry's rules for Protobuf. The input is a byte and three files, each with its 16-bit size: the reference "r"
 * and two schemas. Bit N of the byte makes file N a descriptor. */
#include "common/base/base64.h"
#include "common/schema/protobuf/protobuf_rules.h"
#include "tests/fuzz/fuzz.h"

/* Returns NULL if the schema is refused. */
static void *load(const struct buffer *reference, const struct buffer *text, bool strict)
{
    const struct schema_file files[] = {{STRING("r"), {(const char *)buffer_bytes(reference).data, reference->size}},
                                        {.text = {(const char *)buffer_bytes(text).data, text->size}}};
    struct schema_problem problem;
    void *schema;

    return PROTOBUF_RULES.parse(files, 2, strict, &schema, &problem) == STATUS_OK ? schema : NULL;
}

/* What is stored for a valid schema prints as itself, and reads that schema's records. */
static void check_stored(void *schema, enum schema_form form, const struct buffer *reference, const struct buffer *text)
{
    void *stored = load(reference, text, false);
    struct schema_comparison comparison = {0};
    struct schema_problem problem;
    struct buffer again = {0};
    /* Normalizing keeps the entries of a descriptor as messages, but not those of a text. */
    const bool declares_entries = memmem(text->data, text->size, "map_entry", strlen("map_entry")) != NULL;

    ASSERT(stored != NULL);
    ASSERT(PROTOBUF_RULES.print(stored, form, &again, &problem) == STATUS_OK);
    ASSERT(bytes_equal(buffer_bytes(&again), buffer_bytes(text)) ||
           (form == SCHEMA_FORM_NORMALIZED && declares_entries));
    ASSERT(PROTOBUF_RULES.compare(stored, schema, &comparison, &problem) == STATUS_OK && comparison.count == 0);
    ASSERT(form != SCHEMA_FORM_STORED || PROTOBUF_RULES.differences(schema, stored, &problem) == 0);
    buffer_deinit(&again);
    PROTOBUF_RULES.destroy(stored);
}

static void *load_and_print(const struct buffer *reference, const struct buffer *text)
{
    void *valid = load(reference, text, true);
    void *schema = valid != NULL ? valid : load(reference, text, false);

    for (enum schema_form form = 0; schema != NULL && form < SCHEMA_FORMS; form++) {
        struct schema_problem problem;
        struct buffer out = {0};

        if (PROTOBUF_RULES.print(schema, form, &out, &problem) == STATUS_OK && valid != NULL &&
            (form == SCHEMA_FORM_STORED || form == SCHEMA_FORM_NORMALIZED)) {
            check_stored(schema, form, reference, &out);
        }
        buffer_deinit(&out);
    }
    return schema;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    const unsigned descriptors = fuzz_byte(&input);
    struct schema_comparison comparison = {.reader_is_new = size % 2 == 0};
    struct schema_problem problem;
    struct buffer texts[3] = {{0}};

    for (unsigned i = 0; i < 3; i++) {
        const uint16_t file_size = fuzz_u16(&input);
        const struct bytes file = fuzz_take(&input, file_size);

        if ((descriptors >> i & 1) != 0) {
            base64_append(&texts[i], file);
        } else {
            buffer_append(&texts[i], file.data, file.size);
        }
    }
    void *reader = load_and_print(&texts[0], &texts[1]);
    void *writer = load(&texts[0], &texts[2], false);

    if (reader != NULL && writer != NULL) {
        ASSERT(PROTOBUF_RULES.compare(reader, writer, &comparison, &problem) == STATUS_OK);
        (void)PROTOBUF_RULES.differences(reader, writer, &problem);
    }
    PROTOBUF_RULES.destroy(reader);
    PROTOBUF_RULES.destroy(writer);
    for (unsigned i = 0; i < 3; i++) {
        buffer_deinit(&texts[i]);
    }
    return 0;
}
