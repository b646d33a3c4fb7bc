#include "jepsen-lite/cluster.hpp"

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <linux/magic.h>
#include <sched.h>
#include <stdexcept>
#include <sys/prctl.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include <grpcpp/grpcpp.h>

#include "jepsen-lite/metrics.hpp"
#include "jepsen-lite/program.hpp"
#include "jepsen-lite/token.hpp"

namespace raftkit::jepsen {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

namespace {

constexpr milliseconds kStatusTimeout{300};
constexpr milliseconds kPoll{20};
constexpr milliseconds kReconnect{100};

void refuse_file_system_in_memory(const std::string& directory) {
  struct statfs info{};
  if (statfs(directory.c_str(), &info) != 0)
    throw std::runtime_error("cannot examine " + directory);
  const auto magic = static_cast<unsigned long>(info.f_type);
  if (magic == TMPFS_MAGIC || magic == RAMFS_MAGIC) {
    throw std::runtime_error(directory +
                             " is on a file system in memory: what survives a kill there proves "
                             "nothing about a disk. Name a directory on a disk with --directory");
  }
}

/// Whether all threads of a process that was told to stop have done so, or are in the kernel until
/// the disk has answered.
bool is_frozen(pid_t process) {
  const std::string threads = "/proc/" + std::to_string(process) + "/task";
  for (const auto& thread : std::filesystem::directory_iterator(threads)) {
    std::ifstream file(thread.path() / "stat");
    std::string text;
    std::getline(file, text);
    const std::size_t name_end = text.rfind(") ");  // a letter for the state comes next
    if (name_end != std::string::npos &&
        std::string("RS").find(text[name_end + 2]) != std::string::npos)
      return false;
  }
  return true;
}

}  // namespace

void prepare_directory(const std::string& directory) {
  std::filesystem::remove_all(directory);
  std::filesystem::create_directories(directory);
  refuse_file_system_in_memory(directory);
}

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)), processes_(options_.members), changed_flags_(options_.members) {
  if (options_.data_directory.empty()) options_.data_directory = options_.directory;
  // gRPC 1.51 drives a connection that is being made only while a call waits for it, and else every
  // five seconds: a restarted member would long be left alone.
  setenv("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "50", 1);
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, static_cast<int>(kReconnect.count()));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, static_cast<int>(kReconnect.count()));
  for (std::size_t member = 0; member < options_.members; ++member) {
    auto channel =
        grpc::CreateCustomChannel(endpoint(member), grpc::InsecureChannelCredentials(), arguments);
    maintenance_.push_back(etcdserverpb::Maintenance::NewStub(channel));
  }
}

Cluster::~Cluster() {
  for (std::size_t member = 0; member < size(); ++member) {
    if (is_running(member)) kill(member);
  }
}

std::string Cluster::address(std::size_t member) const {
  return options_.addresses.empty() ? "127.0.0.1" : options_.addresses[member];
}

std::string Cluster::endpoint(std::size_t member) const {
  return address(member) + ":" + std::to_string(options_.first_port + 2 * member);
}

std::string Cluster::peer_url(std::size_t member) const {
  return options_.peer_scheme + "://" + address(member) + ":" +
         std::to_string(options_.first_port + 2 * member + 1);
}

std::string Cluster::log_file(std::size_t member) const {
  return options_.directory + "/n" + std::to_string(member) + ".log";
}

Launch Cluster::launch(std::size_t member) const {
  const std::string name = "n" + std::to_string(member);
  std::string initial;
  for (std::size_t i = 0; i < size(); ++i) {
    initial += (i > 0 ? ",n" : "n") + std::to_string(i) + "=" + peer_url(i);
  }
  Launch launch;
  launch.flags = {{"name", name},
                  {"data-dir", options_.data_directory + "/" + name},
                  {"listen-peer-urls", peer_url(member)},
                  {"initial-advertise-peer-urls", peer_url(member)},
                  {"listen-client-urls", "http://" + endpoint(member)},
                  {"advertise-client-urls", "http://" + endpoint(member)},
                  {"initial-cluster", initial},
                  {"initial-cluster-token", "jepsen-lite"},
                  {"initial-cluster-state", "new"}};
  if (options_.equip) options_.equip(member, launch);
  for (const auto& [flag, value] : changed_flags_[member])
    launch.flags[flag] = value;
  if (is_witness(member)) launch.flags["witness"] = "true";
  if (has_witness() && launch.flags["initial-cluster-state"] == "new")
    launch.flags["initial-witnesses"] = "n" + std::to_string(data_members());
  return launch;
}

