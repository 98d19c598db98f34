/* The device behind cloud_disk.py: a FUSE file system that is one sparse file in memory, and answers late.
 *
 *     cloud_disk FUSE_DESCRIPTOR DISK_BYTES MEMORY_BYTES
 *
 * Each `struct model` that arrives on the standard input replaces the present one. The program ends with that input. */
#include <errno.h>
#include <linux/fuse.h>
#include <math.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define BLOCK_BYTES 4096
#define EXTENT_BYTES ((size_t)64 << 10)
#define TRANSFER_BYTES_MAX ((size_t)1 << 20)
#define REPLY_PARTS_MAX (TRANSFER_BYTES_MAX / EXTENT_BYTES + 2)
#define TRANSFERS_MAX 512

/* As `Model` in cloud_disk.py. */
struct model {
    double latency_ms, iops, mb_per_s, burst_ms, spread;
};

/* A read or write that has not been answered yet. */
struct transfer {
    double due_s;
    uint64_t unique;
    uint64_t offset;
    uint32_t size;
    bool is_read;
};

struct device {
    int channel;
    uint64_t size;
    struct model model;
    double operations_paid_s, bytes_paid_s; /* when each limit has paid for all transfers so far */
    unsigned short random[3];
    uint8_t **extents; /* NULL where the image holds zeros */
    void *unused;      /* a list of extents, linked through their first bytes */
    struct transfer transfers[TRANSFERS_MAX];
    size_t transfer_count;
    uint8_t zeros[EXTENT_BYTES];
    _Alignas(BLOCK_BYTES) uint8_t request[TRANSFER_BYTES_MAX + BLOCK_BYTES];
};

static double now_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void *map_zeros(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (memory == MAP_FAILED) {
        perror("cloud_disk: mmap");
        exit(1);
    }
    madvise(memory, size, MADV_HUGEPAGE);
    return memory;
}

static void image_recycle(struct device *device, void *extent)
{
    *(void **)extent = device->unused;
    device->unused = extent;
}

/* Touches the memory now, because page faults during a measurement would take the servers' processors. */
static void image_reserve(struct device *device, size_t size)
{
    uint8_t *memory = memset(map_zeros(size), 0, size);

    for (size_t at = 0; at + EXTENT_BYTES <= size; at += EXTENT_BYTES) {
        image_recycle(device, memory + at);
    }
}

/* How much of the range from `at` to `end` lies in its first extent. */
static size_t extent_share(uint64_t at, uint64_t end)
{
    const size_t room = EXTENT_BYTES - at % EXTENT_BYTES;

    return end - at < room ? end - at : room;
}

static void image_write(struct device *device, uint64_t offset, uint64_t end, const uint8_t *data)
{
    for (uint64_t at = offset; at < end; at += extent_share(at, end)) {
        uint8_t **extent = &device->extents[at / EXTENT_BYTES];
        const size_t size = extent_share(at, end);

        if (*extent == NULL) {
            if (device->unused == NULL) {
                image_reserve(device, 32 * EXTENT_BYTES);
            }
            *extent = device->unused;
            device->unused = *(void **)device->unused;
            if (size < EXTENT_BYTES) {
                memset(*extent, 0, EXTENT_BYTES);
            }
        }
        memcpy(*extent + at % EXTENT_BYTES, data + (at - offset), size);
    }
}

static void image_discard(struct device *device, uint64_t offset, uint64_t end)
{
    for (uint64_t at = offset; at < end; at += extent_share(at, end)) {
        uint8_t **extent = &device->extents[at / EXTENT_BYTES];

        if (*extent != NULL && extent_share(at, end) == EXTENT_BYTES) {
            image_recycle(device, *extent);
            *extent = NULL;
        } else if (*extent != NULL) {
            memset(*extent + at % EXTENT_BYTES, 0, extent_share(at, end));
        }
    }
}

/* The first of `parts` is left free for the header. */
static void reply_with(const struct device *device, uint64_t unique, int error, struct iovec *parts, int count)
{
    struct fuse_out_header header = {.unique = unique, .error = -error};

    parts[0] = (struct iovec){&header, sizeof(header)};
    for (int i = 0; i < count; i++) {
        header.len += (uint32_t)parts[i].iov_len;
    }
    /* ENOENT means that the request was interrupted. */
    if (writev(device->channel, parts, count) < 0 && errno != ENOENT) {
        perror("cloud_disk: reply");
    }
}

static void reply(const struct device *device, uint64_t unique, void *body, size_t size)
{
    reply_with(device, unique, 0, (struct iovec[]){{0}, {body, size}}, 2);
}

static void transfer_finish(struct device *device, const struct transfer *transfer)
{
    const uint64_t end = transfer->offset + transfer->size;
    struct iovec parts[REPLY_PARTS_MAX];
    int count = 1;

    if (!transfer->is_read) {
        reply(device, transfer->unique, &(struct fuse_write_out){.size = transfer->size},
              sizeof(struct fuse_write_out));
        return;
    }
    for (uint64_t at = transfer->offset; at < end; at += extent_share(at, end)) {
        uint8_t *extent = device->extents[at / EXTENT_BYTES];

        parts[count++] = (struct iovec){extent ? extent + at % EXTENT_BYTES : device->zeros, extent_share(at, end)};
    }
    reply_with(device, transfer->unique, 0, parts, count);
}

/* Log-normal around the model's latency, by the Box-Muller transform. */
static double draw_latency_s(struct device *device)
{
    const double radius = sqrt(-2 * log(1 - erand48(device->random)));

    return device->model.latency_ms / 1e3 *
           exp(device->model.spread * radius * cos(2 * M_PI * erand48(device->random)));
}

