find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin)
if(GRPC_CPP_PLUGIN)
  find_package(gRPC CONFIG QUIET)
endif()
if(NOT gRPC_FOUND)
  message(STATUS "examples/grpc is skipped, because gRPC was not found (libgrpc++-dev, protobuf-compiler-grpc)")
  return()
endif()

set(generated tunnel.pb.cc tunnel.pb.h tunnel.grpc.pb.cc tunnel.grpc.pb.h)
list(TRANSFORM generated PREPEND ${CMAKE_CURRENT_BINARY_DIR}/)
add_custom_command(
  OUTPUT ${generated}
  COMMAND protobuf::protoc --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} --cpp_out=. --grpc_out=.
          -I${CMAKE_CURRENT_SOURCE_DIR} tunnel.proto
  DEPENDS tunnel.proto
  VERBATIM)
add_library(grpc_tunnel_proto STATIC ${generated})
target_compile_options(grpc_tunnel_proto PRIVATE -w)
target_include_directories(grpc_tunnel_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(grpc_tunnel_proto PUBLIC gRPC::grpc++ protobuf::libprotobuf)

add_library(grpc_tunnel STATIC grpc_tunnel.cpp)
target_link_libraries(grpc_tunnel PUBLIC grpc_tunnel_proto raftkit::transport PRIVATE raftkit_warnings)
raftkit_uses_asio(grpc_tunnel)

add_executable(grpc_member main.cpp)
target_link_libraries(grpc_member PRIVATE grpc_tunnel raftkit::raftkit raftkit_warnings)
raftkit_uses_asio(grpc_member)

add_executable(grpc_conformance conformance.cpp)
target_link_libraries(grpc_conformance PRIVATE grpc_tunnel raftkit::testing raftkit_warnings)
raftkit_uses_asio(grpc_conformance)
