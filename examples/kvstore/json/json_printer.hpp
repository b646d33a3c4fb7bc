// Converts an encoded protobuf message to JSON as its bytes arrive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <google/protobuf/descriptor.h>

namespace kvstore::json {

/// Fields have their names from the .proto file, and those without a value are omitted. Unlike
/// protobuf's printer, it needs neither the whole message nor a whole value of bytes. It knows the
/// types of etcd's responses, and expects the elements of a repeated field to be adjacent. Owner:
/// one thread at a time.
class Printer {
 public:
  /// Appends the beginning of a message of `bytes` to `out`.
  Printer(const google::protobuf::Descriptor& type, std::size_t bytes, std::string& out);

  /// Appends the text for the next `bytes` of the message to `out`. Returns false if they are no
  /// part of such a message.
  [[nodiscard]] bool add(std::string_view bytes, std::string& out);
  /// Whether the text is complete.
  [[nodiscard]] bool is_done() const { return objects_.empty(); }

 private:
  friend class TextCounter;
  using Field = google::protobuf::FieldDescriptor;
  enum class Next : std::uint8_t { tag, number, length, contents };
  struct Object {
    const google::protobuf::Descriptor* type;
    std::size_t end;
    const Field* field = nullptr;  ///< the latest
  };

  [[nodiscard]] bool on_tag(std::uint64_t tag, std::string& out);
  void on_number(std::uint64_t number, std::string& out);
  [[nodiscard]] bool on_length(std::uint64_t length, std::string& out);
  void on_contents(std::string_view bytes, std::string& out);
  void open_object(const google::protobuf::Descriptor& type, std::size_t bytes, std::string& out);
  void end_value(std::string& out);

  std::vector<Object> objects_;  // the open ones, the outermost first
  std::size_t position_ = 0;
  Next next_ = Next::tag;
  std::uint64_t varint_ = 0;
  unsigned shift_ = 0;
  std::size_t contents_end_ = 0;
  std::string pending_;  // a string so far, or the bytes that do not fill a group of base64 yet
  std::optional<std::size_t> omitted_;  // If it is set, base64 is counted here, and not printed.
};

/// Finds the length of the text that a Printer makes, at a part of its cost. Owner: one thread at a
/// time.
class TextCounter {
 public:
  TextCounter(const google::protobuf::Descriptor& type, std::size_t bytes)
      : printer_(type, bytes, text_) {
    printer_.omitted_ = 0;
  }

  /// Takes the next `bytes` of the message, and returns the length so far.
  std::size_t operator()(std::string_view bytes);

 private:
  std::string text_;
  std::size_t length_ = 0;
  Printer printer_;
};

}  // namespace kvstore::json
