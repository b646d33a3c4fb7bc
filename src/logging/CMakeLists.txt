raftkit_layer(logging
  SOURCES format.cpp output.cpp settings.cpp spdlog_sink.cpp write_without_signal_linux.cpp
  PUBLIC raftkit::base
  PRIVATE spdlog::spdlog)
