// The replicated state machine of the job queue example.
#pragma once

#include <map>
#include <set>
#include <sstream>

#include "raftkit/state_machine.hpp"

/// Commands and answers are text:
///   put PAYLOAD          done JOB 0
///   take MILLISECONDS    done JOB RECEIPT PAYLOAD, or none
///   finish JOB RECEIPT   done JOB RECEIPT, or gone
///
/// A client that takes a job holds it for MILLISECONDS. After that, another client can take the job
/// and gets a new receipt. The query `free` answers yes or no, and any other one counts the jobs.
class Queue final : public raftkit::StateMachine {
 public:
  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId /*last*/,
             std::span<raftkit::Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      std::istringstream command{std::string(commands[i].payload.view())};
      now_ = commands[i].cluster_time;
      results[i] = raftkit::Bytes::copy_of(carry_out(command));
    }
  }

  /// Any command brings the time that frees the first job, and so wakes the clients that wait.
  [[nodiscard]] std::optional<raftkit::TimedCommand> next_timed_command() const override {
    if (order_.empty() || has_free_job()) return std::nullopt;
    return raftkit::TimedCommand{order_.begin()->first, raftkit::Bytes::copy_of("tick")};
  }

  [[nodiscard]] raftkit::Result<raftkit::Bytes> answer_query(
      const raftkit::Bytes& question) const override {
    if (question.view() == "free") return raftkit::Bytes::copy_of(has_free_job() ? "yes" : "no");
    return raftkit::Bytes::copy_of(std::to_string(jobs_.size()) + " jobs\n");
  }

  raftkit::Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override {
    std::ostringstream out;
    out << next_job_ << ' ' << next_receipt_;
    for (const auto& [id, job] : jobs_)
      out << ' ' << id << ' ' << job.free_from << ' ' << job.receipt << ' ' << job.payload.size()
          << ' ' << job.payload;
    out << " @" << now_;
    return make_snapshot_source(meta, raftkit::Bytes::copy_of(out.str()));
  }

  raftkit::Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& /*meta*/) override {
    return raftkit::make_snapshot_sink([this](const std::string& content) {
      *this = Queue();
      std::istringstream in(content);
      in >> next_job_ >> next_receipt_;
      Job job;
      for (std::uint64_t id = 0, size = 0; in >> id >> job.free_from >> job.receipt >> size;) {
        job.payload = content.substr(static_cast<std::size_t>(in.tellg()) + 1, size);
        in.ignore(static_cast<std::streamsize>(size) + 1);
        order_.emplace(job.free_from, id);
        jobs_.emplace(id, job);
      }
      in.clear();
      in.ignore() >> now_;
      return raftkit::Result<void>();
    });
  }

 private:
  struct Job {
    std::string payload;
    std::uint64_t free_from = 0;  // in cluster time
    std::uint64_t receipt = 0;
  };

  [[nodiscard]] bool has_free_job() const {
    return !order_.empty() && order_.begin()->first <= now_;
  }

  std::string carry_out(std::istringstream& command) {
    std::string verb;
    std::uint64_t id = 0;
    command >> verb;
    if (verb == "put") {
      id = next_job_++;
      jobs_[id] = {command.str().substr(4), now_};
      order_.emplace(now_, id);
      return "done " + std::to_string(id) + " 0 ";
    }
    if (verb == "take") {
      std::uint64_t milliseconds = 0;
      command >> milliseconds;
      if (!has_free_job()) return "none";
      id = order_.extract(order_.begin()).value().second;
      Job& job = jobs_[id];
      job.free_from = now_ + milliseconds;
      job.receipt = next_receipt_++;
      order_.emplace(job.free_from, id);
      return "done " + std::to_string(id) + ' ' + std::to_string(job.receipt) + ' ' + job.payload;
    }
    std::uint64_t receipt = 0;
    command >> id >> receipt;
    const auto job = jobs_.find(id);
    if (verb != "finish" || job == jobs_.end() || job->second.receipt != receipt) return "gone";
    order_.erase({job->second.free_from, id});
    jobs_.erase(job);
    return "done " + std::to_string(id) + ' ' + std::to_string(receipt) + ' ';
  }

  std::map<std::uint64_t, Job> jobs_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> order_;  // free_from, job
  std::uint64_t next_job_ = 1;
  std::uint64_t next_receipt_ = 1;
  std::uint64_t now_ = 0;  // of the last command
};
