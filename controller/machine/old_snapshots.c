/* The part of the migration (controller/state/migration.h) that needs the log's files, and so runs on every controller
 * as it starts. It changes only the image in memory; the next snapshot keeps the result. */
#include "controller/machine/machine.h"

#include "common/metadata/removals.h"

/* Snapshots of releases 1 and 2 do not carry removals, and a node that was down during one needs it as proof. The log
 * files are trimmed whole and late, so they mostly still have the records that the snapshot covers. */
void machine_recover_removals(struct machine *machine)
{
    const struct quorum_glimpse log = quorum_look(machine->quorum);

    if (image_has_removals(machine->image)) {
        return;
    }
    for (uint64_t index = log.base_index + 1; index <= log.applied_index; index++) {
        struct bytes entry;
        uint64_t term;
        bool durable;

        if (quorum_look_at(machine->quorum, index, &term, &entry, &durable)) {
            image_recover_removals(&machine->image, entry);
        }
    }
}
