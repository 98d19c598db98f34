/* What an object store returns. Byte 0 chooses the kind: a response of S3 or STS; a footer, a manifest or a page, whose
 * frame the fuzzer adds; a name; another document with keys, a header or a URL. */
#include "common/runtime/store/xml.h"
#include "common/store/claim.h"
#include "common/store/envelope.h"
#include "common/store/manifest.h"
#include "common/store/s3/keys.h"
#include "common/store/s3/request.h"
#include "common/store/s3/response.h"
#include "tests/fuzz/fuzz.h"

static void try_manifest(struct bytes frame)
{
    struct manifest manifest;
    struct buffer again = {0};

    if (manifest_decode(frame, "m", &manifest) != STATUS_OK) {
        return;
    }
    ASSERT(manifest_encode(&manifest, "m", &again) == STATUS_OK && bytes_equal(buffer_bytes(&again), frame));
    /* A valid manifest stays valid. */
    manifest_advance_start(&manifest, manifest.end_offset / 2);
    (void)manifest_trim(&manifest, NULL, 0);
    manifest_set_producers(&manifest, frame);
    buffer_clear(&again);
    ASSERT(manifest_encode(&manifest, "m", &again) == STATUS_OK);
    manifest_deinit(&manifest);
    ASSERT(manifest_decode(buffer_bytes(&again), "m", &manifest) == STATUS_OK);
    ASSERT(bytes_equal(buffer_bytes(&manifest.producers), frame));
    buffer_deinit(&again);
    manifest_deinit(&manifest);
}

/* `number` is the entry's end offset and its bytes. */
static void try_framed(enum envelope_type type, uint8_t number, struct bytes payload)
{
    struct buffer frame = {0};
    struct object_footer footer;
    struct object_list page;

    envelope_write(&frame, type, payload);
    const struct object_entry entry = {
        .end_offset = number, .bytes = number, .index_crc = envelope_crc(buffer_bytes(&frame))};

    try_manifest(buffer_bytes(&frame));
    if (manifest_page_decode(buffer_bytes(&frame), &entry, &page) == STATUS_OK) {
        ASSERT(object_list_find(&page, entry.end_offset - 1) == page.count - 1);
        object_list_deinit(&page);
    }
    if (object_footer_decode(buffer_bytes(&frame), &entry, &footer) == STATUS_OK) {
        for (uint32_t i = 0; i < footer.chunk_count; i++) {
            ASSERT(footer.chunks[i].position + footer.chunks[i].size <= entry.bytes);
            ASSERT(object_footer_find(&footer, footer.chunks[i].base_offset) == i);
        }
        object_footer_deinit(&footer);
    }
    buffer_deinit(&frame);
}

static void check_keys(bool read, const struct s3_keys *keys)
{
    ASSERT(!read || (s3_is_word(string_of(keys->id)) && s3_is_word(string_of(keys->secret)) &&
                     s3_is_word(string_of(keys->token))));
}

static void try_xml(struct bytes input)
{
    struct store_call call = {0};
    struct s3_keys keys;
    struct s3_page page;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct xml_document document = xml_parse(input, &arena);

    if (s3_page_read(&document, "p/", &arena, &page)) {
        for (size_t i = 0; i < page.count; i++) {
            ASSERT(store_name_is_valid(string_of(page.entries[i].name)));
        }
    }
    ASSERT(s3_error_explain(&call, 400, &document) != STATUS_OK && strchr(call.problem, '\n') == NULL);
    ASSERT(s3_removal_explain(&call, &document) == STATUS_OK || strchr(call.problem, '\n') == NULL);
    check_keys(s3_keys_from_web_identity(&keys, &document), &keys);
    arena_deinit(&arena);
}

static void try_container_url(struct string text)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const char *url = s3_container_url(&arena, NULL, arena_format(&arena, "http://%.*s", STRING_ARGS(text)).data);

    if (url != NULL) {
        const char *host = url + strlen("http://");

        ASSERT(strcspn(host, "/") <= strcspn(host, "@?#\\%"));
    }
    arena_deinit(&arena);
}

/* A store with one object. */
struct single_store {
    struct store base;
    struct store_name name;
};

static enum status single_list(struct store *base, struct store_call *call, const char *folder, const char *after,
                               store_visitor visit, void *context)
{
    const char *name = CONTAINER_OF(base, struct single_store, base)->name.text;

    (void)call;
    (void)folder;
    (void)after;
    if (store_name_is_valid(string_of(name))) { /* as every store does */
        (void)visit(context, &(struct store_entry){.name = name});
    }
    return STATUS_OK;
}

/* A name that extends a claim's is never taken for a claim. */
static void try_note(struct string suffix)
{
    static const struct store_ops ops = {.list = single_list};
    const struct store_name folder = {"claim/"};
    struct single_store store = {.base = {.ops = &ops, .url = "single"}, .name = store_name_of_claim(&folder, 2, 1)};
    const size_t size = strlen(store.name.text);
    struct store_claims found;

    if (suffix.size == 0 || size + suffix.size + 1 >= sizeof(store.name.text)) {
        return;
    }
    store.name.text[size] = '.';
    memcpy(store.name.text + size + 1, suffix.data, suffix.size);
    store.name.text[size + 1 + suffix.size] = '\0';
    (void)!store_claims_list(&store.base, &(struct store_call){0}, &folder, (struct store_claim){.number = 2}, &found);
    ASSERT(!found.own && !found.foreign && found.newest.number == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    const int kind = fuzz_byte(&input) % 6;
    const struct string text = {.data = (const char *)input.data, .size = input.size};
    struct store_key key;
    struct store_name name;
    struct store_claim claim;
    struct s3_keys keys;

    if (kind >= ENVELOPE_FOOTER && kind <= ENVELOPE_PAGE) {
        const uint8_t number = fuzz_byte(&input);

        try_framed((enum envelope_type)kind, number, input);
    } else if (kind == 0) {
        try_xml(input);
    } else if (kind == 4) {
        ASSERT(!store_name_parse(text, &key) || store_name_is_valid(text));
        ASSERT(!store_name_set(&name, text) || !store_claim_parse(name.text, &claim) || claim.nonce >= 0);
        try_note(text);
        try_manifest(input);
    } else {
        check_keys(s3_keys_from_file(&keys, input, "default"), &keys);
        check_keys(s3_keys_from_role(&keys, text), &keys);
        ASSERT(s3_range_start(text) >= -1);
        try_container_url(text);
    }
    return 0;
}
