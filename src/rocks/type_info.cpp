// Type information for RocksDB's base classes, which a RocksDB without RTTI lacks.
// storage/leveldb/leveldb_type_info.cpp explains the method. These stand-ins must have the bases of
// the real classes, at the same offsets.
#include <array>
#include <typeinfo>
#include <vector>

namespace rocksdb {
#pragma GCC visibility push(default)
class DB {};
class Logger {};
class Configurable {
 public:
  void* virtual_table = nullptr;
  std::vector<int> options;
};
class Customizable : public Configurable {};
class CompareInterface {
 public:
  void* virtual_table = nullptr;
};
class Comparator : public Customizable, public CompareInterface {};
class EventListener : public Customizable {};
class CompactionFilter : public Customizable {};
class CompactionFilterFactory : public Customizable {};
class SliceTransform : public Customizable {};
class MemTableRep {
 public:
  class Iterator {};
};
class MemTableRepFactory : public Customizable {};
class WriteBatch {
 public:
  class Handler {};
};
class Env : public Customizable {};
class EnvWrapper : public Env {};
#pragma GCC visibility pop
}  // namespace rocksdb

namespace raftkit::rocks {

[[gnu::used]] const std::array kRocksDbBases = {&typeid(rocksdb::DB),
                                                &typeid(rocksdb::Logger),
                                                &typeid(rocksdb::Comparator),
                                                &typeid(rocksdb::EventListener),
                                                &typeid(rocksdb::CompactionFilter),
                                                &typeid(rocksdb::CompactionFilterFactory),
                                                &typeid(rocksdb::SliceTransform),
                                                &typeid(rocksdb::MemTableRep),
                                                &typeid(rocksdb::MemTableRep::Iterator),
                                                &typeid(rocksdb::MemTableRepFactory),
                                                &typeid(rocksdb::WriteBatch::Handler),
                                                &typeid(rocksdb::EnvWrapper)};

}  // namespace raftkit::rocks
