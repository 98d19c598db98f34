/* See messages.h. */
#include "common/runtime/schema/messages.h"

#include "common/base/endian.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <uv.h>

enum {
#define X(name, text) COUNTED_##name,
    STATUS_LIST(X)
#undef X
    STATUSES
};

void process_message_begin(struct writer *out, enum process_message kind)
{
    writer_clear(out);
    write_uint32(out, 0);
    write_int8(out, (int8_t)kind);
}

void process_result_begin(struct writer *out, enum status status, const struct schema_problem *problem)
{
    process_message_begin(out, PROCESS_RESULT);
    write_int8(out, (int8_t)status);
    process_write_text(out, status != STATUS_OK ? string_of(problem->text) : STRING_NULL);
}

enum status process_result_read(struct reader *in, struct schema_problem *problem)
{
    const enum status status = (enum status)process_read_enum(in, STATUSES - 1);
    const struct string text = process_read_text(in);

    return schema_fail(problem, status, "%.*s", STRING_ARGS(text));
}

static bool wait_for_socket(int socket, short event, uint64_t deadline_ns)
{
    const uint64_t now_ns = uv_hrtime();
    const uint64_t left_ms = deadline_ns > now_ns ? (deadline_ns - now_ns) / 1000000 + 1 : 0;
    struct pollfd watched = {.fd = socket, .events = event};

    if (left_ms > 0) {
        (void)poll(&watched, 1, left_ms < INT32_MAX ? (int)left_ms : INT32_MAX);
    }
    return left_ms > 0;
}

/* Without a deadline the socket itself blocks: poll refuses to work for the child, which may have no descriptors. */
static enum status move_bytes(int socket, short event, uint8_t *data, size_t size, uint64_t deadline_ns)
{
    const int flags = deadline_ns != PROCESS_NO_DEADLINE ? MSG_DONTWAIT : 0;

    while (size > 0) {
        const ssize_t moved =
            event == POLLOUT ? send(socket, data, size, flags | MSG_NOSIGNAL) : recv(socket, data, size, flags);

        if (moved > 0) {
            data += moved;
            size -= (size_t)moved;
        } else if (moved == 0 || (errno != EAGAIN && errno != EINTR)) {
            return STATUS_CLOSED;
        } else if (errno == EAGAIN && !wait_for_socket(socket, event, deadline_ns)) {
            return STATUS_TIMEOUT;
        }
    }
    return STATUS_OK;
}

enum status process_message_send(int socket, struct writer *out, uint64_t deadline_ns)
{
    if (out->buffer.size > PROCESS_MESSAGE_MAX) {
        return STATUS_TOO_LARGE;
    }
    store_u32(out->buffer.data, (uint32_t)(out->buffer.size - sizeof(uint32_t)));
    return move_bytes(socket, POLLOUT, out->buffer.data, out->buffer.size, deadline_ns);
}

enum status process_message_receive(int socket, struct buffer *memory, uint64_t deadline_ns,
                                    enum process_message *kind, struct reader *in)
{
    uint8_t head[sizeof(uint32_t)] = {0};
    enum status status = move_bytes(socket, POLLIN, head, sizeof(head), deadline_ns);
    const size_t size = load_u32(head);

    if (status != STATUS_OK || size > PROCESS_MESSAGE_MAX) {
        return status != STATUS_OK ? status : STATUS_TOO_LARGE;
    }
    buffer_clear(memory);
    status = move_bytes(socket, POLLIN, buffer_reserve(memory, size), size, deadline_ns);
    reader_init(in, bytes_of(memory->data, status == STATUS_OK ? size : 0), NULL);
    *kind = (enum process_message)process_read_enum(in, PROCESS_RESULT);
    return status;
}

void process_write_text(struct writer *out, struct string text)
{
    write_bytes(out, bytes_of_string(text), false);
}

struct string process_read_text(struct reader *in)
{
    const struct bytes bytes = read_nullable_bytes(in, false);

    return (struct string){(const char *)bytes.data, bytes.size};
}

int process_read_enum(struct reader *in, int last)
{
    const int value = (uint8_t)read_int8(in);

    if (value > last) {
        reader_fail(in);
        return 0;
    }
    return value;
}

void process_write_key(struct writer *out, const struct schema_key *key)
{
    process_write_text(out, key->subject);
    write_uuid(out, key->guid);
    write_int32(out, key->version);
    write_int32(out, key->id);
    write_bool(out, key->versions);
}

void process_read_key(struct reader *in, struct schema_key *key)
{
    key->subject = process_read_text(in);
    key->guid = read_uuid(in);
    key->version = read_int32(in);
    key->id = read_int32(in);
    key->versions = read_bool(in);
}

