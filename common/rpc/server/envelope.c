/* See envelope.h. */
#include "common/rpc/server/envelope.h"

#include "common/acl/ip_address.h"
#include "common/base/memory.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/connection_usage.h"
#include "common/wire/error.h"

#include "wire/envelope.h"

#define ENVELOPE_VERSION 0
/* Of envelope.kmsg. */
#define TAG_PINNED_IDS 10000
#define TAG_PINNED_OFFSET 10001
#define TAG_TRACKED 10002
#define PRINCIPAL_VERSION 0
#define PRINCIPAL_TYPE STRING("User")
#define PREFIX_SIZE (sizeof(PRINCIPAL_PREFIX) - 1)
/* Far above Kafka's own tags, as in our schemas. */
#define TAG_MEMBER 10000
#define TAG_RESTRICTED 10001
#define TAG_CLIENT_ID 10002
#define TAG_CREDENTIAL 10003
#define TAG_GROUPS 10004
#define FRAME_SIZE_BYTES 4

/* The values of TAG_MEMBER. */
enum membership_verdict { VERDICT_CLIENT, VERDICT_PRESUMED_MEMBER, VERDICT_MEMBER };

/* What a forwarder says about the sender of a request. */
struct sender {
    struct string name;
    struct string client_id;
    struct bytes groups;
    uint8_t verdict;
    bool by_token;
    bool by_credential;
    bool restricted;
};

static void write_tag(struct writer *writer, uint32_t tag, int8_t value)
{
    write_uvarint(writer, tag);
    write_uvarint(writer, 1);
    write_int8(writer, value);
}

static void write_principal(struct writer *writer, const struct rpc_request *sender)
{
    const struct string name = {sender->principal.data + PREFIX_SIZE, sender->principal.size - PREFIX_SIZE};
    const int8_t unproved = rpc_request_is_from_member(sender) ? VERDICT_PRESUMED_MEMBER : VERDICT_CLIENT;
    const struct string client_id = rpc_client_id_kept(rpc_request_sender_client_id(sender));

    write_int16(writer, PRINCIPAL_VERSION);
    write_string(writer, PRINCIPAL_TYPE, true);
    write_string(writer, name, true);
    write_bool(writer, sender->by_token);
    write_uvarint(writer, (rpc_is_restricted(sender) ? 3U : 2U) + (sender->by_credential ? 1U : 0U) +
                              (sender->groups.size > 0 ? 1U : 0U));
    write_tag(writer, TAG_MEMBER, sender->role == CALLER_MEMBER ? (int8_t)VERDICT_MEMBER : unproved);
    if (rpc_is_restricted(sender)) {
        write_tag(writer, TAG_RESTRICTED, 1);
    }
    write_uvarint(writer, TAG_CLIENT_ID);
    write_uvarint(writer, (uint32_t)client_id.size);
    buffer_append(&writer->buffer, client_id.data, client_id.size);
    if (sender->by_credential) {
        write_tag(writer, TAG_CREDENTIAL, 1);
    }
    if (sender->groups.size > 0) {
        write_uvarint(writer, TAG_GROUPS);
        write_uvarint(writer, (uint32_t)sender->groups.size);
        buffer_append(&writer->buffer, sender->groups.data, sender->groups.size);
    }
}

const struct rpc_request *rpc_sender_copy(const struct rpc_request *request, struct arena *arena)
{
    struct rpc_request *copy = arena_need(arena, 1, sizeof(*copy));

    copy->principal = arena_copy_string(arena, request->principal);
    copy->groups = arena_copy_string(arena, request->groups);
    copy->role = request->role;
    copy->address = arena_copy_string(arena, request->address);
    copy->client_id = arena_copy_string(arena, rpc_client_id_kept(rpc_request_sender_client_id(request)));
    copy->by_token = request->by_token;
    copy->by_credential = request->by_credential;
    /* An Envelope tells only whether the sender has rights attached. */
    copy->rights = rpc_is_restricted(request) ? arena_need(arena, 1, sizeof(*copy->rights)) : NULL;
    return copy;
}

