/* See marker.h. */
#include "common/store/marker.h"

#include "common/store/envelope.h"
#include "common/store/name.h"

#define MARKER_BYTES_MAX 4096

static struct store_name marker_require(struct store *store, struct uuid cluster, struct uuid id)
{
    const struct store_name name = store_name_of_marker(cluster, id);

    if (store->ops->require != NULL) {
        store->ops->require(store, name.text);
    }
    return name;
}

enum status store_marker_write(struct store *store, struct store_call *call, struct uuid cluster, struct uuid id)
{
    const struct store_name name = marker_require(store, cluster, id);
    struct buffer frame = {0};
    enum status status;

    envelope_write(&frame, ENVELOPE_MARKER, bytes_of(id.data, sizeof(id.data)));
    status = store_put_bytes(store, call, name.text, buffer_bytes(&frame));
    buffer_deinit(&frame);
    return status == STATUS_OK ? store_marker_check(store, call, cluster, id) : status;
}

/* Records are read by ranges. A store without them must get no uploads, or records would leave the disks. */
static enum status marker_check_range(struct store *store, struct store_call *call, const char *name,
                                      struct bytes whole)
{
    const struct bytes middle = bytes_of(whole.data + 1, whole.size - 2);
    struct buffer read = {0};
    enum status status = store_get(store, call, name, 1, middle.size, &read);

    if (status == STATUS_OK && !bytes_equal(buffer_bytes(&read), middle)) {
        status = store_fail(call, STATUS_INVALID, "the store returns wrong bytes for a range of %s", name);
    }
    buffer_deinit(&read);
    return status;
}

enum status store_marker_check(struct store *store, struct store_call *call, struct uuid cluster, struct uuid id)
{
    const struct store_name name = marker_require(store, cluster, id);
    struct buffer frame = {0};
    struct bytes payload;
    enum status status = store_get_whole(store, call, name.text, MARKER_BYTES_MAX, &frame);

    if (status == STATUS_OK) {
        status = envelope_read(buffer_bytes(&frame), ENVELOPE_MARKER, &payload);
        if (status == STATUS_OK && !bytes_equal(payload, bytes_of(id.data, sizeof(id.data)))) {
            status = STATUS_CORRUPT;
        }
        status = envelope_explain(call, name.text, status);
        status = status == STATUS_OK ? marker_check_range(store, call, name.text, buffer_bytes(&frame)) : status;
    } else if (status == STATUS_NOT_FOUND) {
        (void)store_fail(call, status, "%s lacks the cluster's marker: it is another store, or is not mounted; if "
                                       "objects were lost, run millrace store repair (%s)",
                         store->url, name.text);
    }
    buffer_deinit(&frame);
    return status;
}

static bool witness_visit(void *found, const struct store_entry *entry)
{
    (void)entry;
    *(bool *)found = true;
    return false;
}

bool store_marker_has_witness(struct store *store, struct uuid cluster, struct uuid id, const char *folder)
{
    struct store_call call = {0};
    bool found = false;

    if (store->ops->require != NULL) {
        store->ops->require(store, folder);
    }
    (void)!store_list(store, &call, folder, NULL, witness_visit, &found);
    (void)marker_require(store, cluster, id);
    return found;
}