void process_write_record(struct writer *out, const struct record *record)
{
    write_bytes(out, record->key, false);
    write_bytes(out, record->value, false);
    write_bytes(out, record->headers, false);
}

void process_read_record(struct reader *in, struct record *record)
{
    *record = (struct record){.key = read_nullable_bytes(in, false)};
    record->value = read_nullable_bytes(in, false);
    record->headers = read_nullable_bytes(in, false);
}

void process_write_decoded(struct writer *out, const struct decoded *decoded)
{
    process_write_text(out, decoded->json);
    process_write_text(out, decoded->name);
    process_write_text(out, decoded->problem);
    process_write_text(out, decoded->doubt);
    write_uuid(out, decoded->guid);
    write_int32(out, decoded->id);
    write_int8(out, (int8_t)decoded->type);
    write_int8(out, (int8_t)decoded->form);
    write_bool(out, decoded->in_header);
    write_bool(out, decoded->missing);
    write_bool(out, decoded->unverified);
}

void process_read_decoded(struct reader *in, struct decoded *decoded)
{
    decoded->json = process_read_text(in);
    decoded->name = process_read_text(in);
    decoded->problem = process_read_text(in);
    decoded->doubt = process_read_text(in);
    decoded->guid = read_uuid(in);
    decoded->id = read_int32(in);
    decoded->type = (enum schema_type)process_read_enum(in, SCHEMA_UNKNOWN);
    decoded->form = (enum decoded_form)process_read_enum(in, DECODED_INTEGER);
    decoded->in_header = read_bool(in);
    decoded->missing = read_bool(in);
    decoded->unverified = read_bool(in);
    if ((decoded->form == DECODED_RAW) != (decoded->json.size == 0)) {
        reader_fail(in);
    }
}

void process_write_request(struct writer *out, const struct encode_request *request)
{
    process_write_text(out, request->json);
    process_write_key(out, &request->schema);
    process_write_text(out, request->message);
    process_write_text(out, request->decoded_as);
    write_bool(out, request->ignore_rules);
    write_int8(out, (int8_t)request->part);
    write_bool(out, request->in_header);
}

void process_read_request(struct reader *in, struct encode_request *request)
{
    request->json = process_read_text(in);
    process_read_key(in, &request->schema);
    request->message = process_read_text(in);
    request->decoded_as = process_read_text(in);
    request->ignore_rules = read_bool(in);
    request->part = (enum record_part)process_read_enum(in, RECORD_VALUE);
    request->in_header = read_bool(in);
}

void process_write_options(struct writer *out, const struct schema_process_options *options)
{
    write_bytes(out, options->terms.exact_key, false);
    process_write_text(out, options->terms.key);
    process_write_text(out, options->terms.value);
    process_write_text(out, options->terms.header);
    process_write_text(out, options->terms.filter);
    write_bool(out, options->codec.source != NULL);
    process_write_text(out, options->codec.topic);
    for (size_t part = 0; part < RECORD_PARTS; part++) {
        const struct given_schema *given = &options->codec.given[part];

        process_write_text(out, given->message);
        write_int8(out, (int8_t)given->type);
        write_array_count(out, (int32_t)given->file_count, false);
        for (size_t i = 0; i < given->file_count; i++) {
            process_write_text(out, given->files[i].name);
            process_write_text(out, given->files[i].text);
        }
    }
}

void process_read_options(struct reader *in, struct schema_source *source, struct schema_process_options *options)
{
    *options = (struct schema_process_options){.terms.exact_key = read_nullable_bytes(in, false)};
    options->terms.key = process_read_text(in);
    options->terms.value = process_read_text(in);
    options->terms.header = process_read_text(in);
    options->terms.filter = process_read_text(in);
    options->codec.source = read_bool(in) ? source : NULL;
    options->codec.topic = process_read_text(in);
    for (size_t part = 0; part < RECORD_PARTS; part++) {
        struct given_schema *given = &options->codec.given[part];

        given->message = process_read_text(in);
        given->type = (enum schema_type)process_read_enum(in, SCHEMA_UNKNOWN);
        const int32_t count = read_array_count(in, false, false, 2 * sizeof(int32_t), READER_ARRAY_MAX);
        struct schema_file *files = read_array_alloc(in, count, sizeof(*files));

        given->files = files;
        for (; files != NULL && given->file_count < (size_t)count; given->file_count++) {
            files[given->file_count].name = process_read_text(in);
            files[given->file_count].text = process_read_text(in);
        }
    }
}

void process_omit_json(struct decoded *decoded)
{
    decoded->json = STRING_NULL;
    decoded->name = STRING_NULL;
    decoded->doubt = STRING_NULL;
    decoded->problem = STRING("its decoded form is too large to show here");
    decoded->form = DECODED_RAW;
}
