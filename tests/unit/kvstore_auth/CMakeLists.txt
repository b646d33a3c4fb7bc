find_package(rapidcheck REQUIRED)

raftkit_unit_test(kvstore_auth
  SOURCES apply_test.cpp history.cpp key_set_test.cpp policy_model.cpp reads_test.cpp stored_policy_test.cpp
          watch_permit_test.cpp ../kvstore/model.cpp
  LIBRARIES kvstore_state_machine raftkit::testing rapidcheck)
