/* See peer_login.h. */
#include "controller/machine/peer_login.h"

#include "common/metadata/logins.h"
#include "common/metadata/replay.h"
#include "common/sasl/client.h"
#include "common/sasl/membership.h"

static enum status replay_credential(struct image *image, const struct metadata_record *record, int64_t offset)
{
    return record->type == METADATA_USER_SCRAM_CREDENTIAL_RECORD ||
                   record->type == METADATA_REMOVE_USER_SCRAM_CREDENTIAL_RECORD
               ? image_replay(image, record, offset)
               : STATUS_OK;
}

/* Whether the user has a credential at the end of this controller's log. A restarted controller does not know which
 * entries are committed until it has a leader, so all of them count. */
static bool is_stored_user(const struct machine *machine, const struct quorum_status *status, struct string name)
{
    struct image *image = image_own(image_ref(machine->image));
    int64_t next_offset = image_offset(image) + 1;
    enum status replayed = STATUS_OK;

    for (uint64_t index = status->applied_index + 1; index <= status->last_index && replayed == STATUS_OK; index++) {
        uint64_t term = 0;
        const struct bytes entry = quorum_command_at(machine->quorum, index, &term);
        struct batch_header header;

        /* machine_apply passes over the same batches. */
        if (entry.data == NULL || batch_header_read(entry, &header) != STATUS_OK ||
            header.base_offset != next_offset || header.partition_leader_epoch != (int32_t)term) {
            continue;
        }
        next_offset = batch_last_offset(&header) + 1;
        if (!header.control && memmem(entry.data, entry.size, name.data, name.size) != NULL) {
            replayed = image_visit_records(image, &header, entry, replay_credential);
        }
    }
    const bool stored = image_has_user(image, name);

    image_unref(image);
    return stored;
}

/* If this controller's own user is neither stored nor listed, the others can admit it only as the user of their own
 * sasl.jaas.config, so they all authenticate as that user. */
static bool controllers_may_be_stored_users(const struct machine *machine, const struct quorum_status *status)
{
    const struct sasl_identity *own = machine->options.quorum.self.identity;
    const struct membership lists = {.listed = string_of(config_string(machine->options.config, "cluster.members")),
                                     .super_users = string_of(config_string(machine->options.config, "super.users"))};

    return own != NULL && (membership_names(&lists, own->name) || is_stored_user(machine, status, own->name));
}

const char *peer_login_refusal(const struct machine *machine, struct string principal)
{
    const size_t prefix = sizeof(PRINCIPAL_PREFIX) - 1;
    struct quorum_status status;

    quorum_status_get(machine->quorum, &status);
    if (status.has_caught_up) {
        return NULL;
    }
    if (!controllers_may_be_stored_users(machine, &status)) {
        return "the peer is not the controllers' user, and this controller has not loaded the current users yet";
    }
    if (!is_stored_user(machine, &status, (struct string){principal.data + prefix, principal.size - prefix})) {
        return "the peer's user was deleted";
    }
    return NULL;
}
