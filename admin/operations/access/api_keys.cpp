#include "admin/operations/access/api_keys.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "base/text_file.hpp"
#include "base/wall_time.hpp"
#include "config/text.hpp"
#include "server/access/import_file.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <stdexcept>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// A number below is one of seconds: as milliseconds it would be long past.
constexpr std::int64_t least_ms = 100'000'000'000;

bool has_control(std::string_view x) {
  return std::any_of(x.begin(), x.end(), [](char c) {
    return static_cast<unsigned char>(c) < 0x20 || c == 0x7F;
  });
}

/// Records without a version are from before the role `consumer`.
constexpr std::uint64_t key_record_version = 2;

void keep_rights_of_old_publisher(key_scopes& granted) {
  const bool consumed = allows(granted, route_scope::connections);
  const bool asked_devices = allows(granted, route_scope::publish);
  if (!granted)
    granted.emplace().emplace_back(default_scope);
  if (consumed)
    granted->emplace_back(consume_scope);
  if (asked_devices)
    granted->emplace_back(response_topic_scope);
}

/// Reads `role[:scopes][:topics=…][:groups=…]`. A binding ends where the other
/// one begins, because topics may contain colons.
base::result<void> read_key_rights(std::string_view text, api_key& key) {
  const auto invalid = [](std::string message) {
    return base::error{base::error_kind::invalid, std::move(message)};
  };
  constexpr std::string_view topics = ":topics=";
  constexpr std::string_view groups = ":groups=";
  const auto next_binding = [&](std::size_t from) {
    return std::min(
      {text.find(topics, from), text.find(groups, from), text.size()});
  };
  const auto head = text.substr(0, next_binding(0));
  // The role of a tenant has colons of its own.
  const auto tenant_end =
    base::trimmed(head).starts_with("ns:") ? head.find("::") : head.npos;
  const auto role_name = head.substr(
    0, head.find(':', tenant_end == head.npos ? 0 : tenant_end + 2));
  const auto role = scoped_role_from(base::trimmed(role_name));
  if (!role) // the text is not quoted, since it may be a part of the secret
    return invalid("the role has to be " + std::string{api_role_names}
                   + "; a secret must not contain a colon");
  key.role = role->role;
  key.tenant = role->tenant;
  if (role_name.size() < head.size())
    if (auto problem = read_scopes(
          base::trimmed(head.substr(role_name.size() + 1)), key.scopes);
        !problem.empty())
      return invalid(std::move(problem));
  for (auto at = head.size(); at < text.size();) {
    const auto marker = text.substr(at, topics.size());
    auto& list = marker == topics ? key.bindings.topics : key.bindings.groups;
    const auto begin = at + marker.size();
    at = next_binding(begin);
    const bool is_repeated = !list.empty();
    list = config::read_text_list(text.substr(begin, at - begin)).texts;
    if (is_repeated || list.empty())
      return invalid(std::string{marker.substr(1)}
                     + " has to appear once, with at least one entry");
  }
  return key.bindings.validate(key.role);
}

} // namespace

std::string digest_of(std::string_view id, std::string_view secret) {
  std::string both;
  both.reserve(id.size() + 1 + secret.size());
  both += id;
  both += ':'; // an id has none
  both += secret;
  const auto made = base::sha256(both);
  base::wipe(both);
  return base::to_hex(base::view(made));
}

std::string fill_in_secret(api_key& of) {
  of.id = base::to_hex(base::random_bytes(8));
  auto secret = base::to_hex(base::random_bytes(24));
  of.digest = digest_of(of.id, secret);
  return secret;
}

std::string to_record(const api_key& x) {
  return json::serialize(
    json::object{{"name", x.name},
                 {"api_key", x.id},
                 {"digest", x.digest},
                 {"role", role_text(x.role, x.tenant)},
                 {"desc", x.description},
                 {"enable", x.enabled},
                 {"created_at", x.created_ms},
                 {"expired_at", x.expires_ms},
                 {"scopes", print_scopes(x.scopes)},
                 {"version", key_record_version},
                 {"topics", json::value_from(x.bindings.topics)},
                 {"groups", json::value_from(x.bindings.groups)},
                 {"created_by", json::value_from(x.creators)}});
}

