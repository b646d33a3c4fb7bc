#include "json/json_printer.hpp"

#include <algorithm>
#include <utility>

#include <boost/beast/core/detail/base64.hpp>

#include "json/json.hpp"

namespace kvstore::json {

namespace {

void append_base64(std::string_view bytes, std::string& out) {
  namespace base64 = boost::beast::detail::base64;
  const std::size_t size = out.size();
  out.resize(size + base64::encoded_size(bytes.size()));
  base64::encode(out.data() + size, bytes.data(), bytes.size());
}

}  // namespace

Printer::Printer(const google::protobuf::Descriptor& type, std::size_t bytes, std::string& out) {
  open_object(type, bytes, out);
}

bool Printer::add(std::string_view bytes, std::string& out) {
  constexpr unsigned more = 0x80;
  while (!bytes.empty()) {
    if (is_done() || position_ == objects_.back().end || shift_ >= 64) return false;
    if (next_ == Next::contents) {
      const std::string_view contents = bytes.substr(0, contents_end_ - position_);
      bytes.remove_prefix(contents.size());
      on_contents(contents, out);
      continue;
    }
    const auto byte = static_cast<std::uint8_t>(bytes.front());
    bytes.remove_prefix(1);
    ++position_;
    varint_ |= std::uint64_t{byte & (more - 1)} << shift_;
    shift_ = (byte & more) != 0 ? shift_ + 7 : 0;
    if (shift_ > 0) continue;
    const std::uint64_t varint = std::exchange(varint_, 0);
    if (next_ == Next::number) {
      on_number(varint, out);
    } else if (!(next_ == Next::tag ? on_tag(varint, out) : on_length(varint, out))) {
      return false;
    }
  }
  return is_done() || position_ < objects_.back().end;
}

bool Printer::on_tag(std::uint64_t tag, std::string& out) {
  Object& object = objects_.back();
  const Field* const field = object.type->FindFieldByNumber(static_cast<int>(tag >> 3));
  if (field == nullptr || field->is_map()) return false;
  const bool has_length =
      field->cpp_type() == Field::CPPTYPE_MESSAGE || field->cpp_type() == Field::CPPTYPE_STRING;
  if ((tag & 7) != (has_length ? 2 : 0)) return false;
  next_ = has_length ? Next::length : Next::number;
  const Field* const before = std::exchange(object.field, field);
  if (before == field) {
    out += ',';
    return field->is_repeated();
  }
  if (before != nullptr) out += before->is_repeated() ? "]," : ",";
  out += '"';
  out += field->name();
  out += field->is_repeated() ? "\":[" : "\":";
  return true;
}

/// Numbers of 64 bits are strings, because JavaScript would round them.
void Printer::on_number(std::uint64_t number, std::string& out) {
  const Field& field = *objects_.back().field;
  const auto small = static_cast<std::int32_t>(number);
  const auto* const named =
      field.enum_type() == nullptr ? nullptr : field.enum_type()->FindValueByNumber(small);
  if (named != nullptr) {
    out += string_literal(std::string(named->name()));
  } else if (field.type() == Field::TYPE_BOOL) {
    out += number != 0 ? "true" : "false";
  } else if (field.type() == Field::TYPE_INT64 || field.type() == Field::TYPE_UINT64) {
    out += '"';
    out += field.type() == Field::TYPE_INT64 ? std::to_string(static_cast<std::int64_t>(number))
                                             : std::to_string(number);
    out += '"';
  } else {
    out += field.type() == Field::TYPE_UINT32 ? std::to_string(number) : std::to_string(small);
  }
  end_value(out);
}

bool Printer::on_length(std::uint64_t length, std::string& out) {
  if (length > objects_.back().end - position_) return false;
  const Field& field = *objects_.back().field;
  if (field.message_type() != nullptr) {
    open_object(*field.message_type(), length, out);
    return true;
  }
  if (field.type() == Field::TYPE_BYTES) {
    out += '"';
    if (omitted_) *omitted_ += boost::beast::detail::base64::encoded_size(length);
  }
  next_ = Next::contents;
  contents_end_ = position_ + length;
  if (length == 0) on_contents({}, out);
  return true;
}

void Printer::on_contents(std::string_view bytes, std::string& out) {
  constexpr std::size_t group = 3;
  position_ += bytes.size();
  const bool is_text = objects_.back().field->type() == Field::TYPE_STRING;
  if (!is_text && omitted_) {
    bytes = {};
  } else if (!is_text) {
    const std::size_t missing = std::min(bytes.size(), (group - pending_.size()) % group);
    pending_ += bytes.substr(0, missing);
    bytes.remove_prefix(missing);
    if (pending_.size() == group) append_base64(std::exchange(pending_, {}), out);
    const std::size_t whole = bytes.size() / group * group;
    append_base64(bytes.substr(0, whole), out);
    bytes.remove_prefix(whole);
  }
  pending_ += bytes;
  if (position_ < contents_end_) return;
  if (is_text) {
    out += string_literal(pending_);
  } else {
    append_base64(pending_, out);
    out += '"';
  }
  pending_.clear();
  end_value(out);
}

void Printer::open_object(const google::protobuf::Descriptor& type,
                          std::size_t bytes,
                          std::string& out) {
  out += '{';
  objects_.push_back({&type, position_ + bytes});
  end_value(out);
}

void Printer::end_value(std::string& out) {
  next_ = Next::tag;
  for (; !objects_.empty() && objects_.back().end == position_; objects_.pop_back()) {
    const Field* const last = objects_.back().field;
    out += last != nullptr && last->is_repeated() ? "]}" : "}";
  }
}

std::size_t TextCounter::operator()(std::string_view bytes) {
  constexpr std::size_t slice = 4096;
  // The Printer that makes the text reports a malformed message.
  for (std::size_t at = 0; at < bytes.size() && printer_.add(bytes.substr(at, slice), text_);
       at += slice) {
    length_ += text_.size();
    text_.clear();
  }
  return length_ + text_.size() + printer_.omitted_.value_or(0);
}

}  // namespace kvstore::json
