pkg_check_modules(XCRYPT IMPORTED_TARGET libxcrypt)
if(NOT XCRYPT_FOUND)
  message(FATAL_ERROR "kvstore cannot be built. pkg-config did not find libxcrypt; on Debian run: apt install libcrypt-dev.")
endif()

kvstore_layer(credentials
  SOURCES base64.cpp jwt.cpp jwt_key.cpp key_file.cpp mac.cpp password.cpp simple_token.cpp token_format.cpp
          token_options.cpp token_table.cpp tokens.cpp
  LIBRARIES kvstore_encoding raftkit::raftkit protobuf::libprotobuf OpenSSL::Crypto PkgConfig::XCRYPT)
