// An interval tree that finds the watchers whose key range contains a key.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "mvcc/types.hpp"
#include "watch/subscription.hpp"

namespace kvstore::watch {

/// An AVL tree ordered by the start of each range. Each node records the range in its subtree that
/// ends last, so a search skips subtrees that end before the key. Finding k of n subscriptions
/// takes O(min(n, k log n)).
///
/// A Member needs two fields: a `std::shared_ptr<const Subscription> subscription`, and a
/// `std::uint32_t place` that only the index containing it may use. Owner: one thread at a time.
template <class Member>
class IntervalIndex {
 public:
  class Node {
   public:
    explicit Node(std::shared_ptr<const Subscription> its)
        : subscription(std::move(its)), last_(subscription.get()) {}

    const std::shared_ptr<const Subscription> subscription;
    std::vector<Member*> members;

   private:
    friend class IntervalIndex;
    std::unique_ptr<Node> left_;
    std::unique_ptr<Node> right_;
    const Subscription* last_;  // the subscription in this subtree whose range ends last
    int height_ = 1;
  };

  void insert(Member& member) { insert(root_, member); }
  /// `member` must be in the index.
  void erase(Member& member) { erase(root_, member); }

  /// Calls `visit(const Node&)` for each subscription whose range contains `key`.
  template <class Visit>
  void find(std::string_view key, const Visit& visit) const {
    walk(root_, key, [&](const Subscription& each) { return each.begin.compare(key) <= 0; }, visit);
  }
  /// Calls `visit` for each subscription whose range overlaps `range`. `range` must not be a single
  /// key.
  template <class Visit>
  void find(const mvcc::KeyRange& range, const Visit& visit) const {
    walk(
        root_,
        range.begin,
        [&](const Subscription& each) { return range.is_before_end(each.begin); },
        visit);
  }

 private:
  using Link = std::unique_ptr<Node>;

  template <class Begins, class Visit>
  static void walk(const Link& top,
                   std::string_view from,
                   const Begins& begins_in_time,
                   const Visit& visit) {
    if (!top || !top->last_->ends_after(from)) return;
    walk(top->left_, from, begins_in_time, visit);
    if (!begins_in_time(*top->subscription)) return;
    if (top->subscription->ends_after(from)) visit(std::as_const(*top));
    walk(top->right_, from, begins_in_time, visit);
  }

  static void insert(Link& top, Member& member) {
    if (!top) top = std::make_unique<Node>(member.subscription);
    const int order = member.subscription->compare(*top->subscription);
    if (order == 0) {
      member.place = static_cast<std::uint32_t>(top->members.size());
      top->members.push_back(&member);
      return;
    }
    insert(order < 0 ? top->left_ : top->right_, member);
    balance(top);
  }

  static void erase(Link& top, Member& member) {
    const int order = member.subscription->compare(*top->subscription);
    if (order != 0) {
      erase(order < 0 ? top->left_ : top->right_, member);
    } else {
      auto& members = top->members;
      members.back()->place = member.place;
      members[member.place] = members.back();
      members.pop_back();
      if (!members.empty()) return;
      remove(top);
    }
    if (top) balance(top);
  }

  static void remove(Link& top) {
    const Link removed = std::move(top);
    if (!removed->right_) {
      top = std::move(removed->left_);
      return;
    }
    Link next = take_first(removed->right_);
    next->left_ = std::move(removed->left_);
    next->right_ = std::move(removed->right_);
    top = std::move(next);
  }
  static Link take_first(Link& top) {
    if (top->left_) {
      Link first = take_first(top->left_);
      balance(top);
      return first;
    }
    Link first = std::move(top);
    top = std::move(first->right_);
    return first;
  }

  static int height(const Link& link) { return link ? link->height_ : 0; }
  static void update(Node& node) {
    node.height_ = 1 + std::max(height(node.left_), height(node.right_));
    node.last_ = node.subscription.get();
    for (const Link* child : {&node.left_, &node.right_}) {
      if (!*child || !node.last_->end) continue;
      if ((*child)->last_->ends_after(*node.last_->end)) node.last_ = (*child)->last_;
    }
  }
  /// Rotates the tree: the child on `side` replaces its parent.
  static void lift(Link& top, Link Node::* side, Link Node::* other) {
    Link child = std::move((*top).*side);
    (*top).*side = std::move((*child).*other);
    update(*top);
    (*child).*other = std::move(top);
    top = std::move(child);
    update(*top);
  }
  static void balance(Link& top) {
    update(*top);
    const int lean = height(top->left_) - height(top->right_);
    if (lean > 1) {
      if (height(top->left_->left_) < height(top->left_->right_))
        lift(top->left_, &Node::right_, &Node::left_);
      lift(top, &Node::left_, &Node::right_);
    } else if (lean < -1) {
      if (height(top->right_->right_) < height(top->right_->left_))
        lift(top->right_, &Node::left_, &Node::right_);
      lift(top, &Node::right_, &Node::left_);
    }
  }

  Link root_;
};

}  // namespace kvstore::watch
