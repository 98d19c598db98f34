# millrace txn.
millrace_library(cli_transaction SOURCES hanging_transactions.c overdue.c txn_command.c LINK cli_client cli_text wire base)
