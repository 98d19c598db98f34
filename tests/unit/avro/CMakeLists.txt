millrace_test(test_avro SOURCES test_avro.c LINK schema_avro)
millrace_test(test_avro_rules SOURCES rules_check.c test_avro_rules.c LINK schema_avro)
millrace_test(test_json_text SOURCES test_json_text.c LINK json_text)
millrace_program(schema_verdicts SOURCES schema_verdicts.c LINK schema_avro schema_json)
