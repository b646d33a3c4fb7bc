raftkit_layer(config
  SOURCES assign.cpp bash_completion.cpp bootstrap.cpp cluster.cpp digest.cpp encoding.cpp environment.cpp flags.cpp
          go_duration.cpp go_values.cpp groups.cpp http_access.cpp
          ignored_guard.cpp limits.cpp listen.cpp manual.cpp member_options.cpp misplaced_key.cpp
          nearest_name.cpp option_table.cpp option_value.cpp outcome.cpp parse.cpp port_tls.cpp same_urls.cpp sample_file.cpp
          process_environment_posix.cpp unknown_name.cpp usage.cpp validate.cpp witnesses.cpp yaml.cpp
          yaml_scalar.cpp yaml_text.cpp
  PUBLIC raftkit::base
  PRIVATE OpenSSL::Crypto RaftkitDependency::yaml-cpp)
