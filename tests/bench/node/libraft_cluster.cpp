// A cluster of libraft with its libuv backend, which opens its log segments with O_DSYNC.
#ifdef RAFTKIT_BENCH_LIBRAFT

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <stdexcept>
#include <thread>
#include <utility>

extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

#include "raftkit/node.hpp"

#include "bench/node/cluster.hpp"
#include "bench/node/measure.hpp"

namespace raftkit::bench {

namespace {

constexpr unsigned kFirstElectionMs = 100;
constexpr unsigned kElectionMs = 10'000;
constexpr unsigned kConnectRetryMs = 10;

/// A state machine that does nothing, but has snapshots, so that libraft compacts its log.
raft_fsm stateless_fsm() {
  raft_fsm fsm{};
  fsm.version = 1;
  fsm.apply = [](raft_fsm*, const raft_buffer*, void** result) {
    *result = nullptr;
    return 0;
  };
  fsm.snapshot = [](raft_fsm*, raft_buffer** buffers, unsigned* count) {
    *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
    **buffers = {raft_calloc(1, sizeof(std::uint64_t)), sizeof(std::uint64_t)};
    *count = 1;
    return 0;
  };
  fsm.restore = [](raft_fsm*, raft_buffer* buffer) {
    raft_free(buffer->base);
    return 0;
  };
  return fsm;
}

/// One member and its event loop. Owner: the thread that runs the loop.
class LibraftMember {
 public:
  LibraftMember(const ClusterOptions& options, unsigned number) {
    const auto address = [&](unsigned of) {
      return "127.0.0.1:" + std::to_string(options.port + static_cast<int>(of));
    };
    const std::string directory = options.directory + "/m" + std::to_string(number);
    std::filesystem::create_directories(directory);
    (void)std::signal(SIGPIPE, SIG_IGN);  // libuv writes to sockets without MSG_NOSIGNAL.
    if (uv_loop_init(&loop_) != 0) throw std::runtime_error("libuv cannot create an event loop");
    check(raft_uv_tcp_init(&transport_, &loop_));
    check(raft_uv_init(&io_, &loop_, directory.c_str(), &transport_));
    raft_uv_set_connect_retry_delay(&io_, kConnectRetryMs);
    check(raft_init(&server_, &io_, &fsm_, number + 1, address(number).c_str()));

    raft_configuration members{};
    raft_configuration_init(&members);
    for (unsigned member = 0; member < 3; ++member)
      check(raft_configuration_add(&members, member + 1, address(member).c_str(), RAFT_VOTER));
    check(raft_bootstrap(&server_, &members));
    raft_configuration_close(&members);

    // libraft would take a snapshot every 1,024 entries. It gets raftkit's longer interval.
    const NodeOptions node;
    const std::uint64_t interval =
        std::min(node.snapshot_count, node.snapshot_bytes / options.command_bytes);
    raft_set_snapshot_threshold(&server_, static_cast<unsigned>(interval));
    raft_set_snapshot_trailing(&server_, static_cast<unsigned>(interval / 2));
    raft_set_election_timeout(&server_, number == 0 ? kFirstElectionMs : kElectionMs);
    check(raft_start(&server_));
  }

  void wait_until_leader() {
    const auto end = Clock::now() + std::chrono::seconds(9);
    for (unsigned timeout_ms = kFirstElectionMs; raft_state(&server_) != RAFT_LEADER;) {
      if (Clock::now() > end) throw std::runtime_error("libraft's members elect no leader");
      uv_run(&loop_, UV_RUN_ONCE);
      // On a slow disk, the voters need longer than the first timeout to store their votes.
      raft_set_election_timeout(&server_, std::min(timeout_ms += 10, kElectionMs));
    }
    raft_set_election_timeout(&server_, kElectionMs);
  }

  /// Returns after close(), when the loop has no other handles.
  void run() {
    uv_run(&loop_, UV_RUN_DEFAULT);
    raft_uv_close(&io_);
    raft_uv_tcp_close(&transport_);
    uv_loop_close(&loop_);
  }
  void close() {
    raft_close(&server_, [](raft*) {});
  }

  [[nodiscard]] uv_loop_t* loop() { return &loop_; }
  [[nodiscard]] raft* server() { return &server_; }

