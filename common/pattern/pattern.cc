// RE2 has only a C++ interface. See docs/decisions/0011-patterns-by-re2.md.
#include "common/pattern/pattern.h"

#include <re2/re2.h>

#include <cstdio>
#include <new>

// Memory limit for a compiled pattern and its automaton. A pattern that needs more is rejected.
static const int64_t MEMORY_MAX = 2 * 1024 * 1024;

struct pattern {
    pattern(const char *text, size_t size, const RE2::Options &options) : re(re2::StringPiece(text, size), options)
    {
    }
    RE2 re;
};

struct pattern *pattern_create(const char *text, size_t size, char *problem, size_t problem_size)
{
    RE2::Options options;

    options.set_log_errors(false);
    options.set_max_mem(MEMORY_MAX);
    struct pattern *pattern = new (std::nothrow) struct pattern(text, size, options);

    if (pattern != nullptr && pattern->re.ok()) {
        return pattern;
    }
    std::snprintf(problem, problem_size, "%s", pattern != nullptr ? pattern->re.error().c_str() : "out of memory");
    delete pattern;
    return nullptr;
}

void pattern_destroy(struct pattern *pattern)
{
    delete pattern;
}

bool pattern_matches(const struct pattern *pattern, const char *name, size_t size)
{
    return RE2::FullMatch(re2::StringPiece(name, size), pattern->re);
}

size_t pattern_groups(const struct pattern *pattern)
{
    return static_cast<size_t>(pattern->re.NumberOfCapturingGroups());
}

bool pattern_find(const struct pattern *pattern, const char *text, size_t size, size_t from,
                  struct pattern_span spans[PATTERN_GROUPS_MAX + 1])
{
    re2::StringPiece found[PATTERN_GROUPS_MAX + 1];
    const int count = pattern->re.NumberOfCapturingGroups() + 1;

    if (count > PATTERN_GROUPS_MAX + 1 ||
        !pattern->re.Match(re2::StringPiece(text, size), from, size, RE2::UNANCHORED, found, count)) {
        return false;
    }
    for (int i = 0; i < count; i++) {
        spans[i].begin = found[i].data() != nullptr ? static_cast<size_t>(found[i].data() - text) : 0;
        spans[i].end = spans[i].begin + found[i].size();
    }
    return true;
}
