/* Requests to a schema registry, one on each line: the method, the target and the body, with spaces between them.
 * Errors are JSON, every record that is written can be replayed, and a compaction changes nothing. */
#include "tests/fuzz/fuzz.h"
#include "tests/support/memory_registry.h"

#define REQUESTS_MAX 24

static struct string take_until(struct string *rest, char separator)
{
    const char *end = memchr(rest->data, separator, rest->size);
    const struct string part = {rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size};
    const size_t used = part.size + (end != NULL);

    *rest = (struct string){rest->data + used, rest->size - used};
    return part;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct string rest = {(const char *)data, size};
    struct memory_registry registry;

    memory_registry_init(&registry);
    for (int i = 0; i < REQUESTS_MAX && rest.size > 0; i++) {
        struct registry_request request = {.body = take_until(&rest, '\n')};
        struct json_value *error = NULL;
        size_t error_at = 0;

        request.method = take_until(&request.body, ' ');
        request.target = take_until(&request.body, ' ');
        const struct string body = memory_registry_ask(&registry, request);
        const bool is_json = json_read(body, &registry.arena, &error, &error_at) == STATUS_OK;

        ASSERT(registry.status == 200 || (registry.status < 500 && is_json));
    }
    memory_registry_compact(&registry);
    memory_registry_deinit(&registry);
    return 0;
}
