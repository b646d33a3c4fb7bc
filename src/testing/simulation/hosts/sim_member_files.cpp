#include "testing/simulation/hosts/sim_member_files.hpp"

#include <cstdlib>
#include <fstream>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "testing/check.hpp"

namespace raftkit::testing {

SimMemberFiles::SimMemberFiles(const SimulationOptions& options,
                               const ReplicaId& id,
                               std::function<std::uint64_t()> local_time)
    : options_(options),
      id_(id),
      local_time_(std::move(local_time)),
      // A generator of its own keeps the rest of the run independent of these choices.
      random_(base::Random(options.seed ^ 0xf11e5).next() + id.member.value +
              (id.group.value << 32U)),
      real_disk_(options.real_files ? storage::make_unsynced_disk(storage::posix_disk())
                                    : nullptr) {}

SimMemberFiles::~SimMemberFiles() {
  if (real_disk_ == nullptr || directory_.empty()) return;
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void SimMemberFiles::create_directory() {
  if (real_disk_ == nullptr) {
    directory_ = "state";
    require(memory_disk_.create_directories(directory_).has_value(),
            "files: cannot create a directory on the simulated disk");
    return;
  }
  std::string pattern = (std::filesystem::temp_directory_path() / "raftkit-sim-XXXXXX").string();
  if (mkdtemp(pattern.data()) == nullptr)
    fail("files: cannot create " + pattern + "; set TMPDIR to a writable directory");
  directory_ = std::move(pattern);
}

std::unique_ptr<StateMachine> SimMemberFiles::start(bool is_upgraded) {
  const bool is_new = directory_.empty();
  if (is_new) create_directory();
  clock_ = std::make_shared<ClusterClock>(local_time_);
  storage::Disk& disk = real_disk_ != nullptr ? *real_disk_ : memory_disk_;
  const auto& make = is_upgraded ? options_.member_state_machine : options_.previous_release;
  auto machine = make ? make({id_.member, disk, directory_, is_new, clock_, id_.group})
                      : options_.state_machine(id_.member);
  require(machine != nullptr, "state machine: the factory returns null for node ", id_.member);
  made_durable();
  return machine;
}

void SimMemberFiles::made_durable() {
  if (real_disk_ != nullptr) surviving_ = read_real_files();
}

void SimMemberFiles::begin_crash() {
  memory_disk_.fail_after(0);
  // The operating system may have written everything, although nobody asked it to.
  if (real_disk_ != nullptr && random_.below(2) == 0) surviving_ = read_real_files();
}

void SimMemberFiles::end_crash() {
  if (real_disk_ != nullptr) return write_real_files();
  const auto survivors =
      static_cast<Survivors>(random_.below(static_cast<std::uint32_t>(Survivors::all) + 1));
  memory_disk_.lose_power(random_.next(), survivors);
}

SimMemberFiles::Tree SimMemberFiles::read_real_files() const {
  Tree tree;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory_)) {
    std::optional<std::string>& content = tree[entry.path()];
    if (entry.is_directory()) continue;
    content.emplace(entry.file_size(), '\0');
    std::ifstream in(entry.path(), std::ios::binary);
    in.read(content->data(), static_cast<std::streamsize>(content->size()));
    if (!in) fail("files: cannot read " + entry.path().string());
  }
  return tree;
}

void SimMemberFiles::write_real_files() const {
  for (const auto& entry : std::filesystem::directory_iterator(directory_))
    std::filesystem::remove_all(entry.path());
  // A directory sorts before the files in it.
  for (const auto& [path, content] : surviving_) {
    if (!content) {
      std::filesystem::create_directory(path);
      continue;
    }
    std::ofstream out(path, std::ios::binary);
    if (!(out << *content << std::flush)) fail("files: cannot write " + path.string());
  }
}

}  // namespace raftkit::testing
