// A Call that arrived through the JSON gateway.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
#include <vector>

#include <boost/asio/io_context.hpp>
#include <google/protobuf/descriptor.h>

#include "grpc/call.hpp"
#include "grpc/call_observer.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

/// The metadata of a call, as pairs of a lower-case name and a value.
using Metadata = std::vector<std::pair<std::string, std::string>>;

/// A message in JSON.
struct JsonText {
  std::string text;
  std::shared_ptr<const void> held;  ///< Must live as long as `text`.
};

/// The destination of a JsonCall's responses. Owner: the call's thread.
class JsonOutput {
 public:
  JsonOutput() = default;
  JsonOutput(const JsonOutput&) = delete;
  JsonOutput& operator=(const JsonOutput&) = delete;
  JsonOutput(JsonOutput&&) = delete;
  JsonOutput& operator=(JsonOutput&&) = delete;
  virtual ~JsonOutput() = default;

  virtual void write(JsonText message) = 0;
  /// Called once, after the last write().
  virtual void end(const Status& status) = 0;
  /// The number of bytes that the client has not read yet.
  [[nodiscard]] virtual std::size_t waiting_bytes() const = 0;
  /// Returns a function for Readers::hold() that drops the unread output. It may be called on any
  /// thread, also after end(). A stream returns an empty function, because it limits its own output
  /// and Readers does not count it.
  [[nodiscard]] virtual std::function<void()> dropper() const { return {}; }
};

/// Converts responses to JSON: small ones inline, large ones on `workers`.
///
/// The workers are separate from the reader threads. Reads wait while unread responses use too much
/// memory, so the work that frees this memory must not queue behind them.
class JsonCall final : public Call {
 public:
  struct Work {
    boost::asio::io_context& workers;
    Readers& readers;  ///< Counts the memory of unread responses.
  };
  struct Caller {
    ClientInfo client;
    Metadata metadata;
  };

  /// Larger messages are converted on the workers.
  static constexpr std::size_t kSmall = std::size_t{16} << 10;

  /// `response` is the message type of the responses. `work` must outlive the call.
  JsonCall(Executor executor,
           Caller caller,
           const google::protobuf::Descriptor& response,
           Work work,
           std::unique_ptr<JsonOutput> output);

  [[nodiscard]] std::string_view metadata(std::string_view name) const override;
  void send(const google::protobuf::MessageLite& message) override;
  void send(std::string_view message, std::shared_ptr<const void> owner) override;
  /// The pieces, the joined and the parsed message, and the text while it grows.
  [[nodiscard]] std::size_t copies_of_a_message() const override { return 6; }
  void finish(Status status) override;
  [[nodiscard]] std::size_t waiting_bytes() const override;

  /// Starts reporting the call to `observer`, which may be null.
  void observe(CallObserver* observer) { observed_.start(observer); }
  /// Must be called for each message that the method receives.
  void count_received(std::size_t bytes) { observed_.received(bytes); }

  [[nodiscard]] bool is_finished() const { return is_finished_; }
  /// Must be called when the client has disconnected.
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
  std::unique_ptr<JsonOutput> output_;  // Null after its end() was called.
  const std::function<void()> drop_ = output_->dropper();
  ObservedCall observed_;
  std::deque<Encoded> queue_;
  std::size_t waiting_bytes_ = 0;  // Counts the queue and the message being converted.
  Status status_;
  bool is_converting_ = false;
  bool is_finished_ = false;
};

}  // namespace kvstore
