raftkit_layer(client
  SOURCES connect.cpp directory.cpp gateway.cpp http_network.cpp remote.cpp
  PUBLIC raftkit::typed Threads::Threads
  PRIVATE raftkit::runtime raftkit::transport OpenSSL::Crypto)
raftkit_uses_asio(raftkit_client)
