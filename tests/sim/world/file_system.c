/* See file_system.h. */
#include "tests/sim/world/file_system.h"

#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"

#define CHECKPOINT_STALL_NS (300 * NS_PER_MS)

uint64_t file_system_sync_tree(struct list *pending, struct sim_inode *inode)
{
    uint64_t bytes = 0;

    if (inode->kind == DISK_FILE) {
        return inode_sync(inode);
    }
    names_sync(pending, inode);
    LIST_EACH(link, &inode->cached_names) {
        bytes += file_system_sync_tree(pending, LIST_ENTRY(link, struct sim_name, link)->inode);
    }
    return bytes;
}

void file_system_lose_tree(struct sim_inode *inode, struct prng *prng)
{
    if (inode->kind == DISK_FILE) {
        inode->error_unreported = inode->error_unreported || inode->write_count > 0;
        inode->errors += inode->write_count > 0 ? 1 : 0;
        inode_fail_sync(inode, prng);
        return;
    }
    LIST_EACH(link, &inode->cached_names) {
        file_system_lose_tree(LIST_ENTRY(link, struct sim_name, link)->inode, prng);
    }
}

void file_system_fail_writeback(struct sim_inode *directory, struct sim_inode *file, struct prng *prng)
{
    directory->errors++;
    if (file != NULL) {
        file->errors++;
        inode_fail_sync(file, prng);
    }
}

static void cut_power(void *context)
{
    struct sim_process *process = context;
    struct sim_file_system *file_system = disk_file_system_of(process->disk);

    if (file_system->cut_due && process->state == PROCESS_RUNNING) {
        sim_process_crash(process, SIM_POWER_CUT);
    }
    file_system->cut_due = false;
}

enum status file_system_fail_frame(struct sim_process *process, enum status failure)
{
    struct sim_file_system *file_system = disk_file_system_of(process->disk);

    if (file_system->frame_failure != failure) {
        return STATUS_OK;
    }
    sim_reached(process->world, failure == STATUS_NO_SPACE ? "frame without space" : "frame without descriptors");
    file_system->frame_failure = STATUS_OK;
    file_system->cut_due = true;
    process->lanes[ENV_LANE_BACKGROUND].stall_ns = CHECKPOINT_STALL_NS;
    sim_at(process->world, sim_between(process->world, 0, 2 * CHECKPOINT_STALL_NS), cut_power, process);
    return failure;
}

void file_system_describe(const struct sim_file_system *file_system, struct file_system *found)
{
    *found = file_system->ignores_syncfs ? (struct file_system){.name = "fuse", .sync_below = SYNC_BELOW_UNKNOWN}
                                         : (struct file_system){.name = "ext4", .sync_below = SYNC_BELOW_WORKS};
}
