#include "metrics/checks.hpp"

#include <atomic>
#include <memory>
#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "rpc/alarms.hpp"
#include "rpc/status.hpp"
#include "state_machine/reads.hpp"

namespace kvstore {

using raftkit::Error;
using raftkit::error_code;

namespace {

void read_store(const ServiceContext& context, const CheckCallback& done) {
  context.readers.async_read_for_server(Readers::Kind::key, [&context, done](error_code refused) {
    if (refused) return done(to_status(Error(refused)).text);
    etcdserverpb::RangeRequest request;
    request.set_key("health");  // whether or not it exists: as etcdctl does
    const auto read = evaluate(*context.state_machine.view(), request);
    done(read ? "" : to_status(read.error()).text);
  });
}

}  // namespace

Check serializable_read(const ServiceContext& context) {
  return [&context](const CheckCallback& done) { read_store(context, done); };
}

Check linearizable_read(const ServiceContext& context) {
  return [&context](const CheckCallback& done) {
    context.replica.read_index([&context, done](error_code failed) {
      if (failed) return done(to_status(Error(failed)).text);
      read_store(context, done);
    });
  };
}

Check data_corruption(const ServiceContext& context) {
  return [&context](const CheckCallback& done) {
    if (context.replica.status().history_contested)
      return done("another part of the cluster serves a different history");
    done(is_named_corrupt(context) || context.state_machine.is_damaged()
             ? "alarm activated: CORRUPT"
             : "");
  };
}

Check disk_space(const ServiceContext& context) {
  return [&context](const CheckCallback& done) {
    done(is_full_unlike_quorum(context) ? "the disk is full, and other members take puts" : "");
  };
}

Check non_learner(const ServiceContext& context) {
  return [&context](const CheckCallback& done) {
    const raftkit::NodeStatus status = context.replica.status();
    const bool is_learner =
        status.membership != nullptr && status.membership->is_learner(status.id);
    done(is_learner ? "not supported for learner" : "");
  };
}

Check within(std::chrono::milliseconds limit, boost::asio::io_context& io, Check check) {
  return [limit, &io, check = std::move(check)](const CheckCallback& done) {
    const auto timer = std::make_shared<boost::asio::steady_timer>(io, limit);
    const CheckCallback once = [is_answered = std::make_shared<std::atomic<bool>>(),
                                done](const std::string& failure) {
      if (!is_answered->exchange(true)) done(failure);
    };
    timer->async_wait([once, timer](error_code cancelled) {
      if (!cancelled) once("the check timed out");
    });
    check([&io, timer, once](const std::string& failure) {
      once(failure);
      boost::asio::post(io, [timer] { timer->cancel(); });
    });
  };
}

}  // namespace kvstore
