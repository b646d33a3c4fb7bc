raftkit_layer(tls
  SOURCES certificate_verifier.cpp channel.cpp ciphers.cpp credential_store.cpp credentials.cpp expiry.cpp
          file_stamp_posix.cpp forecast.cpp names.cpp pem.cpp self_signed.cpp session.cpp stream.cpp tls.cpp trial.cpp
  PUBLIC raftkit::base Threads::Threads
  PRIVATE OpenSSL::SSL OpenSSL::Crypto)

raftkit_uses_asio(raftkit_tls)
