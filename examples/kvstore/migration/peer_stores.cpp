#include "migration/peer_stores.hpp"

namespace kvstore::migration {

bool PeerStores::load_value(mvcc::KeyValue& version) const {
  for (const auto& store : stores_) {
    const auto view = store->view();
    auto found = view->version(version.key, version.info.mod_revision);
    if (!found) continue;
    std::optional<mvcc::KeyValue>& twin = *found;
    if (!twin || twin->info != version.info || !mvcc::load_value(view->values(), *twin)) continue;
    version.value = std::move(twin->value);
    return true;
  }
  return false;
}

std::shared_ptr<const mvcc::View> PeerStores::find_intact(const mvcc::KeyRange& range,
                                                          std::int64_t revision) const {
  for (const auto& store : stores_) {
    auto view = store->view();
    if (view->compacted() <= revision && revision <= view->revision() &&
        view->scan(range, revision, [](const mvcc::KeyValueView& /*version*/) { return true; }))
      return view;
  }
  return nullptr;
}

}  // namespace kvstore::migration
