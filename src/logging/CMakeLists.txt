raftkit_layer(logging
  SOURCES format.cpp output.cpp settings.cpp spdlog_sink.cpp
  PUBLIC raftkit::base
  PRIVATE spdlog::spdlog)