/* False if `data` is no principal of type User. */
static bool read_principal(struct bytes data, struct sender *sender)
{
    struct reader reader;
    bool known;

    if (data.data == NULL) {
        return false;
    }
    reader_init(&reader, data, NULL);
    known = read_int16(&reader) == PRINCIPAL_VERSION && string_equal(read_string(&reader, true), PRINCIPAL_TYPE);
    sender->name = read_string(&reader, true);
    sender->by_token = read_bool(&reader);
    for (uint32_t left = read_uvarint(&reader); left > 0 && reader_ok(&reader); left--) {
        const uint32_t tag = read_uvarint(&reader);
        const struct bytes value = read_raw(&reader, read_uvarint(&reader));

        if (tag == TAG_MEMBER && value.size == 1) {
            sender->verdict = value.data[0];
        }
        if (tag == TAG_CLIENT_ID) {
            sender->client_id = value.size > 0 ? (struct string){(const char *)value.data, value.size} : STRING("");
        }
        sender->groups = tag == TAG_GROUPS ? value : sender->groups;
        sender->restricted = sender->restricted || tag == TAG_RESTRICTED;
        sender->by_credential = sender->by_credential || tag == TAG_CREDENTIAL;
    }
    return known && reader_ok(&reader) && sender->name.size > 0 && sender->groups.size <= ACL_GROUPS_BYTES_MAX;
}

void rpc_handle_envelope(struct rpc_request *request)
{
    struct envelope_response *response = request->response;

    response->error_code = ERROR_PRINCIPAL_DESERIALIZATION_FAILURE;
    rpc_request_complete(request);
}

/* The forwarder has admitted the sender, so it is a client at least. It is a member only if both servers say so: the
 * same name can be a member's here and an ordinary user's on the forwarder's listener, and a listener that presumes
 * membership there must not open a stricter one here. */
static enum caller_role role_of_sender(const struct rpc_request *request, const struct sender *sender)
{
    const struct rpc_connection *connection = request->connection;
    const struct rpc_server_options *options = &connection->server->options;
    const bool server_certificate =
        sender->verdict == VERDICT_MEMBER && options->is_server_certificate != NULL &&
        options->is_server_certificate(options->service, connection->listener, sender->name);

    if (sender->verdict == VERDICT_CLIENT ||
        rpc_access_role(connection, request->principal, server_certificate) < CALLER_PRESUMED_MEMBER) {
        return CALLER_CLIENT;
    }
    return sender->verdict == VERDICT_MEMBER ? CALLER_MEMBER : CALLER_PRESUMED_MEMBER;
}

static struct string format_address(struct bytes raw, char text[IP_ADDRESS_TEXT_MAX])
{
    struct ip_address address = {.size = (uint8_t)raw.size};

    if (raw.size != 4 && raw.size != sizeof(address.data)) {
        return STRING("");
    }
    memcpy(address.data, raw.data, raw.size);
    return ip_address_format(&address, text);
}

bool rpc_envelope_open(struct rpc_request *request, struct reader *reader)
{
    struct reader outer = *reader;
    struct envelope_request envelope;
    struct sender sender = {0};
    char *principal;

    envelope_request_init(&envelope);
    envelope_request_read(&envelope, &outer, ENVELOPE_VERSION);
    if (!reader_ok(&outer) || !read_principal(envelope.request_principal, &sender)) {
        return false;
    }
    /* Not in the arena, which is reset when a large request is decoded again on a worker. */
    principal = memory_alloc(PREFIX_SIZE + sender.name.size + IP_ADDRESS_TEXT_MAX + sender.groups.size);
    memcpy(principal, PRINCIPAL_PREFIX, PREFIX_SIZE);
    memcpy(principal + PREFIX_SIZE, sender.name.data, sender.name.size);
    request->enveloped = true;
    request->envelope_correlation_id = request->correlation_id;
    request->principal = (struct string){principal, PREFIX_SIZE + sender.name.size};
    request->address = format_address(envelope.client_host_address, principal + request->principal.size);
    request->groups = STRING_NULL;
    if (sender.groups.size > 0) {
        char *copy = principal + request->principal.size + IP_ADDRESS_TEXT_MAX;

        request->groups = (struct string){memcpy(copy, sender.groups.data, sender.groups.size), sender.groups.size};
    }
    request->by_token = sender.by_token;
    request->envelope_client_id = sender.client_id;
    request->by_credential = sender.by_credential;
    request->restricted_by_forwarder = sender.restricted;
    request->role = role_of_sender(request, &sender);
    request->pins = (struct topic_pins){.ids = envelope.pinned_ids,
                                        .offset = envelope.pinned_offset,
                                        .tracked = envelope.tracked >= 0};
    reader_init(reader, envelope.request_data, reader->arena);
    return true;
}