std::optional<api_key> api_key_from(std::string_view record) {
  boost::system::error_code error;
  const auto read = json::parse(record, error);
  const auto* x = error ? nullptr : read.if_object();
  if (x == nullptr)
    return std::nullopt;
  const auto role = scoped_role_from(server::text_in(*x, "role"));
  api_key made{server::text_in(*x, "name"), server::text_in(*x, "api_key"),
               server::text_in(*x, "digest")};
  if (!role || made.id.empty() || made.digest.empty())
    return std::nullopt;
  made.role = role->role;
  made.tenant = role->tenant;
  made.description = server::text_in(*x, "desc");
  made.enabled = server::text_in(*x, "enable") == "true";
  made.created_ms =
    static_cast<std::int64_t>(server::number_in(*x, "created_at"));
  made.expires_ms =
    static_cast<std::int64_t>(server::number_in(*x, "expired_at"));
  if (x->contains("scopes")) // one that is not known here allows nothing
    read_scopes(server::text_in(*x, "scopes"), made.scopes);
  made.bindings = {server::texts_in(*x, "topics"),
                   server::texts_in(*x, "groups")};
  made.creators = server::texts_in(*x, "created_by");
  if (made.role == api_role::publisher && !x->contains("version"))
    keep_rights_of_old_publisher(made.scopes);
  return made;
}

actors::record_table<api_key> api_key_table(actors::record_board& records) {
  return {
    records, server::api_key_records,
    [](std::string_view, std::string_view text) { return api_key_from(text); },
    &to_record};
}

json::object api_key_object(const api_key& x, std::int64_t now_ms) {
  json::object made{{"name", x.name},
                    {"api_key", x.id},
                    {"role", role_text(x.role, x.tenant)},
                    {"desc", x.description},
                    {"enable", x.enabled},
                    {"expired", x.expired(now_ms)},
                    {"expired_at", x.expires_ms == api_key::never
                                     ? std::string{"infinity"}
                                     : base::print_time(x.expires_ms)},
                    {"created_at", x.created_ms == 0
                                     ? std::string{}
                                     : base::print_time(x.created_ms)}};
  if (!x.file.empty())
    made["file"] = x.file;
  if (x.scopes)
    made["scopes"] = json::array(x.scopes->begin(), x.scopes->end());
  if (!x.bindings.topics.empty())
    made["topics"] = json::value_from(x.bindings.topics);
  if (!x.bindings.groups.empty())
    made["groups"] = json::value_from(x.bindings.groups);
  return made;
}

std::optional<std::int64_t> read_expiry(std::string_view text) {
  if (text.empty() || text == "infinity" || text == "undefined")
    return api_key::never;
  if (const auto moment = base::read_time(text))
    return *moment > 0 ? moment : std::nullopt;
  std::int64_t number = 0;
  const auto* end = text.data() + text.size();
  const auto got = std::from_chars(text.data(), end, number);
  if (got.ec != std::errc{} || got.ptr != end || number <= 0)
    return std::nullopt;
  return number < least_ms ? number * 1'000 : number;
}

std::string problem_of_key_name(std::string_view name) {
  if (name.empty() || name.size() > api_key::name_max)
    return "the name of a key has to have 1 to "
           + std::to_string(api_key::name_max) + " bytes";
  return has_control(name)
           ? "the name of a key must not contain control characters"
           : std::string{};
}

