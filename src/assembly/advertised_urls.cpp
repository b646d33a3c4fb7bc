#include "assembly/advertised_urls.hpp"

#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "base/text/text.hpp"
#include "transport/url.hpp"

namespace raftkit::assembly {

namespace {

constexpr std::size_t kMaxAdvertisedBytes = 65536;

std::string advertised_text(const std::vector<std::string>& urls) {
  return config::join(urls) + "\n";
}

/// An observer may still run when its subscription has ended, but must not use the disk or the node
/// then.
struct UnsavedUrls {
  std::mutex mutex;  // guards the rest, and is held while the URLs are saved
  std::optional<AdvertisedUrls> urls;
  std::optional<std::vector<std::string>> recorded_at_start;
};

Result<void> save_if_recorded(UnsavedUrls& unsaved, Node& node, const NodeStatus& status) {
  const std::lock_guard lock(unsaved.mutex);
  const Member* const self =
      status.membership == nullptr ? nullptr : status.membership->find(status.id);
  if (!unsaved.urls || self == nullptr) return {};
  // An update after this start is the operator's latest word, whichever URLs it names.
  if (status.published && !unsaved.recorded_at_start) {
    unsaved.recorded_at_start = self->peer_urls;
    // No other member could find that this one has moved. After a failure, the next start tries
    // again.
    if (status.membership->members.size() == 1 && self->peer_urls != unsaved.urls->urls) {
      const Member moved{.id = self->id, .peer_urls = unsaved.urls->urls};
      node.async_change_membership({.steps = {{MemberOperation::update, moved}}},
                                   [](const auto&... /*outcome*/) {});
    }
  }
  const bool is_updated =
      unsaved.recorded_at_start && *unsaved.recorded_at_start != self->peer_urls;
  if (!is_updated && !transport::share_a_url(self->peer_urls, unsaved.urls->urls)) return {};
  return std::exchange(unsaved.urls, std::nullopt)->save();
}

}  // namespace

bool AdvertisedUrls::are_new() const {
  const auto text = read_file(*disk, path, kMaxAdvertisedBytes);
  return !text || *text != advertised_text(urls);
}

std::vector<std::string> AdvertisedUrls::saved() const {
  const auto text = read_file(*disk, path, kMaxAdvertisedBytes);
  if (!text || text->size() < 2) return {};
  return transport::split(text->substr(0, text->size() - 1));
}

Result<void> AdvertisedUrls::save() const {
  const std::string text = advertised_text(urls);
  return write_file_atomically(*disk, path, std::as_bytes(std::span(text)));
}

Subscription AdvertisedUrls::save_when_recorded(Node& node,
                                                const boost::asio::any_io_executor& executor,
                                                std::shared_ptr<LogSink> log) const {
  const auto unsaved = std::make_shared<UnsavedUrls>();
  // Version 0.2.0 wrote no file, and its option may be left over from before an update: it
  // counts for this one start.
  if (disk->exists(path) || !save()) unsaved->urls = *this;
  Subscription observer =
      node.subscribe(executor, [unsaved, &node, log = std::move(log)](const NodeStatus& status) {
        if (const auto saved = save_if_recorded(*unsaved, node, status); !saved) {
          log->log(LogLevel::warn,
                   "advertised_urls_not_saved",
                   "the advertised peer URLs could not be saved; the next start will treat "
                   "--initial-advertise-peer-urls as changed",
                   {{"error", saved.error().message()}});
        }
      });
  const auto end = [unsaved, observer = std::move(observer)](void*) {
    const std::lock_guard lock(unsaved->mutex);
    unsaved->urls.reset();
  };
  return Subscription(std::shared_ptr<void>(nullptr, end));
}

}  // namespace raftkit::assembly
