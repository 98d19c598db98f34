millrace_test(test_json_rules SOURCES ../avro/rules_check.c test_json_rules.c LINK schema_json)
