#pragma once
// Converts objects of EMQX's configuration to TOML.

#include "cli/import/emqx_values.hpp"
#include "cli/import/hocon.hpp"
#include "cli/import/import_files.hpp"
#include "config/text.hpp"

namespace troupe::cli {

/// Writes a definition as a TOML table.
struct table_writer {
  const import_files& files;
  /// HOCON does not say whether `123456` is a number or a password.
  bool quotes_numbers = false;

  std::string table(const std::string& path, const hocon_value& object) const {
    auto text = '[' + path + "]\n";
    for (const auto& member : object.members)
      if (!is_null(member.value))
        text += assignment(member) + '\n';
    return text;
  }

  std::string assignment(const hocon_member& member) const {
    const auto& value = member.value;
    if (member.key == "servers" && value.what == hocon_value::kind::list) {
      std::string servers; // EMQX takes a list for the text with commas.
      for (const auto& item : value.items)
        servers += (servers.empty() ? "" : ",") + item.text;
      return "servers = " + config::quoted(servers);
    }
    const bool is_file =
      member.key == "cacertfile" || member.key == "certfile"
      || member.key == "keyfile"
      || (member.key == "public_key"
          && value.text.find("-----BEGIN") == std::string::npos);
    return config::dotted(&member.key, 1) + " = "
           + (is_file && !value.text.empty()
                ? config::quoted(files.place_of(value.text, *value.file))
                : inline_value(value));
  }

  std::string inline_value(const hocon_value& value) const {
    std::string parts;
    for (const auto& item : value.items)
      parts += (parts.empty() ? "" : ", ") + inline_value(item);
    for (const auto& member : value.members)
      if (!is_null(member.value))
        parts += (parts.empty() ? "" : ", ") + assignment(member);
    if (value.what == hocon_value::kind::list)
      return '[' + parts + ']';
    if (value.what == hocon_value::kind::object)
      return parts.empty() ? "{}" : "{ " + parts + " }";
    const auto& text = value.text;
    const bool is_integer =
      !quotes_numbers && text.size() < 19 && config::read_integer(text)
      && config::print(*config::read_integer(text)) == text;
    return !value.quoted && (is_integer || text == "true" || text == "false")
             ? text
             : config::quoted(text);
  }
};

} // namespace troupe::cli
