/* See spool.h. */
#include "cli/spool/spool.h"

#include "cli/client/cli.h"
#include "common/base/assert.h"
#include "common/base/endian.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define SPOOL_BLOCK_SIZE (4U << 20U)

static const char *spool_directory(void)
{
    const char *directory = getenv("TMPDIR");

    return directory != NULL && directory[0] != '\0' ? directory : "/tmp";
}

static void spool_fail(struct spool *spool)
{
    cli_error("cannot keep the records in %s until all are read: %s", spool_directory(), strerror(errno));
    cli_hint("set TMPDIR to a directory with room for them");
    spool->failed = true;
}

/* NULL, with errno, if that fails. */
static FILE *open_unnamed_file(void)
{
    struct buffer path = {0};

    buffer_append_format(&path, "%s/millrace-XXXXXX%c", spool_directory(), '\0');
    const int descriptor = mkstemp((char *)path.data);
    FILE *file = descriptor >= 0 && unlink((char *)path.data) == 0 ? fdopen(descriptor, "w+") : NULL;

    buffer_deinit(&path);
    return file;
}

static void write_block(struct spool *spool)
{
    if (!spool->failed) {
        spool->file = spool->file != NULL ? spool->file : open_unnamed_file();
        if (spool->file == NULL || fwrite(&spool->block.size, sizeof(size_t), 1, spool->file) != 1 ||
            fwrite(spool->block.data, spool->block.size, 1, spool->file) != 1 || fflush(spool->file) != 0) {
            spool_fail(spool);
        }
    }
    buffer_clear(&spool->block);
}

static void read_block(struct spool *spool)
{
    size_t size = 0;

    buffer_clear(&spool->block);
    spool->at = 0;
    if (fread(&size, sizeof(size), 1, spool->file) == 1 &&
        fread(buffer_reserve(&spool->block, size), size, 1, spool->file) == 1) {
        spool->block.size = size;
    } else if (size > 0 || ferror(spool->file)) {
        spool_fail(spool);
    }
}

void spool_deinit(struct spool *spool)
{
    if (spool->file != NULL) {
        (void)fclose(spool->file);
    }
    buffer_deinit(&spool->block);
}

uint8_t *spool_add(struct spool *spool, size_t size)
{
    ASSERT(!spool->reading && size <= UINT32_MAX);
    if (spool->block.size >= SPOOL_BLOCK_SIZE) {
        write_block(spool);
    }
    uint8_t *item = buffer_reserve(&spool->block, sizeof(uint32_t) + size);

    store_u32(item, (uint32_t)size);
    spool->block.size += sizeof(uint32_t) + size;
    spool->count++;
    return item + sizeof(uint32_t);
}

bool spool_next(struct spool *spool, struct bytes *item)
{
    if (!spool->reading && spool->file != NULL) {
        write_block(spool);
        if (!spool->failed && fseek(spool->file, 0, SEEK_SET) != 0) {
            spool_fail(spool);
        }
    }
    spool->reading = true;
    if (spool->at == spool->block.size && spool->file != NULL && !spool->failed) {
        read_block(spool);
    }
    if (spool->failed || spool->at == spool->block.size) {
        return false;
    }
    *item = bytes_of(spool->block.data + spool->at + sizeof(uint32_t), load_u32(spool->block.data + spool->at));
    spool->at += sizeof(uint32_t) + item->size;
    return true;
}