 private:
  void check(int status) {
    if (status == 0) return;
    throw std::runtime_error(std::string("libraft cannot start: ") + raft_strerror(status) + ": " +
                             raft_errmsg(&server_));
  }

  uv_loop_t loop_{};
  raft_uv_transport transport_{};
  raft_io io_{};
  raft_fsm fsm_ = stateless_fsm();
  raft server_{};
};

/// libraft is single-threaded, so other threads pass their proposals through a queue.
class LibraftCluster final : public Cluster {
 public:
  explicit LibraftCluster(const ClusterOptions& options)
      : second_([&] { LibraftMember(options, 1).run(); }),
        third_([&] { LibraftMember(options, 2).run(); }),
        leader_(options, 0) {
    leader_.wait_until_leader();
    wake_up_.data = this;
    uv_async_init(leader_.loop(), &wake_up_, [](uv_async_t* handle) {
      static_cast<LibraftCluster*>(handle->data)->drain_queue();
    });
    thread_ = std::thread([this] { leader_.run(); });
  }
  LibraftCluster(const LibraftCluster&) = delete;
  LibraftCluster& operator=(const LibraftCluster&) = delete;
  LibraftCluster(LibraftCluster&&) = delete;
  LibraftCluster& operator=(LibraftCluster&&) = delete;
  ~LibraftCluster() override {  // joins the thread
    {
      const std::lock_guard lock(mutex_);
      is_closing_ = true;
      uv_async_send(&wake_up_);
    }
    thread_.join();
  }

  void propose(std::span<const std::byte> command, Handler handler) override {
    auto proposal = std::make_unique<Proposal>();
    proposal->command = {raft_malloc(command.size()), command.size()};
    std::memcpy(proposal->command.base, command.data(), command.size());
    proposal->handler = std::move(handler);
    // A handler that proposes needs no wake-up. If libraft refuses, the queue reports the error.
    if (std::this_thread::get_id() == thread_.get_id() && submit(proposal) == 0) return;
    {
      const std::lock_guard lock(mutex_);
      queue_.push_back(std::move(proposal));
    }
    uv_async_send(&wake_up_);
  }

  [[nodiscard]] std::optional<std::uint64_t> syncs_of_leader() const override {
    return std::nullopt;
  }
  [[nodiscard]] std::vector<int> pids() const override {
    return {::getpid(), second_.pid(), third_.pid()};
  }

 private:
  struct Proposal {
    struct raft_apply request{};
    raft_buffer command{};
    Handler handler;
  };

  /// Returns libraft's status. On success, libraft owns the proposal until it calls complete().
  int submit(std::unique_ptr<Proposal>& proposal) {
    const int status =
        raft_apply(leader_.server(), &proposal->request, &proposal->command, 1, complete);
    if (status != 0) return status;
    Proposal* const submitted = proposal.release();
    submitted->request.data = submitted;
    return 0;
  }

  static void complete(struct raft_apply* request, int status, void* /*result*/) {
    const std::unique_ptr<Proposal> proposal(static_cast<Proposal*>(request->data));
    proposal->handler(status == 0 ? nullptr : raft_strerror(status));
  }

  void drain_queue() {
    std::unique_lock lock(mutex_);
    auto proposals = std::exchange(queue_, {});
    const bool is_closing = is_closing_;
    lock.unlock();
    for (auto& proposal : proposals) {
      if (const int status = submit(proposal); status != 0)
        proposal->handler(raft_strerror(status));
    }
    if (!is_closing) return;
    uv_close(reinterpret_cast<uv_handle_t*>(&wake_up_), nullptr);
    leader_.close();
  }

  Child second_;
  Child third_;
  LibraftMember leader_;
  uv_async_t wake_up_{};
  std::thread thread_;

  std::mutex mutex_;  // guards queue_ and is_closing_
  std::vector<std::unique_ptr<Proposal>> queue_;
  bool is_closing_ = false;
};

}  // namespace

std::unique_ptr<Cluster> start_libraft(const ClusterOptions& options) {
  return std::make_unique<LibraftCluster>(options);
}

}  // namespace raftkit::bench

#endif
