# The server-side partition assignors of consumer groups.
millrace_library(group_assignor
    SOURCES member_partitions.c range.c uniform.c uniform_heterogeneous.c
    LINK group_base base)
