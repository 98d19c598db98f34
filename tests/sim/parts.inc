/* The parts of workload `cluster` (scene.h), in the order in which their hooks run. */

/* The cluster and its administration. */
PART(admin)
PART(balance)
PART(directories)
PART(durability)
PART(controller_disk)
PART(hot_keys) /* before lost_metadata, which ends the cluster */
PART(lost_metadata)
PART(voters)
PART(restore)
PART(second_history)
PART(lossy)
PART(access)

/* Faults and thresholds. */
PART(expiry) /* before the parts that forbid jumps of clocks, or move all clocks after the storm */
PART(unfinished)
PART(late)
PART(refill)
PART(full_disk)
PART(file_system)
PART(write_paths)
PART(unsynced_tail)
PART(silence)
PART(damage)
PART(steady)
PART(outage)
PART(sick_disks)
PART(hand_over)

/* Logs and their clients. */
PART(bulk)
PART(purge)
PART(old_checkpoint)
PART(tailer)
PART(quiet_write)
PART(schemas)
PART(agreement)

/* Groups. */
PART(group)
PART(subscribers)
PART(observer)
PART(queues)

/* Transactions. */
PART(transactions)

/* Last, because they advance the clocks in their audits. */
PART(group_admin)
PART(tier)
