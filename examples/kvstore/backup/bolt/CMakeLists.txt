kvstore_layer(bolt_writer SOURCES tree_builder.cpp writer.cpp LIBRARIES raftkit::raftkit)
kvstore_layer(bolt_reader SOURCES reader.cpp LIBRARIES raftkit::raftkit)
