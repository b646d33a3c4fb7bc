#include "rocks/patient_files.hpp"

#include <string>

#include "base/full_disk.hpp"
#include "rocks/settings.hpp"

namespace raftkit::rocks {

namespace {

bool& runs_command() {
  thread_local bool runs = false;
  return runs;
}

class PatientFiles final : public rocksdb::EnvWrapper {
 public:
  explicit PatientFiles(rocksdb::Env& files) : EnvWrapper(&files) {}

  rocksdb::Status NewRandomAccessFile(const std::string& path,
                                      std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      const rocksdb::EnvOptions& options) override {
    base::StateCaller* const caller = runs_command() ? base::StateCaller::current() : nullptr;
    while (true) {
      rocksdb::Status status = target()->NewRandomAccessFile(path, file, options);
      const Result<void> opened = result_of(status);
      if (opened || opened.error() != Errc::out_of_space || caller == nullptr ||
          !caller->wait_for_room(opened.error()))
        return status;
    }
  }
};

}  // namespace

std::shared_ptr<rocksdb::Env> make_patient_files(rocksdb::Env& files) {
  return std::make_shared<PatientFiles>(files);
}

InCommand::InCommand() {
  runs_command() = true;
}

InCommand::~InCommand() {
  runs_command() = false;
}

}  // namespace raftkit::rocks
