// etcdserverpb.Watch: being told of changes.
#pragma once

#include "grpc/methods.hpp"
#include "watch/hub.hpp"

namespace kvstore {

/// Both must outlive the methods.
void add_watch_methods(Methods& methods, watch::Hub& hub);

}  // namespace kvstore
