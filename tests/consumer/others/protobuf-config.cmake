# Stands in for a protobuf that raftkit was not built with.
add_library(protobuf::libprotobuf-lite INTERFACE IMPORTED)
set(Protobuf_VERSION 999.1.0)
