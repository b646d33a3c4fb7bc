// raftkit-ctl sends its command to a running member, which does all the work, and prints the reply.
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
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
#include "ctl/files.hpp"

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

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a signal handler sets it
volatile std::sig_atomic_t caught_signal = 0;

/// Shows the latest progress at most once in a second, and at least once in ten.
class Waiting {
 public:
  explicit Waiting(const Arguments& given) : limit_(given.timeout_seconds.value_or(0)) {}

  void note(const std::string& progress) { latest_ = progress; }
  [[nodiscard]] Clock::duration waited() const { return Clock::now() - began_; }
  /// Errors: timed_out · stopped.
  [[nodiscard]] Result<void> go_on() {
    const auto now = static_cast<std::uint64_t>(waited() / std::chrono::seconds(1));
    if (caught_signal != 0) return Error(Errc::stopped, "interrupted");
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

/// A member that refuses the request may have closed the connection, but its reply says why.
void send_record(int socket, const Bytes& record) {
  const std::string frame = control::frame_of(record);
  for (std::string_view rest = frame; !rest.empty() && caught_signal == 0;) {
    const auto count = ::send(socket, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EINTR && errno != EAGAIN) return;
    rest.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  }
}

Result<Reply> receive(int socket, Waiting& waiting, Files& files) {
  std::string received;
  std::array<char, 65'536> buffer = {};
  while (true) {
    const auto frame = control::take_frame(received, control::kMaxReplyBytes);
    if (!frame) return frame.error();
    if (*frame) {
      auto reply = base::decode_record<Reply>(frame->value());
      if (!reply || reply->is_last()) return reply;
      if (reply->file) send_record(socket, base::encode_record(files.answer(*reply->file)));
      if (!reply->file) waiting.note(reply->text);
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

Result<Reply> exchange(const Arguments& given) {
  Waiting waiting(given);
  auto socket = control::connect_locally(given.data_directory);
  while (!socket && given.request.words.front() == "wait") {
    // A member makes its directory at once, so the name is probably mistyped.
    constexpr std::chrono::seconds patience{30};
    if (socket.error() == Errc::not_found && !given.timeout_seconds && waiting.waited() > patience)
      break;
    waiting.note(socket.error().message());
    if (auto in_time = waiting.go_on(); !in_time) return std::move(in_time).error();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    socket = control::connect_locally(given.data_directory);
  }
  if (!socket) return socket.error();
  send_record(*socket, base::encode_record(given.request));
  Files files(given.request, control::other_side(*socket));
  auto reply = receive(*socket, waiting, files);
  (void)::close(*socket);
  return reply;
}

/// A signal ends the tool only after it has removed an unfinished file.
Result<Reply> ask(const Arguments& given) {
  if (!given.request.opens_files) return exchange(given);
  const auto note = [](int number) { caught_signal = number; };
  const auto on_interrupt = std::signal(SIGINT, note);
  const auto on_terminate = std::signal(SIGTERM, note);
  auto reply = exchange(given);
  (void)std::signal(SIGINT, on_interrupt);
  (void)std::signal(SIGTERM, on_terminate);
  if (caught_signal != 0) (void)std::raise(caught_signal);
  return reply;
}

ExitStatus print(const Arguments& given, const Result<Reply>& reply) {
  if (reply && (reply->kind == Reply::Kind::done || reply->kind == Reply::Kind::unwell)) {
    if (!(std::cout << reply->text << std::flush)) return failure;
    return reply->kind == Reply::Kind::done ? success : unwell;
  }
  std::string why = reply ? reply->text : reply.error().message();
  if (reply && reply->kind == Reply::Kind::question)
    why = "nothing is done without --yes. With --yes: " + why;
  if (given.request.is_json)
    std::cout << R"({"error":)" << base::json_string(why) << "}" << std::endl;
  std::cerr << "raftkit-ctl: " << why << '\n';
  return reply ? failure : no_answer;
}

ExitStatus run(Arguments given) {
  for (const char* variable : {"RAFTKIT_DATA_DIR", "ETCD_DATA_DIR"}) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the tool has one thread
    const char* usual = std::getenv(variable);
    if (given.data_directory.empty() && usual != nullptr) given.data_directory = usual;
  }
  if (given.data_directory.empty()) given.data_directory = "default.etcd";
  auto reply = ask(given);
  for (; given.watches && std::cout.good(); reply = ask(given)) {
    if (!given.request.is_json)
      std::cout << (::isatty(STDOUT_FILENO) != 0 ? "\x1b[H\x1b[2J" : "\n") << std::flush;
    print(given, reply);
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  while (reply && reply->kind == Reply::Kind::question && ::isatty(STDIN_FILENO) != 0) {
    std::cerr << (given.request.is_confirmed ? "The facts have changed. " : "") << reply->text
              << "\nType yes to continue: ";
    std::string answer;
    given.request.is_confirmed = std::getline(std::cin, answer) && answer == "yes";
    given.request.shown = reply->text;
    reply =
        given.request.is_confirmed ? ask(given) : Reply{Reply::Kind::failed, "nothing was done"};
  }
  return print(given, reply);
}

}  // namespace
}  // namespace raftkit::ctl

int main(int argc, char** argv) try {
  const std::vector<std::string> words(std::next(argv, argc > 0 ? 1 : 0), std::next(argv, argc));
  const auto given = raftkit::ctl::parse_arguments(words);
  if (!given) {
    if (std::ranges::contains(words, "--json") || std::ranges::contains(words, "--json=true"))
      std::cout << R"({"error":)" << raftkit::base::json_string(given.error().message()) << "}\n";
    std::cerr << "raftkit-ctl: " << given.error().message() << "; see raftkit-ctl --help\n";
    return raftkit::ctl::wrong_usage;
  }
  std::cout << given->output;
  return given->output.empty() ? raftkit::ctl::run(*given) : raftkit::ctl::success;
} catch (const std::exception& thrown) {
  std::cerr << "raftkit-ctl: " << thrown.what() << '\n';
  return raftkit::ctl::failure;
}
