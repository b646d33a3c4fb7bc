raftkit_unit_test(tls
  SOURCES ciphers_test.cpp credential_store_test.cpp handshake_test.cpp names_test.cpp pem_test.cpp
          session_test.cpp verification_test.cpp
  LIBRARIES raftkit::tls OpenSSL::SSL OpenSSL::Crypto)
raftkit_uses_asio(unit_tls)
