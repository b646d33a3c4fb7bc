raftkit_layer(msgpack
  SOURCES msgpack.cpp
  PUBLIC raftkit::base
  PRIVATE $<BUILD_INTERFACE:RaftkitDependency::msgpack>)
