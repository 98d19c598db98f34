/* Stands in for libFuzzer in builds without it: gives each file on the command line to a fuzz target. */
#include "tests/fuzz/fuzz.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* The input has an allocation of exactly its size, so that the sanitizer sees a read past its end. */
static bool replay(const char *path)
{
    FILE *file = fopen(path, "rb");
    struct stat status;
    bool is_read = false;

    if (file == NULL) {
        return false;
    }
    if (fstat(fileno(file), &status) == 0) {
        const size_t size = (size_t)status.st_size;
        uint8_t *data = malloc(size);

        is_read = data != NULL && fread(data, 1, size, file) == size;
        if (is_read) {
            LLVMFuzzerTestOneInput(data, size);
        }
        free(data);
    }
    return fclose(file) == 0 && is_read;
}

int main(int count, char **paths)
{
    for (int i = 1; i < count; i++) {
        fprintf(stderr, "input: %s\n", paths[i]);
        if (!replay(paths[i])) {
            perror(paths[i]);
            return EXIT_FAILURE;
        }
    }
    return EXIT_SUCCESS;
}
