// Type information for LevelDB's base classes, which a LevelDB without RTTI lacks.
//
// LevelDB builds itself with -fno-rtti, and the type information of a derived class refers to that
// of its base. That is only a name and the bases. These stand-ins make the compiler
// emit it as weak symbols, which give way to those of a LevelDB that has RTTI. This file must not
// see LevelDB's headers, so it is compiled alone and without link-time optimization.
//
// Compiling the derived classes with -fno-rtti would also strip the inline classes that they use,
// and the linker could pick those copies for the whole program.
#include <array>
#include <typeinfo>

namespace leveldb {
#pragma GCC visibility push(default)
class Cache {};
class DB {};
class Env {};
class EnvWrapper : public Env {};
class FileLock {};
class Iterator {};
class RandomAccessFile {};
class SequentialFile {};
class Snapshot {};
class WritableFile {};
class WriteBatch {
 public:
  class Handler {};
};
#pragma GCC visibility pop
}  // namespace leveldb

namespace raftkit::storage {

[[gnu::used]] const std::array kLevelDbBases = {&typeid(leveldb::Cache),
                                                &typeid(leveldb::DB),
                                                &typeid(leveldb::Env),
                                                &typeid(leveldb::EnvWrapper),
                                                &typeid(leveldb::FileLock),
                                                &typeid(leveldb::Iterator),
                                                &typeid(leveldb::RandomAccessFile),
                                                &typeid(leveldb::SequentialFile),
                                                &typeid(leveldb::Snapshot),
                                                &typeid(leveldb::WritableFile),
                                                &typeid(leveldb::WriteBatch::Handler)};

}  // namespace raftkit::storage
