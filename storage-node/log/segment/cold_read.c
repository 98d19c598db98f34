/* Reads that do not wait. */
#include "storage-node/log/segment/cold_read.h"

#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/log_slice.h"

/* A search goes on in the neighbourhood: bringing that along spares a few rounds. */
#define COLD_AROUND THRESHOLD("log.cold_bytes", (uint64_t)64 << 10, 64, 4096)

enum status cold_read(struct log_slice *cold, struct file *file, uint64_t position, void *into, size_t size,
                      size_t *got)
{
    enum status status;

    if (cold == NULL) {
        return file_read(file, position, into, size, got);
    }
    status = file_read_cached(file, position, into, size, got);
    if (status == STATUS_COLD) {
        const uint64_t start = position / COLD_AROUND * COLD_AROUND;

        *cold = (struct log_slice){
            .file = file_ref(file), .position = start, .size = (size_t)(position - start) + size + COLD_AROUND};
    }
    return status;
}
