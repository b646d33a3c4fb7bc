// raftkit-ctl sends its command to a running member, which does all the work, and prints the reply.
#include <array>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <poll.h>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

#include "base/records.hpp"
#include "base/text/escapes.hpp"
#include "control/local_socket.hpp"
#include "ctl/arguments.hpp"

namespace raftkit::ctl {
namespace {

using control::Reply;
using Clock = std::chrono::steady_clock;

enum ExitStatus : std::uint8_t {
  success = 0,
  failure = 1,
  wrong_usage = 2,
  unwell = 3,
  no_answer = 4
};

/// Shows the latest progress at most once in a second, and at least once in ten.
class Waiting {
 public:
  explicit Waiting(const Arguments& given) : limit_(given.timeout_seconds.value_or(0)) {}

  void note(const std::string& progress) { latest_ = progress; }
  /// Errors: timed_out.
  [[nodiscard]] Result<void> go_on() {
    const auto now = static_cast<std::uint64_t>((Clock::now() - began_) / std::chrono::seconds(1));
    if (limit_ > 0 && now >= limit_)
      return Error(Errc::timed_out,
                   "the time is up after " + std::to_string(now) + " s: " + latest_);
    if (now < shown_at_ + (latest_ == shown_ ? 10 : 1)) return {};
    // A problem's remedy follows its first sentence, and would harm a cluster that is only
    // starting.
    constexpr std::uint64_t seconds_without_remedy = 30;
    const std::size_t end = now < seconds_without_remedy ? latest_.find(". ") : std::string::npos;
    std::cerr << "[" << now << " s] " << latest_.substr(0, end) << '\n';
    shown_at_ = now;
    shown_ = latest_;
    return {};
  }

 private:
  const Clock::time_point began_ = Clock::now();
  const std::uint64_t limit_;
  std::uint64_t shown_at_ = 0;
  std::string latest_ = "the member has not answered yet";
  std::string shown_ = latest_;
};

Result<Reply> receive(int socket, Waiting& waiting) {
  std::string received;
  std::array<char, 65'536> buffer = {};
  while (true) {
    const auto frame = control::take_frame(received, control::kMaxReplyBytes);
    if (!frame) return frame.error();
    if (*frame) {
      auto reply = base::decode_record<Reply>(frame->value());
      if (!reply || reply->kind != Reply::Kind::progress) return reply;
      waiting.note(reply->text);
      continue;
    }
    if (auto in_time = waiting.go_on(); !in_time) return std::move(in_time).error();
    if (pollfd readable{socket, POLLIN, 0}; ::poll(&readable, 1, 200) <= 0) continue;
    const auto count = ::read(socket, buffer.data(), buffer.size());
    if (count <= 0)
      return Error(Errc::stopped,
                   "the member has stopped before it answered, so a change may have taken effect");
    received.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

Result<Reply> ask(const Arguments& given) {
  Waiting waiting(given);
  auto socket = control::connect_locally(given.data_directory);
  while (!socket && given.request.words.front() == "wait") {
    waiting.note(socket.error().message());
    if (auto in_time = waiting.go_on(); !in_time) return std::move(in_time).error();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    socket = control::connect_locally(given.data_directory);
  }
  if (!socket) return socket.error();
  const std::string frame = control::frame_of(base::encode_record(given.request));
  // A member that refuses the request may have closed the connection, but its reply says why.
  (void)::send(*socket, frame.data(), frame.size(), MSG_NOSIGNAL);
  auto reply = receive(*socket, waiting);
  (void)::close(*socket);
  return reply;
}

ExitStatus print(const Arguments& given, const Result<Reply>& reply) {
  if (reply && (reply->kind == Reply::Kind::done || reply->kind == Reply::Kind::unwell)) {
    if (!(std::cout << reply->text << std::flush)) return failure;
    return reply->kind == Reply::Kind::done ? success : unwell;
  }
  std::string why = reply ? reply->text : reply.error().message();
  if (reply && reply->kind == Reply::Kind::question)
    why = "nothing is done without --yes. With it: " + why;
  if (given.request.is_json)
    std::cout << R"({"error":)" << base::json_string(why) << "}" << std::endl;
  std::cerr << "raftkit-ctl: " << why << '\n';
  return reply ? failure : no_answer;
}

ExitStatus run(Arguments given) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the tool has one thread
  const char* usual = std::getenv("RAFTKIT_DATA_DIR");
  if (given.data_directory.empty())
    given.data_directory = usual == nullptr ? "default.etcd" : usual;
  auto reply = ask(given);
  for (; given.watches && std::cout.good(); reply = ask(given)) {
    if (!given.request.is_json)
      std::cout << (::isatty(STDOUT_FILENO) != 0 ? "\x1b[H\x1b[2J" : "\n") << std::flush;
    print(given, reply);
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  if (!reply || reply->kind != Reply::Kind::question || ::isatty(STDIN_FILENO) == 0)
    return print(given, reply);
  std::cerr << reply->text << "\nType yes to go on: ";
  std::string answer;
  given.request.is_confirmed = std::getline(std::cin, answer) && answer == "yes";
  return print(
      given,
      given.request.is_confirmed ? ask(given) : Reply{Reply::Kind::failed, "nothing was done"});
}

}  // namespace
}  // namespace raftkit::ctl

int main(int argc, char** argv) try {
  const auto given =
      raftkit::ctl::parse_arguments({std::next(argv, argc > 0 ? 1 : 0), std::next(argv, argc)});
  if (!given) {
    std::cerr << "raftkit-ctl: " << given.error().message() << "; see raftkit-ctl --help\n";
    return raftkit::ctl::wrong_usage;
  }
  std::cout << given->output;
  return given->output.empty() ? raftkit::ctl::run(*given) : raftkit::ctl::success;
} catch (const std::exception& thrown) {
  std::cerr << "raftkit-ctl: " << thrown.what() << '\n';
  return raftkit::ctl::failure;
}
