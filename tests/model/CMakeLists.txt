# spin checks the model of the witness rules. Status 77 means that spin or a C compiler is not installed.
set(check ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
add_test(NAME property/witness_model COMMAND ${check} --jobs 2)
add_test(NAME property/witness_model_large COMMAND ${check} --long CONFIGURATIONS long)
set_tests_properties(property/witness_model property/witness_model_large
                     PROPERTIES LABELS property SKIP_RETURN_CODE 77 TIMEOUT 1800)
