// One of the three processes of groups_bench.py. It reads one command per line from stdin, and
// answers each with one line of JSON on stdout. It exits at the end of its input.
#include <array>
#include <chrono>
#include <filesystem>
#include <malloc.h>
#include <map>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <set>
#include <sstream>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/streambuf.hpp>

#include "bench/groups/callers.hpp"
#include "bench/groups/replicas.hpp"

namespace raftkit::bench {

namespace {

using Numbers = std::vector<std::uint64_t>;

void answer_list(const Numbers& numbers) {
  std::cout << '[';
  for (std::size_t at = 0; at < numbers.size(); ++at)
    std::cout << (at == 0 ? "" : ",") << numbers[at];
  std::cout << ']' << std::endl;
}

/// Returns the TCP segments that the open sockets have sent, including bare acknowledgements.
std::uint64_t sent_packets() {
  std::uint64_t sum = 0;
  for (const auto& descriptor : std::filesystem::directory_iterator("/proc/self/fd")) {
    // Linux's tcp_info, up to tcpi_segs_out. The C library's declaration ends before that field.
    std::array<std::uint32_t, 35> info{};
    socklen_t size = sizeof info;
    const int number = std::stoi(descriptor.path().filename().string());
    if (::getsockopt(number, IPPROTO_TCP, TCP_INFO, info.data(), &size) == 0) sum += info.back();
  }
  return sum;
}

std::uint64_t microseconds_of(const timeval& time) {
  return static_cast<std::uint64_t>(time.tv_sec * 1'000'000 + time.tv_usec);
}

std::uint64_t syncs_of(const storage::DiskCounters& disk) {
  return disk.file_syncs + disk.directory_syncs;
}

/// Owner: the main thread.
class MemberProcess {
 public:
  MemberProcess(boost::asio::io_context& io, const ProcessOptions& options)
      : input_(io, STDIN_FILENO),
        machines_(options.groups),
        replicas_(make_replicas(io.get_executor(), options, disks_)),
        nodes_(options.groups),
        callers_(options.number) {}

  void serve() {
    boost::asio::async_read_until(input_, lines_, '\n', [this](error_code ended, std::size_t) {
      if (ended) std::_Exit(0);
      std::istream stream(&lines_);
      std::string line;
      std::getline(stream, line);
      execute(line);
      serve();
    });
  }

 private:
  void execute(const std::string& line) {
    static const std::map<std::string, void (MemberProcess::*)(const Numbers&)> commands = {
        {"start", &MemberProcess::start},
        {"stop", &MemberProcess::stop},
        {"load", &MemberProcess::load},
        {"finish", &MemberProcess::finish},
        {"probe", &MemberProcess::probe},
        {"hang", &MemberProcess::hang},
        {"counters", &MemberProcess::counters},
        {"heap", &MemberProcess::heap},
        {"overview", &MemberProcess::overview},
        {"statuses", &MemberProcess::statuses}};
    std::istringstream words(line);
    std::string name;
    words >> name;
    Numbers arguments;
    for (std::uint64_t number = 0; words >> number;)
      arguments.push_back(number);
    const auto command = commands.find(name);
    if (command == commands.end()) give_up("There is no command \"" + name + "\".");
    (this->*command->second)(arguments);
  }

  /// FIRST END: starts these groups, and answers when they all run.
  void start(const Numbers& arguments) {
    starting_ = arguments.at(1) - arguments.at(0);
    for (std::uint64_t group = arguments[0]; group < arguments[1]; ++group) {
      replicas_->start(group, machines_.at(group), [this, group](std::unique_ptr<Node> node) {
        nodes_[group] = std::move(node);
        if (--starting_ == 0) answer();
      });
    }
  }

  /// GROUP: stops the group and keeps its data.
  void stop(const Numbers& arguments) {
    node(arguments.at(0)).async_stop([this, group = arguments[0]](error_code) {
      nodes_[group].reset();
      answer();
    });
  }

  /// CALLERS BYTES COMMANDS_PER_GROUP GROUP...: starts a load, and answers at once.
  void load(const Numbers& arguments) {
    Callers::Load wanted{{}, arguments.at(0), arguments.at(1), arguments.at(2)};
    for (const std::uint64_t group : std::span(arguments).subspan(3))
      wanted.nodes.push_back(&node(group));
    callers_.start(std::move(wanted));
    answer();
  }

  /// HALT: answers when the load is over. 1 ends it now.
  void finish(const Numbers& arguments) {
    if (arguments.at(0) != 0) callers_.halt();
    callers_.when_done([] { answer(); });
  }

  /// GROUP...: answers with the microseconds that each of these groups takes to commit a command.
  void probe(const Numbers& groups) {
    unanswered_ = {groups.begin(), groups.end()};
    probe_begin_ = std::chrono::steady_clock::now();
    probe_times_.clear();
    send_probes();
  }

