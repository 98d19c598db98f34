/* A disk in front of another one that counts what is asked of it and fails chosen calls: for sweeps that let the N-th
 * call fail, for all N. Single-threaded. */
#ifndef SUPPORT_FAULT_DISK_H
#define SUPPORT_FAULT_DISK_H

#include "common/env/disk.h"

struct fault_disk {
    struct disk disk;
    struct disk *inner;    /* borrowed */
    uint64_t calls;        /* of every kind but closing */
    uint64_t reads;        /* file_read only */
    uint64_t writes;       /* file_write only */
    uint64_t syncs;        /* file_sync only */
    uint64_t written_back; /* bytes of file_await_writeback, each call of which takes `write_ns` */
    size_t open_files;
    uint64_t opened_to_write; /* so many, up to now */
    uint64_t fail_at;      /* this call fails, 0: none; counted as `calls` */
    bool fail_on;          /* and all behind it do */
    enum status fail_with; /* STATUS_OK stands for STATUS_IO */
    bool stopped;          /* the process has ended: all calls fail and leave nothing */
    bool failed;           /* it happened */
    uint64_t bad_byte;     /* every read of this position in any file fails with STATUS_IO; 0: none */
    uint64_t clock_ns;     /* what the disk's clock shows */
    uint64_t write_ns;     /* that each file_write takes */
    uint64_t sync_ns;      /* that each file_sync takes */
    bool crowded;          /* ... because others have the processor, which can be told then */
    uint64_t sleeps;
};

void fault_disk_init(struct fault_disk *disk, struct disk *inner);

#endif