void Cluster::start(std::size_t member) {
  const Launch how = launch(member);
  std::vector<std::string> words = {options_.server};
  for (const auto& [flag, value] : how.flags)
    words.push_back("--" + flag + "=" + value);
  std::vector<char*> arguments = pointers_to(words);
  std::vector<std::string> variables = how.environment;
  for (char** each = environ; *each != nullptr; ++each)
    variables.emplace_back(*each);
  std::vector<char*> environment = pointers_to(variables);
  const std::string log = log_file(member);
  const pid_t child = fork();
  if (child < 0) throw std::runtime_error("cannot fork");
  if (child == 0) {
    const int output = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    dup2(output, STDOUT_FILENO);
    dup2(output, STDERR_FILENO);
    prctl(PR_SET_PDEATHSIG, SIGKILL);  // however the test ends
    if (how.network < 0 || setns(how.network, CLONE_NEWNET) == 0)
      execve(arguments[0], arguments.data(), environment.data());
    _exit(127);
  }
  processes_[member] = child;
}

void Cluster::check_running() {
  for (std::size_t member = 0; member < size(); ++member) {
    int status = 0;
    if (!is_running(member) || full_disks_.contains(member)) continue;
    if (waitpid(*processes_[member], &status, WNOHANG) <= 0) continue;
    processes_[member].reset();
    if (WIFEXITED(status) && ran_out_of_space(member)) {
      std::printf("n%zu has exited on a full disk, and starts again\n", member);
      start(member);
      continue;
    }
    const std::string how = WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status))
                                                : "status " + std::to_string(WEXITSTATUS(status));
    throw MemberEnded("n" + std::to_string(member) + " ended by itself with " + how + ", see " +
                      log_file(member));
  }
}

void Cluster::set_disk_full(std::size_t member, bool is_full) {
  if (is_full) {
    full_disks_.insert(member);
  } else {
    full_disks_.erase(member);
  }
}

bool Cluster::ran_out_of_space(std::size_t member) const {
  std::ifstream log(log_file(member));
  std::string previous;
  bool is_reason = false;
  for (std::string line; std::getline(log, line); previous = line) {
    if (line.find("| server_failed: ") != std::string::npos) {
      is_reason = line.find("No space left on device") != std::string::npos;
    } else if (previous.find("| stopped: ") != std::string::npos) {
      is_reason = false;  // the line is from a later start
    }
  }
  return is_reason;
}

void Cluster::kill(std::size_t member) {
  ::kill(*processes_[member], SIGKILL);
  waitpid(*processes_[member], nullptr, 0);
  processes_[member].reset();
}

void Cluster::pause(std::size_t member) {
  if (is_running(member)) ::kill(*processes_[member], SIGSTOP);
}

void Cluster::freeze(std::size_t member) {
  pause(member);
  while (!is_frozen(*processes_[member]))
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

void Cluster::resume(std::size_t member) {
  if (is_running(member)) ::kill(*processes_[member], SIGCONT);
}

std::optional<etcdserverpb::StatusResponse> Cluster::status(std::size_t member) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kStatusTimeout);
  add_token(context, token_);
  etcdserverpb::StatusResponse response;
  if (!maintenance_[member]->Status(&context, {}, &response).ok()) return std::nullopt;
  return response;
}

std::optional<std::uint32_t> Cluster::hash(std::size_t member) {
  constexpr std::chrono::seconds kHashTimeout{10};
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kHashTimeout);
  add_token(context, token_);
  etcdserverpb::HashKVResponse response;
  if (!maintenance_[member]->HashKV(&context, {}, &response).ok()) return std::nullopt;
  return response.hash();
}

std::optional<std::size_t> Cluster::leader() {
  for (std::size_t member = 0; member < data_members(); ++member) {
    if (!is_running(member)) continue;
    const auto seen = status(member);
    if (seen && seen->leader() == seen->header().member_id()) return member;
  }
  return std::nullopt;
}

std::optional<double> Cluster::metric(std::size_t member, const std::string& name) const {
  return read_metric(endpoint(member), name, token_);
}

void Cluster::await(const std::string& what, const std::function<bool()>& condition) {
  const auto deadline = steady_clock::now() + std::chrono::minutes(1);
  while (!condition()) {
    check_running();
    if (steady_clock::now() > deadline) {
      throw std::runtime_error("not within a minute: " + what + "; see the logs in " +
                               options_.directory);
    }
    std::this_thread::sleep_for(kPoll);
  }
}

bool Cluster::knows_leader(std::size_t member) {
  if (is_witness(member)) return metric(member, "etcd_server_has_leader") == 1;
  const auto seen = status(member);
  return seen && seen->leader() != 0;
}

void Cluster::wait_until_serving(std::size_t member, std::chrono::seconds limit) {
  const auto deadline = steady_clock::now() + limit;
  while (steady_clock::now() < deadline) {
    check_running();
    if (knows_leader(member)) return;
    std::this_thread::sleep_for(kPoll);
  }
  throw std::runtime_error("n" + std::to_string(member) + " does not serve, see " +
                           log_file(member));
}

}  // namespace raftkit::jepsen
