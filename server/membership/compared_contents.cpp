#include "server/membership/compared_contents.hpp"

#include "base/ascii.hpp"
#include "base/text_file.hpp"
#include "base/toml.hpp"
#include "base/whole_file.hpp"
#include "cluster/links/setting_list.hpp"
#include "net/drivers/named_files.hpp"
#include "server/backup/running_sha256.hpp"

#include <algorithm>
#include <ranges>
#include <stdexcept>
#include <vector>

namespace troupe::server {

namespace {

constexpr std::uint64_t compared_bytes_max = std::uint64_t{1} << 32;

/// Hashes a sequence of texts, so that no other sequence gives the same bytes.
class content_digest {
public:
  void add(std::string_view text) {
    hash_.add(std::to_string(text.size()) + ':');
    hash_.add(text);
  }
  void add_unordered(std::vector<std::string_view> texts) {
    std::sort(texts.begin(), texts.end());
    texts.erase(std::unique(texts.begin(), texts.end()), texts.end());
    for (const auto text : texts)
      add(text);
  }
  std::string finish() {
    const auto hex = hash_.finish();
    if (!hex)
      throw std::runtime_error{hex.error().message};
    return hex->substr(0, 16);
  }

private:
  running_sha256 hash_;
};

std::vector<std::string_view> significant_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  for (const auto part : std::views::split(text, '\n'))
    if (const auto line = base::trimmed(std::string_view{part}, " \t\r");
        !line.empty() && !line.starts_with('#'))
      lines.push_back(line);
  return lines;
}

/// The text of a back end's setting, or of the file that the setting names.
std::string resolved_setting(std::string_view key, const std::string& text) {
  constexpr std::string_view scheme = "file://";
  const bool has_scheme = text.starts_with(scheme);
  if (!has_scheme && key != "public_key")
    return text;
  std::string content;
  try {
    content = base::read_whole_file(
      net::drivers::resolved_path(text.substr(has_scheme ? scheme.size() : 0)),
      1U << 20U);
  } catch (const std::filesystem::filesystem_error&) {
    content = text; // It is the key itself, or the back end reports the file.
  }
  std::erase(content, '\r');
  return std::string{base::trimmed(content, " \t\n")};
}

/// @param is_backend  Each node runs a back end from its own file, so the paths
///                    may differ. A rule is stored as it is written.
void add_toml(content_digest& to, std::string_view key, const toml::node& node,
              bool is_backend) {
  if (const auto* table = node.as_table()) {
    to.add("{");
    for (const auto& member : *table) { // ordered by key
      to.add(member.first.str());
      add_toml(to, member.first.str(), member.second, is_backend);
    }
    to.add("}");
  } else if (const auto* list = node.as_array()) {
    to.add("[");
    for (const auto& item : *list)
      add_toml(to, key, item, is_backend);
    to.add("]");
  } else if (const auto* text = node.as_string()) {
    if (!is_backend)
      to.add('"' + text->get());
    else if (key != "cacertfile" && key != "certfile" && key != "keyfile")
      to.add('"' + resolved_setting(key, text->get()));
  } else if (const auto* number = node.as_integer()) {
    to.add(std::to_string(number->get()));
  } else { // The files have been checked, and no setting has another type.
    to.add(node.value_or(false) ? "true" : "false");
  }
}

std::string digest_of_toml(const toml::node* node, bool is_backend) {
  if (node == nullptr || (node->is_table() && node->as_table()->empty())
      || (node->is_array() && node->as_array()->empty()))
    return std::string{cluster::links::no_content};
  content_digest digest;
  add_toml(digest, {}, *node, is_backend);
  return digest.finish();
}

toml::table document_of(const std::string& text) {
  auto parsed = base::parse_toml(text, "");
  if (auto* table = std::get_if<toml::table>(&parsed))
    return std::move(*table);
  throw std::runtime_error{"the file has changed since it was checked"};
}

std::string digest_of_acl(const std::string& text) {
  const auto document = document_of(text);
  content_digest digest;
  add_toml(digest, {}, document, false);
  return digest.finish();
}

std::string digest_of_lines(const std::string& text) {
  content_digest digest;
  digest.add_unordered(significant_lines(text));
  return digest.finish();
}

/// Tools write descriptions between the blocks.
std::string digest_of_pem(const std::string& text) {
  std::vector<std::string> blocks;
  bool is_inside = false;
  for (const auto line : significant_lines(text)) {
    if (line.starts_with("-----")) {
      is_inside = line.starts_with("-----BEGIN");
      if (is_inside)
        blocks.emplace_back();
    } else if (is_inside) {
      blocks.back() += line;
    }
  }
  content_digest digest;
  digest.add_unordered({blocks.begin(), blocks.end()});
  return digest.finish();
}

void add_file_content(std::string& list, std::string_view subject,
                      const std::string& path,
                      std::string (*digest_of)(const std::string&)) try {
  cluster::links::add_content(
    list, subject,
    path.empty() ? std::string{cluster::links::no_content}
                 : digest_of(base::read_text_file(path, compared_bytes_max)));
} catch (const std::runtime_error&) {
  return; // It was replaced after the check, so the next reload compares it.
}

/// @returns whether a listener is enabled.
bool add_listener_contents(std::string& list, const config::listeners& all) {
  bool has_clients = false;
  config::for_each_kind(all, [&](auto kind, const auto& of_kind) {
    for (const auto& named : of_kind) {
      if (!named.second.common.enable)
        continue;
      has_clients = true;
      const auto& tls = named.second.ssl;
      const auto id = config::listener_id(kind, named.first);
      if (!tls.cacertfile.empty())
        add_file_content(list, "cacertfile:" + id, tls.cacertfile,
                         digest_of_pem);
      if (!tls.certfile.empty() || !tls.psk_file.empty())
        add_file_content(list, "psk_file:" + id, tls.psk_file, digest_of_lines);
    }
  });
  return has_clients;
}

} // namespace

