#include "rocks/entry_tree.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "raftkit/detail/endian.hpp"

namespace raftkit::rocks {

namespace {

/// Moves the values from `at` on back by one. The last one of `values` is unused.
template <class T>
void insert_into(std::span<T> values, std::size_t at, T value) {
  std::ranges::copy_backward(values.subspan(at, values.size() - at - 1), values.end());
  values[at] = value;
}

/// The cache lines of a node then arrive together, and not one after the other.
void prefetch(std::span<const std::byte> bytes) {
  constexpr std::size_t line_bytes = 64;
  for (std::size_t at = 0; at < bytes.size(); at += line_bytes)
    __builtin_prefetch(&bytes[at]);
}

}  // namespace

/// The tag makes the bytes long enough for the head.
InternalKey::InternalKey(std::string_view bytes)
    : user_(bytes.substr(0, bytes.size() - sizeof(tag_))),
      tag_(load_little_endian<std::uint64_t>(bytes, user_.size())),
      head_(load_big_endian<std::uint64_t>(bytes)) {
  if (user_.size() < sizeof(head_)) head_ &= ~(~std::uint64_t{0} >> (8 * user_.size()));
}

/// RocksDB declares GetLengthPrefixedSlice() for this, but not every release exports it.
InternalKey InternalKey::in_entry(const char* entry) {
  std::size_t size = 0;
  for (unsigned shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*std::exchange(entry, std::next(entry)));
    size |= std::size_t{byte & 0x7FU} << shift;
    if (byte < 0x80) return InternalKey(std::string_view(entry, size));
  }
}

bool InternalKey::operator<(const InternalKey& other) const {
  const int order = user_.compare(other.user_);
  return order != 0 ? order < 0 : tag_ > other.tag_;
}

std::size_t EntryTree::Node::count_less(const InternalKey& key) const {
  std::size_t less = 0;
  std::size_t equal = 0;
  for (const std::uint64_t head : std::span(heads).first(size)) {
    less += head < key.head() ? 1U : 0U;
    equal += head == key.head() ? 1U : 0U;
  }
  const auto undecided = std::span(entries).subspan(less, equal);
  const auto found = std::ranges::partition_point(
      undecided, [&key](const char* entry) { return InternalKey::in_entry(entry) < key; });
  return less + static_cast<std::size_t>(found - undecided.begin());
}

void EntryTree::Node::insert(std::size_t at, std::uint64_t head, const char* entry) {
  ++size;
  insert_into(std::span(heads).first(size), at, head);
  insert_into(std::span(entries).first(size), at, entry);
}

EntryTree::Branch& EntryTree::as_branch(Node& node) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-static-cast-downcast): the caller knows the height
  return static_cast<Branch&>(node);
}

void EntryTree::split(Branch& parent, std::size_t at, std::size_t height) {
  constexpr std::size_t half = kWidth / 2;
  Node& low = *parent.children.at(at);
  Node& high = height == 0 ? leaves_.emplace_back() : branches_.emplace_back();
  std::ranges::copy(std::span(low.heads).subspan(half), high.heads.begin());
  std::ranges::copy(std::span(low.entries).subspan(half), high.entries.begin());
  low.size = high.size = half;
  parent.insert(at, low.heads[half - 1], low.entries[half - 1]);
  insert_into(std::span(parent.children).first(parent.size + 1), at + 1, &high);
  if (height > 0) {
    std::ranges::copy(std::span(as_branch(low).children).subspan(half),
                      as_branch(high).children.begin());
    --low.size;  // Its last child is now bounded in the parent.
    return;
  }
  high.left = &low;
  high.right = std::exchange(low.right, &high);
  (high.right == nullptr ? last_leaf_ : high.right->left) = &high;
}

/// It splits full nodes on its way down, so a parent always has room.
void EntryTree::insert(const char* entry) {
  if (root_->size == kWidth) {
    Branch& root = branches_.emplace_back();
    root.children[0] = std::exchange(root_, &root);
    ++height_;
  }
  const InternalKey key = InternalKey::in_entry(entry);
  Node* node = root_;
  for (std::size_t height = height_; height > 0; --height) {
    Branch& branch = as_branch(*node);
    std::size_t at = branch.count_less(key);
    prefetch(std::as_bytes(std::span(branch.children.at(at), 1)));
    if (branch.children.at(at)->size == kWidth) {
      split(branch, at, height - 1);
      at = branch.count_less(key);
    }
    node = branch.children.at(at);
  }
  node->insert(node->count_less(key), key.head(), entry);
  ++size_;
}

/// Only the last leaf can end with a smaller entry, because each other one ends with its bound.
EntryTree::Place EntryTree::lower_bound(const InternalKey& key) const {
  Node* node = root_;
  for (std::size_t height = height_; height > 0; --height) {
    node = as_branch(*node).children.at(node->count_less(key));
    prefetch(std::as_bytes(std::span(node, 1)));
  }
  const std::size_t at = node->count_less(key);
  return at < node->size ? Place{node, at} : Place();
}

EntryTree::Place EntryTree::before(Place place) const {
  if (place.at > 0) return {place.leaf, place.at - 1};
  const Node* const leaf = place.leaf == nullptr ? last_leaf_ : place.leaf->left;
  return leaf == nullptr || leaf->size == 0 ? Place() : Place{leaf, leaf->size - 1};
}

/// A flush reads each entry next, and neighbours lie far apart in memory.
EntryTree::Place EntryTree::after(Place place) {
  if (place.at + 1 < place.leaf->size) return {place.leaf, place.at + 1};
  const Node* const leaf = place.leaf->right;
  if (leaf == nullptr) return {};
  for (const char* entry : std::span(leaf->entries).first(leaf->size))
    __builtin_prefetch(entry);
  if (leaf->right != nullptr) prefetch(std::as_bytes(std::span(leaf->right, 1)));
  return {leaf, 0};
}

}  // namespace raftkit::rocks
