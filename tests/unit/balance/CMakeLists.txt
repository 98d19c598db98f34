millrace_test(test_balance SOURCES test_plan.c LINK balance base)
