kvstore_layer(credentials
  SOURCES base64.cpp jwt.cpp jwt_key.cpp key_file.cpp mac.cpp password.cpp simple_token.cpp token_format.cpp
          token_options.cpp token_table.cpp tokens.cpp
  LIBRARIES kvstore_encoding raftkit::raftkit protobuf::libprotobuf OpenSSL::Crypto PkgConfig::XCRYPT)
