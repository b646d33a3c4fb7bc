#include "core/witness_role.hpp"

namespace raftkit::core {

namespace {

Error has_other_role(const WitnessRole& role) {
  return {Errc::invalid_option,
          "member " + to_string(role.id) +
              (role.is_witness ? " is a data member, but was started as a witness"
                               : " is a witness, but was started as a data member") +
              ". Start it as before. To change its role, remove it and add a new member"};
}

}  // namespace

Result<void> WitnessRole::check(const Entry& stored) const {
  if (may_store(stored)) return {};
  return has_other_role(*this);
}

Result<void> WitnessRole::check(const Membership& stored) const {
  const Member* self = stored.find(id);
  if (self == nullptr || self->is_witness == is_witness) return {};
  if (is_witness && self->store == StoreId{0}) return {};  // It can still be converted.
  return has_other_role(*this);
}

}  // namespace raftkit::core