/* A transfer waits for both limits, and then for the latency, in which transfers overlap. */
static void transfer_begin(struct device *device, struct transfer transfer)
{
    const struct model *model = &device->model;
    const double now = now_s();
    const double kept_since = now - model->burst_ms / 1e3;

    device->operations_paid_s = fmax(device->operations_paid_s, kept_since) + 1 / model->iops;
    device->bytes_paid_s = fmax(device->bytes_paid_s, kept_since) + transfer.size / (model->mb_per_s * 1e6);
    transfer.due_s = fmax(now, fmax(device->operations_paid_s, device->bytes_paid_s)) + draw_latency_s(device);
    device->transfers[device->transfer_count++] = transfer;
}

/* Answers the transfers that are due, in the order of their arrival. Returns the seconds until the next one is. */
static double transfers_finish_due(struct device *device)
{
    const double now = now_s();
    double next_s = now + 3600;
    size_t kept = 0;

    for (size_t i = 0; i < device->transfer_count; i++) {
        const struct transfer transfer = device->transfers[i];

        if (transfer.due_s <= now) {
            transfer_finish(device, &transfer);
        } else {
            next_s = transfer.due_s < next_s ? transfer.due_s : next_s;
            device->transfers[kept++] = transfer;
        }
    }
    device->transfer_count = kept;
    return fmax(next_s - now_s(), 0);
}

/* The requests that a loop device needs besides those for the file's contents. */
static void serve_metadata(const struct device *device, const struct fuse_in_header *header)
{
    struct fuse_init_out init = {.major = 7, .minor = 31, .time_gran = 1,
                                 .flags = FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_ASYNC_DIO | FUSE_MAX_PAGES,
                                 .max_background = TRANSFERS_MAX, .congestion_threshold = TRANSFERS_MAX,
                                 .max_write = TRANSFER_BYTES_MAX, .max_pages = TRANSFER_BYTES_MAX / BLOCK_BYTES};
    struct fuse_attr_out attributes = {.attr_valid = 1 << 20,
                                       .attr = {.ino = 1, .size = device->size, .blocks = device->size / 512,
                                                .mode = S_IFREG | 0600, .nlink = 1, .blksize = BLOCK_BYTES}};
    struct fuse_statfs_out space = {.st = {.bsize = BLOCK_BYTES, .frsize = BLOCK_BYTES, .namelen = 255}};
    struct fuse_open_out opened = {0};

    switch (header->opcode) {
    case FUSE_INIT: reply(device, header->unique, &init, sizeof(init)); break;
    case FUSE_GETATTR:
    case FUSE_SETATTR: reply(device, header->unique, &attributes, sizeof(attributes)); break;
    case FUSE_STATFS: reply(device, header->unique, &space, sizeof(space)); break;
    case FUSE_OPEN: reply(device, header->unique, &opened, sizeof(opened)); break;
    case FUSE_FLUSH:
    case FUSE_FSYNC:
    case FUSE_RELEASE: reply(device, header->unique, NULL, 0); break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT: break;
    default: reply_with(device, header->unique, ENOSYS, &(struct iovec){0}, 1);
    }
}

static void serve(struct device *device)
{
    const struct fuse_in_header *header = (const void *)device->request;
    const void *body = header + 1;

    if (header->opcode == FUSE_WRITE) {
        const struct fuse_write_in *in = body;

        transfer_begin(device, (struct transfer){.unique = header->unique, .size = in->size});
        image_write(device, in->offset, in->offset + in->size, (const uint8_t *)(in + 1));
    } else if (header->opcode == FUSE_READ) {
        const struct fuse_read_in *in = body;

        transfer_begin(device, (struct transfer){.unique = header->unique, .offset = in->offset, .size = in->size,
                                                 .is_read = true});
    } else if (header->opcode == FUSE_FALLOCATE) {
        const struct fuse_fallocate_in *in = body;

        image_discard(device, in->offset, in->offset + in->length);
        reply(device, header->unique, NULL, 0);
    } else {
        serve_metadata(device, header);
    }
}

/* False once the standard input has ended or the file system is unmounted. */
static bool take_turn(struct device *device)
{
    const double wait_s = transfers_finish_due(device);
    const struct timespec wait = {.tv_sec = (time_t)wait_s, .tv_nsec = (long)(fmod(wait_s, 1) * 1e9)};
    struct pollfd inputs[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = device->channel, .events = POLLIN}};

    if (ppoll(inputs, device->transfer_count < TRANSFERS_MAX ? 2 : 1, &wait, NULL) <= 0) {
        return true;
    }
    if (inputs[0].revents != 0) {
        return read(STDIN_FILENO, &device->model, sizeof(device->model)) == sizeof(device->model);
    }
    if (read(device->channel, device->request, sizeof(device->request)) < 0) {
        return errno != ENODEV;
    }
    serve(device);
    return true;
}

int main(int argc, char **argv)
{
    if (argc != 4) {
        fputs("Usage: cloud_disk FUSE_DESCRIPTOR DISK_BYTES MEMORY_BYTES\n", stderr);
        return 2;
    }
    struct device *device = map_zeros(sizeof(*device));

    device->channel = (int)strtol(argv[1], NULL, 10);
    device->size = strtoull(argv[2], NULL, 10);
    device->model = (struct model){.iops = INFINITY, .mb_per_s = INFINITY};
    device->extents = map_zeros((device->size / EXTENT_BYTES + 1) * sizeof(*device->extents));
    image_reserve(device, strtoull(argv[3], NULL, 10));
    /* A real disk does not wait for a processor. */
    if (nice(-10) == -1) {
        perror("cloud_disk: nice");
    }
    while (take_turn(device)) {
    }
    return 0;
}