std::vector<api_key> read_key_file(std::string_view text,
                                   const std::string& file,
                                   std::vector<std::string>& problems) {
  std::vector<api_key> all;
  std::size_t number = 0;
  while (!text.empty()) {
    const auto end = text.find('\n');
    const auto line = base::trimmed(text.substr(0, end));
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    ++number;
    if (line.empty() || line.starts_with('#'))
      continue;
    const auto wrong = [&](std::string_view what) {
      problems.push_back(file + ':' + std::to_string(number) + ": "
                         + std::string{what});
    };
    const auto first = line.find(':');
    const auto second = first == line.npos ? first : line.find(':', first + 1);
    const auto id = line.substr(0, first);
    const auto secret =
      first == line.npos
        ? std::string_view{}
        : line.substr(first + 1,
                      second == line.npos ? second : second - first - 1);
    if (id.empty() || secret.empty()) {
      wrong("expected key:secret or key:secret:role");
      continue;
    }
    if (has_control(line)) {
      wrong("has to be UTF-8 without control characters");
      continue;
    }
    const auto rest = second == line.npos ? std::string_view{"administrator"}
                                          : line.substr(second + 1);
    api_key made{std::string{id}, std::string{id}, digest_of(id, secret)};
    made.file = file;
    if (const auto read = read_key_rights(rest, made); !read) {
      wrong(read.error().message);
      continue;
    }
    if (std::any_of(all.begin(), all.end(),
                    [&](const api_key& x) { return x.id == id; })) {
      wrong("the key " + server::printable(id) + " is defined twice");
      continue;
    }
    all.push_back(std::move(made));
  }
  return all;
}

std::vector<api_key> keys_of_file(const config::settings& from) {
  constexpr std::uint64_t largest = std::uint64_t{1} << 20;
  const auto& file = from.api_key.bootstrap_file;
  if (file.empty())
    return {};
  std::vector<std::string> problems;
  std::vector<api_key> all;
  try {
    all = read_key_file(base::read_text_file(file, largest), file, problems);
  } catch (const std::filesystem::filesystem_error& e) {
    throw std::runtime_error(file + ": cannot be read: " + e.code().message()
                             + "; check the setting api_key.bootstrap_file");
  }
  if (!problems.empty())
    throw std::runtime_error(boost::algorithm::join(problems, "\n"));
  return all;
}

// ---- those in force ---------------------------------------------------------

void api_keys::put(api_key&& x) {
  const auto at = by_id_.find(x.id);
  if (at != by_id_.end()) {
    at->second.key = std::move(x);
    return;
  }
  auto id = x.id;
  by_id_.emplace(std::move(id),
                 entry{std::move(x), base::token_bucket{rate_, clock::now()}});
}

void api_keys::changed(const std::string& record, const std::string* now) {
  auto made = now == nullptr ? std::nullopt : api_key_from(*now);
  const auto before = ids_.find(record);
  if (before != ids_.end() && (!made || made->id != before->second)) {
    by_id_.erase(before->second);
    ids_.erase(before);
  }
  if (!made)
    return;
  const auto there = by_id_.find(made->id);
  if (there != by_id_.end() && !there->second.key.file.empty())
    return; // the file is looked at first
  ids_[record] = made->id;
  put(std::move(*made));
}

void api_keys::set_file(std::vector<api_key>&& all) {
  for (const auto& id : of_file_)
    by_id_.erase(id);
  of_file_.clear();
  for (auto& x : all) {
    of_file_.push_back(x.id);
    by_id_.erase(x.id);
    put(std::move(x));
  }
}

const api_key* api_keys::find_by_id(std::string_view id) const {
  const auto at = by_id_.find(std::string{id});
  return at == by_id_.end() ? nullptr : &at->second.key;
}

const api_key* api_keys::find(std::string_view id, std::string_view secret,
                              std::int64_t now_ms) const {
  const auto at = by_id_.find(std::string{id});
  if (at == by_id_.end())
    return nullptr;
  const auto& x = at->second.key;
  return base::equal_in_constant_time(digest_of(id, secret), x.digest)
             && x.enabled && !x.expired(now_ms)
           ? &x
           : nullptr;
}

std::optional<std::chrono::seconds> api_keys::charge(const api_key& of,
                                                     clock::time_point now) {
  const auto at = by_id_.find(of.id);
  if (at == by_id_.end() || at->second.calls.take(1, now))
    return std::nullopt;
  const auto wait = at->second.calls.ready_at(1, now) - now;
  return std::max(std::chrono::ceil<std::chrono::seconds>(wait),
                  std::chrono::seconds{1});
}

} // namespace troupe::admin
