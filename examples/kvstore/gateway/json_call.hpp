// A call that came as JSON.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
#include <vector>

#include <boost/asio/thread_pool.hpp>
#include <google/protobuf/descriptor.h>

#include "grpc/call.hpp"
#include "grpc/call_observer.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

/// What a client sends beside its messages: names in lower case, and values.
using Metadata = std::vector<std::pair<std::string, std::string>>;

/// A message in JSON.
struct JsonText {
  std::string text;
  std::shared_ptr<const void> held;  ///< to be kept with it
};

/// Where a JsonCall's answers go. Owner: the call's thread.
class JsonOutput {
 public:
  JsonOutput() = default;
  JsonOutput(const JsonOutput&) = delete;
  JsonOutput& operator=(const JsonOutput&) = delete;
  JsonOutput(JsonOutput&&) = delete;
  JsonOutput& operator=(JsonOutput&&) = delete;
  virtual ~JsonOutput() = default;

  virtual void write(JsonText message) = 0;
  /// Comes last, and once.
  virtual void end(const Status& status) = 0;
  /// What the client has not taken.
  [[nodiscard]] virtual std::size_t waiting_bytes() const = 0;
  /// For Readers::hold(): drops what the client has not taken, on any thread, also after end().
  /// Empty for a stream, which limits its own output and is not counted.
  [[nodiscard]] virtual std::function<void()> dropper() const { return {}; }
};

/// Turns the answers into JSON: small ones at once, large ones on `workers`.
///
/// Those are not the threads that read for clients. Reads wait while too much of what was read is
/// held; what makes it smaller must not wait behind them.
class JsonCall final : public Call {
 public:
  struct Work {
    boost::asio::thread_pool& workers;
    Readers& readers;  ///< count what is held
  };
  struct Caller {
    std::string name;  ///< of the connection
    Metadata metadata;
  };

  /// Larger messages are converted on the workers.
  static constexpr std::size_t kSmall = std::size_t{16} << 10;

  /// `response`: the type of the answers. `work` must outlive it.
  JsonCall(Executor executor,
           Caller caller,
           const google::protobuf::Descriptor& response,
           Work work,
           std::unique_ptr<JsonOutput> output);

  [[nodiscard]] std::string_view metadata(std::string_view name) const override;
  void send(const google::protobuf::MessageLite& message) override;
  void send(std::string_view message, std::shared_ptr<const void> owner) override;
  void finish(Status status) override;
  [[nodiscard]] std::size_t waiting_bytes() const override;

  /// From now on it is counted. `observer` may be null.
  void observe(CallObserver* observer) { observed_.start(observer); }
  /// Is to be told of each message that the method gets.
  void count_received(std::size_t bytes) { observed_.received(bytes); }

  [[nodiscard]] bool is_finished() const { return is_finished_; }
  /// The client has gone.
  void close();

 private:
  struct Encoded {
    std::string own;
    std::string_view shared;
    std::shared_ptr<const void> owner;

    [[nodiscard]] std::string_view bytes() const { return owner ? shared : own; }
  };

  struct Converted {
    JsonText message;
    Status failure;
  };

  void add(Encoded message);
  void go_on();
  /// Threads: any.
  [[nodiscard]] Converted convert(std::string_view message) const;
  void convert_elsewhere(Encoded message);
  void take(Converted converted);

  const Metadata metadata_;
  const google::protobuf::Descriptor& response_;
  const Work work_;
  std::unique_ptr<JsonOutput> output_;  // null once it was told the end
  const std::function<void()> drop_ = output_->dropper();
  ObservedCall observed_;
  std::deque<Encoded> queue_;
  std::size_t waiting_bytes_ = 0;  // of the queue, and of what is being converted
  Status status_;
  bool is_converting_ = false;
  bool is_finished_ = false;
};

}  // namespace kvstore
