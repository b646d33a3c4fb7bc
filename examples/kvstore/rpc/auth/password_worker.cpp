#include "rpc/auth/password_worker.hpp"

#include <boost/asio/post.hpp>

namespace kvstore {

void PasswordWorker::add(const std::string& address, Job job) {
  std::deque<Job>& queue = queues_[address];
  if (queue.size() >= kMaxJobsPerAddress) return job.done(false);
  queue.push_back(std::move(job));
  start_next();
}

void PasswordWorker::start_next() {
  while (running_ == nullptr && !queues_.empty()) {
    auto next = queues_.upper_bound(last_address_);
    if (next == queues_.end()) next = queues_.begin();
    last_address_ = next->first;
    Job job = std::move(next->second.front());
    next->second.pop_front();
    if (next->second.empty()) queues_.erase(next);
    if (job.is_given_up()) {
      job.done(false);
      continue;
    }
    running_ = std::move(job.done);
    boost::asio::post(thread_,
                      [weak = weak_from_this(), executor = executor_, work = std::move(job.work)] {
                        work();
                        boost::asio::post(executor, [weak] {
                          const auto self = weak.lock();
                          if (self == nullptr) return;
                          std::exchange(self->running_, nullptr)(true);
                          self->start_next();
                        });
                      });
  }
}

}  // namespace kvstore