std::string contents_that_must_agree(const config::settings& from) {
  std::string list;
  const bool has_clients = add_listener_contents(list, from.listeners);
  if (has_clients) {
    add_file_content(list, "auth.acl.file", from.auth_acl.file, digest_of_acl);
    add_file_content(list, "auth.users.file", from.auth_users.file,
                     digest_of_lines);
    add_file_content(list, "auth.users.clientid_file",
                     from.auth_users.clientid_file, digest_of_lines);
  }
  if (from.serves_http())
    add_file_content(list, "api_key.bootstrap_file",
                     from.api_key.bootstrap_file, digest_of_lines);
  // Each site may have servers of its own.
  const auto site = from.cluster.site.empty() ? "" : ':' + from.cluster.site;
  const auto backends = document_of(from.text_with_backends);
  for (const auto section : backend_sections)
    // Hooks also see the messages of the HTTP API and of rules.
    if (has_clients || section == "exhook.servers")
      cluster::links::add_content(
        list, std::string{section} + site,
        digest_of_toml(backends.at_path(section).node(), true));
  // An edge node gets the definitions from the cluster metadata.
  if (from.cluster.role == config::node_role::edge
      && from.text_with_rules.empty())
    return list;
  const auto rules = document_of(from.text_with_rules);
  for (const auto section : config::rule_sections)
    cluster::links::add_content(list, section,
                                digest_of_toml(rules.get(section), false));
  return list;
}

std::string backend_ids_of(const config::settings& from,
                           std::string_view section) {
  const auto document = document_of(from.text_with_backends);
  std::string ids;
  if (const auto* tables = document.at_path(section).as_array())
    for (const auto& table : *tables) {
      std::string id;
      for (const auto* part : {"type", "mechanism", "backend", "name"})
        if (const auto* text = table.at_path(part).as_string())
          id += (id.empty() ? "" : ":") + text->get();
      ids += (ids.empty() ? "" : ", ") + id;
    }
  return '[' + ids + ']';
}

} // namespace troupe::server
