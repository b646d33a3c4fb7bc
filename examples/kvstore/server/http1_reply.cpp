#include "server/http1_reply.hpp"

#include <algorithm>
#include <sstream>
#include <utility>
#include <vector>

#include <boost/asio/write.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/write.hpp>

#include "raftkit/types.hpp"

#include "server/http_routes.hpp"

namespace kvstore {

namespace http = boost::beast::http;
using boost::system::error_code;

namespace {

constexpr std::chrono::seconds kPatience{60};
// A client has so long for each of these: slow ones get large answers, too.
constexpr std::size_t kBatchBytes = std::size_t{256} << 10;
constexpr std::size_t kBatchPieces = 64;
constexpr std::string_view kLineEnd = "\r\n";
constexpr std::string_view kLastChunk = "0\r\n\r\n";

std::string chunk_head(std::size_t size) {
  return raftkit::to_hex(size).append(kLineEnd);
}

}  // namespace

Http1Reply::Http1Reply(std::shared_ptr<TimedStream> stream,
                       Form form,
                       std::function<void(bool)> done)
    : stream_(std::move(stream)), form_(std::move(form)), done_(std::move(done)) {}

void Http1Reply::answer(HttpAnswer answer) {
  boost::asio::post(stream_->get_executor(),
                    [self = shared_from_this(), answer = std::move(answer)]() mutable {
                      self->put(self->head(answer, answer.body.size()));
                      if (!self->form_.is_head)
                        self->put(std::move(answer.body), std::move(answer.held));
                      self->is_complete_ = true;
                      self->flush();
                    });
}

bool Http1Reply::attach(std::shared_ptr<HttpSource> source) {
  source_ = std::move(source);
  stream_->expires_never();
  watch();
  return true;
}

void Http1Reply::begin(const std::string& type) {
  if (form_.is_http10) form_.keeps_alive = false;  // only that tells where the answer ends
  put(head({http::status::ok, type, {}}, std::nullopt));
  flush_soon();
}

void Http1Reply::begin_parts(std::size_t bytes) {
  if (form_.is_http10) return;
  rest_of_chunk_ = bytes;
  put(chunk_head(bytes));
}

void Http1Reply::write(std::string piece, std::shared_ptr<const void> held) {
  if (piece.empty()) return;
  if (rest_of_chunk_ == 0) begin_parts(piece.size());
  if (rest_of_chunk_ > 0 && piece.size() > rest_of_chunk_) return abort();
  const bool ends_chunk = piece.size() == rest_of_chunk_;
  rest_of_chunk_ -= std::min(rest_of_chunk_, piece.size());
  put(std::move(piece), std::move(held));
  if (ends_chunk) put(std::string(kLineEnd));
  flush_soon();
}

void Http1Reply::end() {
  if (!form_.is_http10) put(std::string(kLastChunk));
  is_complete_ = true;
  flush_soon();
}

void Http1Reply::abort() {
  boost::asio::post(stream_->get_executor(), [self = shared_from_this()] { self->close(); });
}

std::string Http1Reply::head(const HttpAnswer& answer, std::optional<std::size_t> length) const {
  http::response<http::empty_body> response(answer.status, form_.is_http10 ? 10 : 11);
  for (const http2::Field& field : fields_of(answer, form_.allowed_origin))
    response.set(field.name, field.value);
  response.keep_alive(form_.keeps_alive);
  if (length) {
    response.content_length(*length);
  } else if (!form_.is_http10) {
    response.chunked(true);
  }
  std::ostringstream text;
  text << response.base();
  return text.str();
}

void Http1Reply::put(std::string bytes, std::shared_ptr<const void> held) {
  if (bytes.empty() || is_over_) return;
  waiting_bytes_ += bytes.size();
  pieces_.push_back({std::move(bytes), std::move(held)});
}

/// Flushes after the other writes in this turn of the event loop, so that one write sends them all.
void Http1Reply::flush_soon() {
  if (std::exchange(is_flushing_soon_, true)) return;
  boost::asio::post(stream_->get_executor(), [self = shared_from_this()] {
    self->is_flushing_soon_ = false;
    self->flush();
  });
}

void Http1Reply::flush() {
  if (is_writing_ || is_over_) return;
  if (pieces_.empty()) {
    if (is_complete_) finish();
    return;
  }
  std::vector<boost::asio::const_buffer> batch;
  std::size_t size = 0;
  for (const Piece& piece : pieces_) {
    if (size >= kBatchBytes || batch.size() >= kBatchPieces) break;
    const std::string_view rest =
        std::string_view(piece.bytes).substr(batch.empty() ? taken_ : 0, kBatchBytes - size);
    batch.emplace_back(rest.data(), rest.size());
    size += rest.size();
  }
  is_writing_ = true;
  stream_->expires_after(kPatience);
  boost::asio::async_write(
      *stream_, batch, [self = shared_from_this()](error_code failed, std::size_t count) {
        self->on_written(failed, count);
      });
}

void Http1Reply::on_written(error_code failed, std::size_t count) {
  is_writing_ = false;
  if (failed) return close();
  waiting_bytes_ -= count;
  taken_ += count;
  while (!pieces_.empty() && taken_ >= pieces_.front().bytes.size()) {
    taken_ -= pieces_.front().bytes.size();
    pieces_.pop_front();
  }
  stream_->expires_never();
  set_writable();
  if (source_ != nullptr && !is_complete_) source_->on_writable();
  flush();
}

/// Detects a disconnect. As in etcd, a client that closes only its sending side counts as gone.
void Http1Reply::watch() {
  stream_->stream().watch([self = shared_from_this()] {
    // If it is the next request, that has to wait, and only a write shows whether the client is
    // there.
    if (!self->is_over_ && self->stream_->stream().has_ended()) self->close();
  });
}

void Http1Reply::finish() {
  is_over_ = true;
  if (source_ != nullptr) {
    stream_->stream().unwatch();
    source_.reset();
  }
  std::exchange(done_, nullptr)(form_.keeps_alive);
}

void Http1Reply::close() {
  if (std::exchange(is_over_, true)) return;
  stream_->close();
  source_.reset();
  done_ = nullptr;
  set_gone();
}

}  // namespace kvstore
