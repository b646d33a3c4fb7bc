# Stands in for a program's own release of protobuf.
add_library(protobuf::libprotobuf-lite INTERFACE IMPORTED)
set(Protobuf_VERSION 999.1.0)
