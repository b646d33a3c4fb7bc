#include "base/heritage.hpp"

#include <algorithm>
#include <span>

#include "raftkit/detail/text.hpp"

#include "base/text/text.hpp"

namespace raftkit::base {

namespace {

template <class Item>
void add_missing(std::vector<Item>& own, const std::vector<Item>& others) {
  for (const Item& each : others) {
    if (!std::ranges::contains(own, each)) own.push_back(each);
  }
}

std::uint64_t hex_in(std::string_view text) {
  return parse_number<std::uint64_t>(text, 16).value_or(0);
}

}  // namespace

Heritage Heritage::parse(std::string_view text) {
  Heritage parsed;
  for (const std::string_view word : config::split(config::trim_space(text), ' ')) {
    const auto [kind, fields] = config::cut(word, '=');
    const auto [first, second] = config::cut(fields, '/');
    if (kind == "origin" && hex_in(first) != 0) parsed.origins.push_back(hex_in(first));
    if (kind == "replaces" && hex_in(second) != 0)
      parsed.predecessors.push_back({ClusterId{hex_in(first)}, hex_in(second)});
    if (kind != "founder" || second.empty()) continue;
    PeerAddress& founder = parsed.lone_founders.emplace_back(NodeId{hex_in(first)});
    for (const std::string_view url : config::split(second, ','))
      founder.peer_urls.emplace_back(url);
  }
  return parsed;
}

Heritage Heritage::of(const Membership& members) {
  Heritage stores;
  Heritage published;
  for (const Member& each : members.members) {
    if (each.store != StoreId{0}) stores.origins.push_back(each.store.value);
    if (const auto text = each.attributes.find(kHeritageAttribute); text != each.attributes.end())
      published.add(parse(text->second));
  }
  // The published origins last longer, so they come last, where text() keeps them.
  std::erase_if(stores.origins,
                [&](std::uint64_t each) { return std::ranges::contains(published.origins, each); });
  stores.add(published);
  return stores;
}

std::string Heritage::text(std::size_t most) const {
  std::string words;
  for (const std::uint64_t each : origins)
    words += format_text("origin={:x} ", each);
  for (const Predecessor& each : std::span(predecessors).last(std::min(most, predecessors.size())))
    words += format_text("replaces={:x}/{:x} ", each.cluster.value, each.origin);
  for (const PeerAddress& each : lone_founders)
    words += format_text("founder={:x}/{} ", each.node.value, config::join(each.peer_urls));
  return std::string(config::trim_space(words));
}

void Heritage::add(const Heritage& other) {
  add_missing(origins, other.origins);
  add_missing(predecessors, other.predecessors);
  add_missing(lone_founders, other.lone_founders);
}

Heritage Heritage::bequeathed(ClusterId cluster) const {
  Heritage next{.predecessors = predecessors, .lone_founders = lone_founders};
  for (const std::uint64_t each : origins)
    add_missing(next.predecessors, {{cluster, each}});
  return next;
}

bool Heritage::replaces(ClusterId cluster, std::uint64_t origin) const {
  return std::ranges::any_of(predecessors, [&](const Predecessor& each) {
    return each.origin == origin && (each.cluster == cluster || each.cluster == ClusterId{0});
  });
}

}  // namespace raftkit::base
