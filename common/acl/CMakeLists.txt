# What an ACL is and what it means, without its storage.
millrace_library(acl SOURCES acl.c ip_address.c LINK base)