  /// A proposal that was forwarded to a frozen leader fails only at its timeout. Like a client
  /// with a short deadline, this sends further ones meanwhile.
  void send_probes() {
    for (const std::uint64_t group : unanswered_) {
      node(group).async_propose(command_, [this, group](error_code failed, const ProposeResult&) {
        if (failed || unanswered_.erase(group) == 0) return;
        const auto time = std::chrono::steady_clock::now() - probe_begin_;
        probe_times_.push_back(static_cast<std::uint64_t>(time / std::chrono::microseconds(1)));
        if (unanswered_.empty()) answer_list(probe_times_);
      });
    }
    probe_timer_.expires_after(std::chrono::milliseconds(100));
    probe_timer_.async_wait([this](error_code cancelled) {
      if (!cancelled && !unanswered_.empty()) send_probes();
    });
  }

  /// GROUP HANGS: with 1, gives the group's state machine a command on which it blocks until 0.
  void hang(const Numbers& arguments) {
    const bool hangs = arguments.at(1) != 0;
    machines_.at(arguments[0]).set_hanging(hangs);
    if (hangs) node(arguments[0]).async_propose(command_, [](error_code, const ProposeResult&) {});
    answer();
  }

  void counters(const Numbers&) {
    rusage usage{};
    (void)::getrusage(RUSAGE_SELF, &usage);
    answer({{"cpu_us", microseconds_of(usage.ru_utime) + microseconds_of(usage.ru_stime)},
            {"wakeups", static_cast<std::uint64_t>(usage.ru_nvcsw)},
            {"packets", sent_packets()},
            {"syncs", syncs_of(disks_.log_counters) + syncs_of(disks_.snapshot_counters)},
            {"log_written", disks_.log_counters.written_bytes},
            {"commits", callers_.commits()},
            {"failures", callers_.failures()}});
  }

  // NOLINTNEXTLINE(readability-convert-member-functions-to-static): as the other commands
  void heap(const Numbers&) {
    const auto heap = mallinfo2();
    answer({{"live_bytes", heap.uordblks + heap.hblkhd}});
  }

  void overview(const Numbers&) {
    const Overview now = replicas_->overview(nodes_);
    answer({{"groups", now.groups},
            {"leaders", now.leaders},
            {"leaderless", now.leaderless},
            {"unsettled", now.unsettled},
            {"log_bytes", now.log_bytes},
            {"moved_bytes", now.moved_bytes}});
  }

  /// FIRST END: answers with four numbers for each of these groups: 1 if this replica leads, the
  /// term, the last index and the applied index.
  void statuses(const Numbers& arguments) {
    Numbers all;
    for (std::uint64_t group = arguments.at(0); group < arguments.at(1); ++group) {
      const NodeStatus status = node(group).status();
      const std::uint64_t leads = status.role == Role::leader ? 1 : 0;
      all.insert(all.end(), {leads, status.term.value, status.last.value, status.applied.value});
    }
    answer_list(all);
  }

  Node& node(std::uint64_t group) {
    if (!nodes_.at(group)) give_up("Group " + std::to_string(group) + " is not running.");
    return *nodes_[group];
  }

  boost::asio::posix::stream_descriptor input_;
  boost::asio::streambuf lines_;
  CountedDisks disks_;
  std::vector<IdleMachine> machines_;
  std::unique_ptr<Replicas> replicas_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::uint64_t starting_ = 0;
  Callers callers_;
  const Bytes command_ = Bytes::copy_of(std::string("probe"));
  std::set<std::uint64_t> unanswered_;  // groups
  boost::asio::steady_timer probe_timer_{input_.get_executor()};
  std::chrono::steady_clock::time_point probe_begin_;
  Numbers probe_times_;
};

void run_member(std::span<char*> words) {
  if (words.size() != 6) {
    give_up(
        "groups_bench.py starts this program. The arguments are:\n"
        "NUMBER GROUPS DIRECTORY FIRST_PORT MAX_LOG_BYTES BALANCE_LEADERS");
  }
  boost::asio::io_context io(1);
  MemberProcess process(io,
                        {.number = std::stoull(words[0]),
                         .groups = std::stoull(words[1]),
                         .directory = words[2],
                         .first_port = std::stoull(words[3]),
                         .max_log_bytes = std::stoull(words[4]),
                         .balance_leaders = std::stoull(words[5]) != 0});
  process.serve();
  io.run();
}

}  // namespace

}  // namespace raftkit::bench

int main(int argc, char** argv) {
  try {
    raftkit::bench::run_member({argv + 1, argv + argc});
    return 0;
  } catch (const std::exception& failed) {
    raftkit::bench::give_up(failed.what());
  }
}
