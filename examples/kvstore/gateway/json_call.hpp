// A Call that arrived through the JSON gateway.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/io_context.hpp>
#include <google/protobuf/descriptor.h>

#include "grpc/call.hpp"
#include "grpc/call_observer.hpp"
#include "http/reply.hpp"
#include "json/json_printer.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

/// The metadata of a call, as pairs of a lower-case name and a value.
using Metadata = std::vector<std::pair<std::string, std::string>>;

/// A message in JSON, or a part of one.
struct JsonText {
  std::string text = {};
  std::shared_ptr<const void> held = nullptr;  ///< Must live as long as `text`.
  bool is_first = true;
  bool is_last = false;
  std::size_t message_bytes = 0;  ///< of all parts; in the first one, if the reply needs lengths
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
  /// Returns null if the reply has been destroyed.
  [[nodiscard]] virtual std::shared_ptr<HttpReply> reply() const = 0;
};

/// Converts responses to JSON slice by slice, as the client reads them. Until then it shares the
/// encoded bytes with all other receivers.
class JsonCall final : public Call {
 public:
  struct Caller {
    ClientInfo client;
    Metadata metadata;
  };

  /// A call with no more than this to send is asked for more.
  static constexpr std::size_t kLowWaterBytes = std::size_t{16} << 10;

  /// `response` is the message type of the responses. `readers` counts the memory of the text, and
  /// must outlive the call.
  JsonCall(Executor executor,
           Caller caller,
           const google::protobuf::Descriptor& response,
           Readers& readers,
           std::unique_ptr<JsonOutput> output);

  [[nodiscard]] std::string_view metadata(std::string_view name) const override;
  void send(const google::protobuf::MessageLite& message) override;
  void send(std::string_view message, std::shared_ptr<const void> owner) override;
  void begin_message(std::size_t bytes, std::size_t text_bytes) override;
  [[nodiscard]] TextCounter text_counter(std::size_t message_bytes) const override;
  void send_piece(const raftkit::Bytes& piece) override;
  void release_request() override;
  void abort() override;
  void finish(Status status) override;
  [[nodiscard]] std::size_t waiting_bytes() const override;

  /// Starts reporting the call to `observer`, which may be null.
  void observe(CallObserver* observer, bool is_unary) {
    observed_.start(observer);
    is_unary_ = is_unary;
  }
  /// Must be called for each message that the method receives.
  void count_received(std::size_t bytes) { observed_.received(bytes); }

  [[nodiscard]] bool is_finished() const { return is_finished_; }
  /// Must be called when the client has disconnected.
  void close();

 private:
  struct Encoded {
    raftkit::Bytes bytes;
    std::optional<std::size_t> message_bytes;  ///< Set if a message begins with these bytes.
    std::size_t text_bytes = 0;                ///< of that message, if it comes in pieces
  };

  [[nodiscard]] std::shared_ptr<JsonCall> shared_json_call() {
    return std::static_pointer_cast<JsonCall>(shared_from_this());
  }
  void add(Encoded piece);
  void go_on();
  /// Converts up to `most_bytes` of one message. Returns false if it is malformed.
  [[nodiscard]] bool convert(std::size_t most_bytes);

  const Metadata metadata_;
  const google::protobuf::Descriptor& response_;
  Readers& readers_;
  std::unique_ptr<JsonOutput> output_;  // Null after its end() was called.
  const bool needs_lengths_;
  ObservedCall observed_;
  std::optional<std::size_t> next_message_bytes_;
  std::size_t next_text_bytes_ = 0;
  std::list<Encoded> queue_;
  std::size_t waiting_bytes_ = 0;  // in the queue
  std::optional<json::Printer> printer_;
  JsonText text_;  // that is not written yet
  bool is_unary_ = false;
  bool is_small_ = false;
  Status status_;
  bool is_finished_ = false;
};

}  // namespace kvstore
