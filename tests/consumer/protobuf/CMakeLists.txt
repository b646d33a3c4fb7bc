# A project for 0.5.0, which got protobuf's commands and its library through raftkit.
cmake_minimum_required(VERSION 3.25)
project(consumer_protobuf LANGUAGES CXX)
find_package(raftkit REQUIRED)
file(CONFIGURE OUTPUT order.proto CONTENT [[syntax = "proto3"; option optimize_for = LITE_RUNTIME; message Order { string item = 1; }]])
file(CONFIGURE OUTPUT main.cpp CONTENT "#include \"order.pb.h\"\nint main() { return Order().ByteSizeLong(); }\n")
add_custom_command(OUTPUT order.pb.cc order.pb.h COMMAND protobuf::protoc --cpp_out=. order.proto)
add_executable(consumer main.cpp order.pb.cc)
target_link_libraries(consumer PRIVATE raftkit::raftkit)
