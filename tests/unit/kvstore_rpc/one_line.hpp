// The text of a protobuf message, for comparisons.
#pragma once

#include <string>

#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

namespace kvstore::test {

/// Not ShortDebugString(), which newer releases of protobuf vary on purpose.
inline std::string one_line(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (!printer.PrintToString(message, &text)) return "(unprintable)";
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace kvstore::test
