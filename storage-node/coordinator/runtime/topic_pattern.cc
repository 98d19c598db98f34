// RE2 has only a C++ interface. See docs/decisions/0011-patterns-by-re2.md.
#include "storage-node/coordinator/runtime/topic_pattern.h"

#include <re2/re2.h>

#include <cstdio>
#include <new>

// Memory limit for a compiled pattern and its automaton. A pattern that needs more is rejected.
static const int64_t MEMORY_MAX = 2 * 1024 * 1024;

struct topic_pattern {
    topic_pattern(const char *text, size_t size, const RE2::Options &options) : re(re2::StringPiece(text, size),
                                                                                   options)
    {
    }
    RE2 re;
};

struct topic_pattern *topic_pattern_create(const char *text, size_t size, char *problem, size_t problem_size)
{
    RE2::Options options;

    options.set_log_errors(false);
    options.set_max_mem(MEMORY_MAX);
    struct topic_pattern *pattern = new (std::nothrow) topic_pattern(text, size, options);

    if (pattern != nullptr && pattern->re.ok()) {
        return pattern;
    }
    std::snprintf(problem, problem_size, "%s", pattern != nullptr ? pattern->re.error().c_str() : "out of memory");
    delete pattern;
    return nullptr;
}

void topic_pattern_destroy(struct topic_pattern *pattern)
{
    delete pattern;
}

bool topic_pattern_matches(const struct topic_pattern *pattern, const char *name, size_t size)
{
    return RE2::FullMatch(re2::StringPiece(name, size), pattern->re);
}
