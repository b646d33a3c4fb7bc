# spin checks the model of the witness rules. Status 77 means that spin or a C compiler is not installed.
set(check ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
raftkit_test(property/witness_model COMMAND ${check} --jobs 2)
raftkit_test(property/witness_model_large TIMEOUT 1800 COMMAND ${check} --long)
