// A reference model of the changes in each revision, with which watchers are compared.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "watching.hpp"

namespace kvstore::test {

class HistoryModel {
 public:
  using Events = std::vector<mvccpb::Event>;

  [[nodiscard]] std::int64_t revision() const { return revision_; }
  /// By revision.
  [[nodiscard]] const std::map<std::int64_t, Events>& events() const { return events_; }

  void put(const std::string& key, const std::string& value) {
    mvccpb::Event event;
    mvccpb::KeyValue& kv = *event.mutable_kv();
    if (const auto found = present_.find(key); found != present_.end()) {
      kv = *event.mutable_prev_kv() = found->second;
    } else {
      kv.set_key(key);
      kv.set_create_revision(revision_ + 1);
    }
    kv.set_mod_revision(revision_ + 1);
    kv.set_version(kv.version() + 1);
    kv.set_value(value);
    present_[key] = kv;
    now_.push_back(event);
  }
  void erase(const std::string& begin, const std::string& end) {
    for (auto at = present_.lower_bound(begin); at != present_.end() && at->first < end;) {
      mvccpb::Event event;
      event.set_type(mvccpb::Event::DELETE);
      event.mutable_kv()->set_key(at->first);
      event.mutable_kv()->set_mod_revision(revision_ + 1);
      *event.mutable_prev_kv() = at->second;
      now_.push_back(event);
      at = present_.erase(at);
    }
  }
  void end_revision() {
    if (now_.empty()) return;
    events_[++revision_] = std::move(now_);
    now_.clear();
  }

 private:
  std::int64_t revision_ = 1;
  std::map<std::string, mvccpb::KeyValue> present_;
  std::map<std::int64_t, Events> events_;
  Events now_;
};

}  // namespace kvstore::test