/* Puts `header`, and the length that makes the frame's content a compact bytes field, behind the frame's size. */
static void nest(struct writer *writer, struct writer *header)
{
    struct buffer *buffer = &writer->buffer;
    size_t shift;

    write_uvarint(header, (uint32_t)(writer_size(writer) - FRAME_SIZE_BYTES + 1));
    shift = header->buffer.size;
    (void)buffer_reserve(buffer, shift);
    memmove(buffer->data + FRAME_SIZE_BYTES + shift, buffer->data + FRAME_SIZE_BYTES, buffer->size - FRAME_SIZE_BYTES);
    memcpy(buffer->data + FRAME_SIZE_BYTES, header->buffer.data, shift);
    buffer->size += shift;
    for (size_t i = 0; i < writer->splice_count; i++) {
        writer->splices[i].at += shift;
    }
}

/* Writes the tagged fields of an Envelope. */
static void write_pins(struct writer *writer, const struct topic_pins *pins, bool is_request)
{
    if (!pins->tracked || (!is_request && pins->offset == 0)) {
        write_tagged_fields_none(writer);
        return;
    }
    write_uvarint(writer, is_request ? 3 : 2);
    size_t mark = write_tag_begin(writer, TAG_PINNED_IDS);

    write_bytes(writer, pins->ids.size > 0 ? pins->ids : bytes_of("", 0), true);
    write_tag_end(writer, mark);
    mark = write_tag_begin(writer, TAG_PINNED_OFFSET);
    write_int64(writer, pins->offset);
    write_tag_end(writer, mark);
    if (is_request) {
        mark = write_tag_begin(writer, TAG_TRACKED);
        write_int32(writer, 0);
        write_tag_end(writer, mark);
    }
}

void rpc_envelope_wrap_request(struct writer *writer, const struct request_header *header,
                               const struct rpc_request *sender)
{
    struct request_header outer = *header;
    struct ip_address address;
    const bool numeric = ip_address_parse(sender->address, &address);
    struct writer scratch;

    outer.key = API_ENVELOPE;
    outer.version = ENVELOPE_VERSION;
    writer_init(&scratch);
    request_header_write(&outer, &scratch);
    nest(writer, &scratch);
    writer_clear(&scratch);
    write_principal(&scratch, sender);
    write_bytes(writer, buffer_bytes(&scratch.buffer), true);
    write_bytes(writer, numeric ? bytes_of(address.data, address.size) : bytes_of("", 0), true);
    write_pins(writer, &sender->pins, true);
    writer_deinit(&scratch);
}

void rpc_envelope_wrap_response(struct writer *writer, const struct rpc_request *request)
{
    struct writer header;

    writer_init(&header);
    response_header_write(request->envelope_correlation_id, API_ENVELOPE, ENVELOPE_VERSION, &header);
    nest(writer, &header);
    write_int16(writer, ERROR_NONE);
    write_pins(writer, &request->pins, false);
    writer_deinit(&header);
}

int16_t rpc_envelope_open_response(struct reader *reader, int32_t correlation_id, struct topic_pins *pins)
{
    const bool expected = response_header_read(API_ENVELOPE, ENVELOPE_VERSION, reader) == correlation_id;
    struct envelope_response envelope;

    envelope_response_init(&envelope);
    envelope_response_read(&envelope, reader, ENVELOPE_VERSION);
    if (!expected || !reader_ok(reader) || (envelope.error_code == ERROR_NONE && envelope.response_data.data == NULL)) {
        reader_fail(reader);
        return ERROR_NONE;
    }
    if (envelope.error_code == ERROR_NONE) {
        *pins = (struct topic_pins){.ids = envelope.pinned_ids, .offset = envelope.pinned_offset};
        reader_init(reader, envelope.response_data, reader->arena);
    }
    return envelope.error_code;
}
