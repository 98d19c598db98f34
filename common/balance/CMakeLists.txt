# Planning of partition reassignments.
millrace_library(balance SOURCES capacity.c even.c goals.c plan.c LINK base)
