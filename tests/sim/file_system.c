/* See file_system.h. */
#include "tests/sim/file_system.h"

#include "tests/sim/names.h"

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

void file_system_describe(const struct sim_file_system *file_system, struct file_system *found)
{
    *found = file_system->ignores_syncfs ? (struct file_system){.name = "fuse", .sync_below = SYNC_BELOW_UNKNOWN}
                                         : (struct file_system){.name = "ext4", .sync_below = SYNC_BELOW_WORKS};
}
