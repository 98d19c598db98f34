/* One machine's disk: a tree of names and inodes behind the calls of common/env/disk.h, its faults and what it
 * costs. */
#ifndef SIM_DISK_H
#define SIM_DISK_H

#include "common/env/disk.h"
#include "tests/sim/world/world.h"

struct sim_disk;
struct sim_inode;

struct sim_disk *disk_create(struct sim_process *process);
void disk_free(struct sim_disk *disk);
struct disk *disk_of(struct sim_disk *disk);
/* The process has crashed: its open files are gone, the cache stays. */
void disk_abandon(struct sim_disk *disk);
void disk_power_cut(struct sim_disk *disk);
size_t disk_open_files(const struct sim_disk *disk);
/* Whether an open file of the inode has a second reference, such as that of a response which is not sent yet. */
bool disk_shares_file(const struct sim_disk *disk, const struct sim_inode *inode);
uint64_t disk_used_bytes(const struct sim_disk *disk);
/* What may still be written; UINT64_MAX unless a fault limits the capacity. */
uint64_t disk_free_bytes(const struct sim_disk *disk);
/* Whether sim_disk_faults.read_error_per_million has ever made a read fail. */
bool disk_has_failed_reads(const struct sim_disk *disk);
/* Replaces the file or directory at `path` with a copy of `older`, durably. */
void disk_put_back(struct sim_disk *disk, const char *path, const struct sim_inode *older);
/* Flips a bit of a file whose name and bytes are durable; does nothing if there is none. */
void disk_rot(struct sim_disk *disk);
/* For tests to change: file_system.h. */
struct sim_file_system *disk_file_system_of(struct sim_disk *disk);
/* The inode of a file that is open on a simulated disk. */
struct sim_inode *disk_inode_of(struct file *file);
/* The directory that all paths begin at, for who looks at the platter. */
const struct sim_inode *disk_root(const struct sim_disk *disk);

#endif
