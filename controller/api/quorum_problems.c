/* See quorum_problems.h. */
#include "controller/api/quorum_problems.h"

/* A write of the log can consist of several syncs. */
#define DISK_HUNG_NS (10 * NS_PER_SECOND)
#define DISK_SLOW_WRITES 5

/* The other controllers commit without this one's disk, even if it is the active one, so nothing else shows this. */
static void check_log_writes(const char *directory, const struct quorum_trouble *trouble, struct problems *problems)
{
    if (trouble->writing_ns >= DISK_HUNG_NS) {
        problems_add(problems, PROBLEM_CONTROLLER_DISK_HUNG,
                     "the disk of %s is hung, as it completes no write: check the disk, and do not stop "
                     "another controller",
                     directory);
    } else if (trouble->slow_writes >= DISK_SLOW_WRITES) {
        problems_add(problems, PROBLEM_CONTROLLER_DISK_SLOW,
                     "the disk of %s is slow, as its last writes took more than a second each: check the disk and "
                     "what else uses it",
                     directory);
    }
}

void api_find_quorum_problems(const struct machine *machine, struct problems *problems)
{
    if (machine->quorum == NULL) {
        return;
    }
    const struct quorum_trouble trouble = quorum_find_trouble(machine->quorum);

    old_servers_find_problems(machine, problems);
    check_log_writes(machine->options.quorum.directory, &trouble, problems);
    if (trouble.foreign_id != QUORUM_ID_UNKNOWN) {
        problems_add(problems, PROBLEM_SECOND_QUORUM,
                     "there is a second quorum, as controller %d has another history of the metadata, and either may "
                     "be the one to keep: stop the controllers, and count each one's topics with --recover, which "
                     "changes nothing without --yes",
                     trouble.foreign_id);
    } else if (env_now_ns(machine->env) < machine->foreign_node.until_ns) {
        problems_add(problems, PROBLEM_SECOND_QUORUM,
                     "the controller belongs to a second quorum, as node %d has followed another history of the "
                     "metadata: restore the controllers' volumes, or the quorum from a survivor or a backup",
                     machine->foreign_node.id);
    }
    if (trouble.refilling) {
        problems_add(problems, PROBLEM_CONTROLLER_DAMAGED,
                     "the controller's log was damaged, and it waits for a copy from the active controller: keep all "
                     "others running, or if half of the controllers or more are damaged or lost, use --recover");
    } else if (trouble.survivor_id != QUORUM_ID_UNKNOWN && machine->orphaned) {
        problems_add(problems, PROBLEM_CONTROLLER_EMPTY,
                     "the controller's directory is empty and controller %d has the metadata: start the controllers "
                     "that are down, or if half of the volumes or more are lost, use --recover on a survivor",
                     trouble.survivor_id);
    }
    if (trouble.moved_id != QUORUM_ID_UNKNOWN) {
        problems_add(problems, PROBLEM_CONTROLLER_MOVED,
                     "controller %d gives another address than controller.quorum.voters lists, so nodes may not find "
                     "it: correct that setting on all servers",
                     trouble.moved_id);
    }
}
