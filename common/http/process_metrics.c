/* The process as /proc shows it: see process_metrics.h. What cannot be read is left out. */
#include "common/http/process_metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* Fields of /proc/self/stat after the program's name, which may contain spaces and parentheses. */
enum { STAT_START_TIME = 19, STAT_VIRTUAL = 20, STAT_RESIDENT = 21, STAT_FIELDS = 22 };

static bool read_stat(unsigned long long fields[STAT_FIELDS])
{
    char text[1024];
    FILE *file = fopen("/proc/self/stat", "re");
    const size_t size = file != NULL ? fread(text, 1, sizeof(text) - 1, file) : 0;
    char *at;

    if (file != NULL) {
        (void)fclose(file);
    }
    text[size] = '\0';
    at = strrchr(text, ')');
    if (at == NULL || at[1] != ' ' || at[2] == '\0') {
        return false;
    }
    at += 3; /* the state is a letter */
    for (int i = 1; i < STAT_FIELDS; i++) {
        char *end;

        fields[i] = strtoull(at, &end, 10);
        if (end == at) {
            return false;
        }
        at = end;
    }
    return true;
}

static double now_of(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void write_gauge(struct exposition *out, const char *name, const char *help, double value)
{
    exposition_family(out, METRIC_GAUGE, name, help);
    exposition_number(out, NULL, 0, value);
}

static void write_descriptors(struct exposition *out)
{
    DIR *directory = opendir("/proc/self/fd");
    struct rlimit limit;
    uint64_t count = 0;

    if (directory != NULL) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this call's own */
        while (readdir(directory) != NULL) {
            count++;
        }
        (void)closedir(directory);
        /* Excludes ".", ".." and the descriptor of this listing. */
        write_gauge(out, "process_open_fds", "Open file descriptors.", count > 3 ? (double)(count - 3) : 0);
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        write_gauge(out, "process_max_fds", "Limit on open file descriptors.", (double)limit.rlim_cur);
    }
}

/* What the process has read from disks and written to them: not what the page cache gave and took. */
static void write_disk_bytes(struct exposition *out)
{
    static const struct {
        const char *field;
        const char *name;
        const char *help;
    } rows[] = {
        {"read_bytes: ", "kafka_server_kafkaserver_linux_disk_read_bytes",
         "Bytes that the process has read from disk, excluding page cache hits."},
        {"write_bytes: ", "kafka_server_kafkaserver_linux_disk_write_bytes",
         "Bytes that the process has caused to be written to disk."},
    };
    char text[1024];
    FILE *file = fopen("/proc/self/io", "re");
    const size_t size = file != NULL ? fread(text, 1, sizeof(text) - 1, file) : 0;

    if (file != NULL) {
        (void)fclose(file);
    }
    text[size] = '\0';
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *found = strstr(text, rows[i].field);

        if (found != NULL) {
            exposition_family(out, METRIC_UNTYPED, rows[i].name, rows[i].help);
            exposition_count(out, NULL, 0, strtoull(found + strlen(rows[i].field), NULL, 10));
        }
    }
}

double process_metrics_boot_time(void)
{
    return now_of(CLOCK_REALTIME) - now_of(CLOCK_BOOTTIME);
}

void process_metrics_write(double boot_time, struct exposition *out)
{
    unsigned long long fields[STAT_FIELDS];

    exposition_family(out, METRIC_COUNTER, "process_cpu_seconds_total", "User and system CPU time of all threads.");
    exposition_number(out, NULL, 0, now_of(CLOCK_PROCESS_CPUTIME_ID));
    if (read_stat(fields)) {
        const double started = (double)fields[STAT_START_TIME] / (double)sysconf(_SC_CLK_TCK);

        write_gauge(out, "process_resident_memory_bytes", "Resident memory size.",
                    (double)fields[STAT_RESIDENT] * (double)sysconf(_SC_PAGESIZE));
        write_gauge(out, "process_virtual_memory_bytes", "Virtual memory size.", (double)fields[STAT_VIRTUAL]);
        write_gauge(out, "process_start_time_seconds", "Start time of the process, in seconds since the Unix epoch.",
                    boot_time + started);
    }
    write_descriptors(out);
    write_disk_bytes(out);
}
