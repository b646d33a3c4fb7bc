# spin checks the models of the protocol. Status 77 means that spin or a C compiler is not installed.
set(check ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
raftkit_test(property/witness_model COMMAND ${check} witnesses --jobs 2)
raftkit_test(property/witness_model_large TIMEOUT 1800 COMMAND ${check} witnesses --long)
raftkit_test(property/verdict_model COMMAND ${check} verdicts --jobs 2)
raftkit_test(property/verdict_model_large TIMEOUT 1800 COMMAND ${check} verdicts --long)
raftkit_test(property/log_repair_model COMMAND ${check} log_repair --jobs 2)
raftkit_test(property/log_repair_model_large TIMEOUT 1800 COMMAND ${check} log_repair --long)
