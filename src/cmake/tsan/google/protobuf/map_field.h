// Includes protobuf's header of this name as it is without ThreadSanitizer.
//
// With g++'s ThreadSanitizer, protobuf 3.21 adds two members to each map field. The system's
// libprotobuf lacks them, so a program crashes when it reads a map that the library has filled.
#pragma once

#include <cstddef>  // libstdc++ must still see the macro.

#pragma push_macro("__SANITIZE_THREAD__")
#undef __SANITIZE_THREAD__
#include_next <google/protobuf/map_field.h>
#pragma pop_macro("__SANITIZE_THREAD__")
