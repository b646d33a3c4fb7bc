#include "client/directory.hpp"

#include <algorithm>
#include <ranges>

#include "raftkit/detail/text.hpp"

namespace raftkit::client {

namespace {

bool has_tls(std::string_view url) {
  return url.starts_with("https://");
}

}  // namespace

Directory::Directory(Network& network,
                     const std::vector<std::string>& given,
                     std::optional<ClusterId> cluster)
    : network_(network), cluster_(cluster), needs_tls_(std::ranges::all_of(given, has_tls)) {
  for (const std::string& url : given)
    hosts_[NodeId{++last_id_.value}] = {.url = url, .is_given = true};
}

void Directory::connect(std::chrono::milliseconds timeout,
                        std::function<void(Result<Answers>)> done) {
  on_connected_ = std::move(done);
  network_.after(timeout, [this] {
    if (!on_connected_) return;
    std::exchange(on_connected_, nullptr)(Error(Errc::peer_unreachable, troubles()));
  });
  refresh();
}

std::string Directory::troubles() const {
  std::string all = "no host of the cluster answers";
  for (const auto& [id, host] : hosts_)
    all += "; " + (host.trouble.contains(host.url) ? "" : host.url + ": ") + host.trouble;
  return all;
}

bool Directory::is_any_up() const {
  return std::ranges::any_of(std::views::values(hosts_), &Host::is_up);
}

void Directory::refresh() {
  if (is_closed_) return;
  std::erase_if(hosts_, [](const auto& each) {
    const Host& host = each.second;
    return !host.is_given && !host.is_advertised && !host.is_up;
  });
  const std::vector<NodeId> usable = candidates();
  const NodeId asked = usable[refreshes_++ % usable.size()];
  for (const auto& [id, host] : hosts_) {
    if (id == asked || !host.is_up) probe(id);
  }
  network_.after(std::chrono::milliseconds(on_connected_ ? 200 : 5'000), [this] { refresh(); });
}

void Directory::probe(NodeId id) {
  if (std::exchange(hosts_.at(id).is_probed, true)) return;
  send(id,
       {.wants_hosts = true},
       kUsualTimeout,
       Network::Lane::calls,
       [this, id](Result<Answers> answers) {
         if (hosts_.contains(id)) hosts_.at(id).is_probed = false;
         if (!answers || is_closed_) return;
         learn(*answers);
         if (on_connected_ && answers->groups > 0)
           std::exchange(on_connected_, nullptr)(std::move(answers));
       });
}

/// A host that has just started knows no others.
void Directory::learn(const Answers& answers) {
  if (answers.hosts.empty()) return;
  for (auto& [id, host] : hosts_)
    host.is_advertised = std::ranges::contains(answers.hosts, host.url);
  for (const std::string& url : answers.hosts) {
    if (find(url) != NodeId{0} || (needs_tls_ && !has_tls(url))) continue;
    hosts_[NodeId{++last_id_.value}] = {.url = url, .is_advertised = true};
    probe(last_id_);
  }
}

void Directory::send(NodeId host,
                     Calls calls,
                     std::chrono::milliseconds timeout,
                     Network::Lane lane,
                     std::function<void(Result<Answers>)> done) {
  calls.cluster = cluster_.value_or(ClusterId{0});
  network_.post(hosts_.at(host).url,
                base::encode_record(calls),
                timeout,
                lane,
                [this, host, count = calls.calls.size(), done = std::move(done)](
                    const Result<Bytes>& response) { done(judge(host, response, count)); });
}

Result<Answers> Directory::judge(NodeId id, const Result<Bytes>& response, std::size_t calls) {
  Result<Answers> answers = base::decode_record<Answers>(response);
  if (response &&
      (!answers || answers->answers.size() != calls || answers->cluster == ClusterId{0})) {
    answers = Error(Errc::commit_unknown, "the response is not that of a running host of raftkit");
  } else if (answers && cluster_.value_or(answers->cluster) != answers->cluster) {
    const bool is_replaced = std::ranges::all_of(hosts_, [id](const auto& each) {
      return each.first == id ? each.second.is_given : !each.second.is_up;
    });
    answers = Error(
        is_replaced ? Errc::cluster_mismatch : Errc::peer_unreachable,
        format_text(
            "the host belongs to the cluster {:x}, and not to {:x}; after a restore, connect again",
            answers->cluster.value,
            cluster_->value));
  }
  if (answers) cluster_ = answers->cluster;
  const auto host = hosts_.find(id);
  if (host == hosts_.end()) return answers;
  if (!answers) host->second.trouble = answers.error().message();
  if (answers || answers.error() == Errc::commit_unknown ||
      answers.error() == Errc::cluster_mismatch || answers.error() == Errc::peer_unreachable)
    host->second.is_up = answers.has_value();
  return answers;
}

std::vector<NodeId> Directory::candidates() const {
  std::vector<NodeId> up;
  for (const auto& [id, host] : hosts_) {
    if (host.is_up) up.push_back(id);
  }
  if (up.empty()) up.append_range(std::views::keys(hosts_));
  return up;
}

NodeId Directory::find(std::string_view url) const {
  const auto found = std::ranges::find(
      hosts_, url, [](const auto& each) { return std::string_view(each.second.url); });
  return found == hosts_.end() ? NodeId() : found->first;
}

}  // namespace raftkit::client
