/* Names in directories. A change of names (create, remove, rename) is seen at once and durable when one of its
 * directories is synced; until then it waits in the disk's list of pending changes. */
#ifndef SIM_NAMES_H
#define SIM_NAMES_H

#include "common/base/list.h"
#include "tests/sim/world/inode.h"

struct sim_name {
    struct list link;
    struct sim_inode *inode;
    char text[];
};

void names_clear(struct list *names);
/* The inode, borrowed, or NULL. */
struct sim_inode *names_find(const struct list *names, const char *text);
/* The same for a path below `root`, by the cached names. `root` may be NULL. */
const struct sim_inode *names_resolve(const struct sim_inode *root, const char *path);
/* Calls `entry` for each name. It may change the directory. */
void names_list(const struct list *names, void (*entry)(void *context, const char *name, enum disk_kind kind),
                void *context);
/* A durable copy of what the cache holds of a file or directory, with one reference. Its inodes join `inodes`. */
struct sim_inode *names_copy_tree(struct list *inodes, const struct sim_inode *from);

/* What rename(2) says about replacing `there` (may be NULL) by `moved`. */
enum status names_may_replace(const struct sim_inode *there, const struct sim_inode *moved);
bool names_ends_with(const char *name, const char *end);

/* `text` in `directory` shall show `inode`, or nothing if it is NULL. */
struct name_setting {
    struct sim_inode *directory;
    struct sim_inode *inode;
    const char *text;
};

/* Makes the settings (1 or 2) one change, in the cache and pending. */
void names_change(struct list *pending, const struct name_setting *settings, size_t count);
/* Makes all changes of `directory` durable. */
void names_sync(struct list *pending, struct sim_inode *directory);
/* Power is gone: some pending changes happen to be durable, the others never were. The tree below `root` is read
 * again. */
void names_power_cut(struct list *pending, struct sim_inode *root, struct prng *prng);
void names_forget(struct list *pending);

#endif
