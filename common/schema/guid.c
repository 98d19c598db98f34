/* See guid.h. */
#include "common/schema/guid.h"

#include "common/base/base64.h"
#include "common/base/endian.h"

#include <openssl/evp.h>

/* The registry hashes maps and sets in the order in which it stores them. */
static void append_texts(struct buffer *input, const struct json_value *value)
{
    if (value == NULL) {
        return;
    }
    if (value->kind == JSON_STRING) {
        buffer_append(input, value->text.data, value->text.size);
    } else if (value->kind == JSON_BOOL && value->truth) {
        buffer_append(input, "\1", 1);
    }
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        if (value->kind == JSON_OBJECT) {
            buffer_append(input, item->name.data, item->name.size);
        }
        append_texts(input, item);
    }
}

static void append_rules(struct buffer *input, const struct json_value *list)
{
    static const char *const members[] = {"name",   "doc",  "kind",      "mode",      "type",    "tags",
                                          "params", "expr", "onSuccess", "onFailure", "disabled"};

    for (const struct json_value *rule = list != NULL ? list->first : NULL; rule != NULL; rule = rule->next) {
        for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
            append_texts(input, json_find(rule, members[i]));
        }
    }
}

struct uuid schema_guid_derive(const struct schema_definition *definition, const struct json_value *value,
                               struct arena *scratch)
{
    const struct json_value *metadata = json_find(value, "metadata");
    const struct json_value *rules = json_find(value, "ruleSet");
    const struct string md5 = schema_member_text(value, "md5");
    struct buffer input = {0};
    struct uuid guid = UUID_ZERO;
    struct bytes stored;

    /* Sensitive properties are stored encrypted, together with the hash of their clear text. */
    if (md5.size > 0 && base64_read(md5, scratch, &stored) == STATUS_OK && stored.size == sizeof(guid.data)) {
        memcpy(guid.data, stored.data, stored.size);
        return guid;
    }
    buffer_append(&input, definition->text.data, definition->text.size);
    for (size_t i = 0; i < definition->reference_count; i++) {
        const struct schema_reference *reference = &definition->references[i];
        uint8_t version[sizeof(int32_t)];

        store_i32(version, reference->version);
        buffer_append(&input, reference->name.data, reference->name.size);
        buffer_append(&input, reference->subject.data, reference->subject.size);
        buffer_append(&input, version, sizeof(version));
    }
    if (metadata != NULL && metadata->kind == JSON_OBJECT) {
        buffer_append(&input, "\1", 1);
        append_texts(&input, json_find(metadata, "tags"));
        append_texts(&input, json_find(metadata, "properties"));
        append_texts(&input, json_find(metadata, "sensitive"));
    }
    if (rules != NULL && rules->kind == JSON_OBJECT) {
        buffer_append(&input, "\1", 1);
        append_rules(&input, json_find(rules, "migrationRules"));
        append_rules(&input, json_find(rules, "domainRules"));
        append_rules(&input, json_find(rules, "encodingRules"));
    }
    if (EVP_Digest(input.data, input.size, guid.data, NULL, EVP_md5(), NULL) != 1) {
        guid = UUID_ZERO;
    }
    buffer_deinit(&input);
    return guid;
}
