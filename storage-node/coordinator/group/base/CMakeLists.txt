# What all kinds of group share.
millrace_library(group_base SOURCES java_hash_order.c member_assignment.c LINK base)
