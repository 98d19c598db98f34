# The house style and the layers (tidy.py), and the tests of that.
add_test(NAME lint COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py ${CMAKE_SOURCE_DIR})
add_test(NAME lint_rules COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_tidy.py)
set_tests_properties(lint lint_rules PROPERTIES LABELS lint TIMEOUT 60)

# The table of features against each other in feature_pairs.md.
add_test(NAME feature_pairs COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/feature_pairs.py)
add_test(NAME feature_pairs_rules COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_feature_pairs.py)
set_tests_properties(feature_pairs feature_pairs_rules PROPERTIES LABELS lint TIMEOUT 60)
