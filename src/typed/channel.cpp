#include "raftkit/detail/channel.hpp"

#include "raftkit/crc32c.hpp"
#include "raftkit/detail/text.hpp"

#include "typed/envelope.hpp"
#include "typed/formats.hpp"

namespace raftkit::detail {

/// A CRC is linear, so that similar keys would crowd into some groups without the mixing. Each
/// group has one range of the hashes, which a later release can split. Never change this function.
GroupId KeyGroups::group_of(std::string_view key) const {
  std::uint64_t hash = crc32c(std::as_bytes(std::span(key)));
  hash = (hash ^ (hash >> 16)) * 0xBF58'476D'1CE4'E5B9;
  hash = (hash ^ (hash >> 32)) * 0x94D0'49BB'1331'11EB;
  return GroupId{first.value + ((hash >> 32) * count >> 32)};
}

Error unreadable_answer(const RequestType& type, const Error& why) {
  return {
      type.kind == RequestKind::command ? Errc::commit_unknown : Errc::malformed,
      format_text("the cluster has answered a {}, but this program cannot decode the answer: {}",
                  typed::name_in(type.signature),
                  why.message())};
}

Result<GroupId> Channel::group_for(const RequestType& type,
                                   const std::optional<std::string>& key,
                                   std::optional<GroupId> named,
                                   const std::function<Result<KeyGroups>()>& key_groups) {
  if (!key && named) return *named;
  const auto range = key_groups();
  if (!range) return range.error();
  if (key || range->count == 1) return range->group_of(key ? std::string_view(*key) : "");
  return invalid_request(type,
                         "the cluster has several groups, so give the request a shard_key(), or "
                         "name the group with in_group()");
}

Error invalid_request(const RequestType& type, std::string_view why) {
  return {Errc::invalid_argument, format_text("{}: {}", typed::name_in(type.signature), why)};
}

Result<Channel::Sealed> Channel::seal(const TypedCall& call) const {
  const auto refusal = [&](std::string_view why) { return invalid_request(*call.type, why); };
  const auto key = call.type->check(call.body, nullptr);
  if (!key) return refusal(key.error().message());
  const auto group = group_for(*call.type, *key, call.scope.group, [this] { return key_groups(); });
  if (!group) return group.error();
  const bool is_command = call.type->kind == RequestKind::command;
  if (is_command && call.scope.term && call.scope.group.value_or(*group) != *group)
    return refusal("its key is in another group than the term of in_term()");
  const typed::Item item = typed::item_of(call);
  Sealed sealed{*group, is_command, typed::envelope_of(item), item.version, call.scope.term};
  if (call.known) sealed.known = Bytes::copy_of(*call.known);
  return sealed;
}

void Channel::send(const TypedCall& call, const CallLimits& limits, Answer<Bytes> answer) {
  auto sealed = seal(call);
  sealed ? start(*std::move(sealed), limits, std::move(answer))
         : refuse(std::move(sealed).error(), std::move(answer));
}

Result<Bytes> Channel::wait(const TypedCall& call, const CallLimits& limits) {
  auto sealed = seal(call);
  if (!sealed) return std::move(sealed).error();
  if (auto allowed = check_may_block(sealed->group); !allowed) return std::move(allowed).error();
  const Awaited<Bytes> awaited;
  start(*std::move(sealed), limits, {awaited});
  return awaited.wait({});
}

}  // namespace raftkit::detail
