raftkit_unit_test(kvstore_credentials
  SOURCES encoding_test.cpp jwt_test.cpp known_answers_test.cpp password_test.cpp simple_token_test.cpp
          token_options_test.cpp token_table_test.cpp
  LIBRARIES kvstore_credentials)
raftkit_uses_asio(unit_kvstore_credentials)
