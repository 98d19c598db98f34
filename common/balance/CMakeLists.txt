# Planning of partition reassignments.
millrace_library(balance SOURCES plan.c LINK base)
