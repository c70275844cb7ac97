#include "server/access/shared_access.hpp"

#include "server/access/chain_editor.hpp"
#include "server/text/text.hpp"

#include <boost/asio/post.hpp>

#include <atomic>
#include <memory>

namespace troupe::server {

namespace json = boost::json;

namespace {

constexpr auto any = shard::put_record_command::any;

// Keys of the records; a name follows.
constexpr std::string_view users_prefix = "user/";
constexpr std::string_view rules_prefix = "rules/";
/// Exists from the first user on, and outlives the last one.
constexpr std::string_view login_key = "access/login-required";

std::string prefix_of(rule_subject of) {
  return std::string{rules_prefix}
         + (of == rule_subject::client ? "client/"
            : of == rule_subject::user ? "user/"
                                       : "all");
}

std::string key_of(std::string_view name) {
  return std::string{users_prefix} + std::string{name};
}

/// A record is the line of a file of users.
std::optional<auth::user> user_in(std::string_view key,
                                  const std::string& line) {
  const auto table = auth::user_table::parse(line + '\n');
  auth::user made;
  made.name = key.substr(users_prefix.size());
  const auto found = table ? table.value()->find(made.name) : std::nullopt;
  if (!found)
    return std::nullopt;
  made.hash = found->hash;
  made.scram = found->scram;
  made.superuser = found->superuser;
  made.tenant = found->tenant;
  return made;
}

json::array array_in(const std::string& text) {
  boost::system::error_code error;
  auto read = json::parse(text, error);
  return error || !read.is_array() ? json::array{} : std::move(read.as_array());
}

} // namespace

shared_access::shared_access(actors::record_board& records, access& of,
                             log_writer& log, boost::asio::io_context& control,
                             in_force change)
  : records_(records),
    access_(of),
    log_(log),
    control_(control),
    change_(std::move(change)) {}

void shared_access::watch() {
  for (const auto prefix :
       {users_prefix, rules_prefix, login_key, chain_record_prefix})
    records_.watch(
      std::string{prefix},
      [this](const std::string& key, const actors::record_board::record* now) {
        changed(key, now);
      });
}

/// On a reactor.
void shared_access::changed(const std::string& key,
                            const actors::record_board::record* now) {
  const std::lock_guard lock(mutex_);
  if (key.starts_with(login_key))
    due_.login = true;
  else if (key.starts_with(chain_record_prefix))
    due_.chains = true;
  else
    (key.starts_with(users_prefix) ? due_.users : due_.rules)[key] =
      now == nullptr ? std::nullopt : std::optional{now->value};
  if (!std::exchange(due_.awaited,
                     true)) // what follows until then goes with it
    boost::asio::post(control_, [this] { apply(); });
}

void shared_access::begin() {
  {
    const std::lock_guard lock(mutex_);
    due_ = {}; // all of it is on the board
  }
  const auto stored = [this](std::string_view prefix) {
    changed_records all;
    for (auto& [key, x] : records_.all(prefix))
      all.emplace_hint(all.end(), std::move(key), std::move(x.value));
    return all;
  };
  change_users(stored(users_prefix));
  change_rules(stored(rules_prefix));
  if (users_ || rules_ || !records_.all(chain_record_prefix).empty())
    put_in_force();
}

void shared_access::put_in_force() {
  change_({users_,
           rules_,
           {stored_chain_of(records_, chain_kind::authentication),
            stored_chain_of(records_, chain_kind::authorization)}});
}

void shared_access::apply() {
  changes now;
  {
    const std::lock_guard lock(mutex_);
    now = std::exchange(due_, {});
  }
  if (now.users.empty() && now.rules.empty() && !now.login && !now.chains)
    return;
  const bool only_new =
    (now.users.empty() && !now.login) || change_users(now.users);
  change_rules(now.rules);
  if (only_new && now.rules.empty() && !now.chains && users_
      && access_.shared_users())
    access_.add_users(users_);
  else
    put_in_force();
}

bool shared_access::change_users(const changed_records& what) {
  const bool had_users = users_ && users_->size() != 0;
  bool only_new = true;
  std::map<std::size_t, std::map<std::string_view, const std::string*>> by_part;
  for (const auto& [key, line] : what) {
    const auto name = std::string_view{key}.substr(users_prefix.size());
    only_new = only_new && line && !(users_ && users_->find(name));
    by_part[auth::user_table::part_of(name, parts_.size())].emplace(
      name, line ? &*line : nullptr);
  }
  for (const auto& [index, changed] : by_part) {
    auto& part = parts_[index];
    std::string text;
    if (part)
      part->each([&, &its = changed](const std::string& name, const auto& x) {
        if (!its.contains(name))
          text.append(x.line) += '\n';
      });
    for (const auto& [name, line] : changed)
      if (line != nullptr)
        text.append(*line) += '\n';
    part = text.empty() ? nullptr : part_of(std::move(text));
  }
  users_ = auth::user_table::joined({parts_.begin(), parts_.end()});
  if (users_->size() != 0)
    return only_new;
  if (!records_.find(login_key))
    users_ = nullptr;
  else if (had_users)
    log_.info("access",
              "the last user of the HTTP API was deleted, and clients still "
              "have to log in; DELETE /api/v5/authentication/"
              "password_based:built_in_database turns that off");
  return only_new;
}

std::shared_ptr<const auth::user_table>
shared_access::part_of(std::string&& text) const {
  auto read = auth::user_table::parse(text);
  if (read)
    return std::move(read).value();
  log_.warning("access", std::to_string(read.error().count)
                           + " users of the cluster cannot be read here, and "
                             "cannot log in: "
                           + read.error().listed.front().text);
  // Of another version of this program, perhaps: those that it can read.
  std::string good;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = text.find('\n', at) + 1;
    const auto line = text.substr(at, end - at);
    if (auth::user_table::parse(line))
      good += line;
    at = end;
  }
  return auth::user_table::parse(std::move(good)).value();
}

void shared_access::change_rules(const changed_records& what) {
  if (what.empty())
    return;
  auth::subject_acl::changes parsed;
  for (const auto of :
       {rule_subject::client, rule_subject::user, rule_subject::all}) {
    const auto prefix = prefix_of(of);
    for (auto at = what.lower_bound(prefix);
         at != what.end() && at->first.starts_with(prefix); ++at) {
      const auto name = at->first.substr(prefix.size());
      auto read = rules_of_json(array_in(at->second.value_or("[]")), of, name);
      if (!read.problem.empty())
        log_.warning("access",
                     "rules of " + printable(name)
                       + " that were made over the API: " + read.problem);
      if (of == rule_subject::all)
        parsed.everybody = std::move(read.rules);
      else
        (of == rule_subject::user ? parsed.users : parsed.clients)[name] =
          std::move(read.rules);
    }
  }
  if (!rules_)
    rules_ = std::make_shared<auth::subject_acl>();
  rules_ = std::make_shared<auth::subject_acl>(rules_->with(std::move(parsed)));
  if (rules_->empty())
    rules_ = nullptr;
}

// ---- for the API ------------------------------------------------------------

std::optional<auth::user>
shared_access::find_user(std::string_view name, std::uint64_t* revision) const {
  const auto key = key_of(name);
  const auto found = records_.find(key);
  if (found && revision != nullptr)
    *revision = found->revision;
  return found ? user_in(key, found->value) : std::nullopt;
}

shared_access::answer shared_access::put(const auth::user& x,
                                         std::uint64_t revision) {
  if (!require_login())
    return {};
  return records_.put_and_wait(key_of(x.name), x.line(), revision);
}

shared_access::answer shared_access::remove_user(const std::string& name,
                                                 std::uint64_t revision) {
  // Users that an earlier release stored have no such record yet.
  if (!require_login())
    return {};
  return records_.put_and_wait(key_of(name), std::nullopt, revision);
}

bool shared_access::remove_users_of(std::string_view tenant) {
  constexpr std::size_t at_once = 1'000;
  std::vector<std::pair<std::string, std::uint64_t>> found;
  for (const auto& [key, x] : records_.all(users_prefix))
    if (x.value.find(tenant) != std::string::npos)
      if (const auto user = user_in(key, x.value);
          user && user->tenant == tenant)
        found.emplace_back(key, x.revision);
  for (std::size_t i = 0; i != found.size(); ++i) {
    const auto& [key, revision] = found[i];
    // The log keeps the order, so each answer confirms all earlier removals.
    if ((i + 1) % at_once != 0 && i + 1 != found.size())
      records_.put(key, std::nullopt, revision, {});
    else if (records_.put_and_wait(key, std::nullopt, revision).what
             == actors::record_board::outcome::no_majority)
      return false;
  }
  return true;
}

bool shared_access::require_login() {
  return records_.find(login_key)
         || records_.put_and_wait(std::string{login_key}, "true", any).what
              == actors::record_board::outcome::done;
}

base::result<void> shared_access::stop_requiring_login() {
  if (const auto count = records_.all(users_prefix).size(); count != 0)
    return base::error{
      base::error_kind::conflict,
      "the built-in database still has " + std::to_string(count)
        + (count == 1 ? " user" : " users") + ": delete all users first"};
  if (records_.put_and_wait(std::string{login_key}, std::nullopt, any).what
      == actors::record_board::outcome::no_majority)
    return base::error{base::error_kind::unavailable,
                       "the cluster has no quorum; the change may still take "
                       "effect when a majority of the nodes answers again"};
  return {};
}

std::vector<shared_access::subject_rules>
shared_access::all_rules(rule_subject of) const {
  std::vector<subject_rules> made;
  const auto prefix = prefix_of(of);
  for (const auto& [key, x] : records_.all(prefix))
    made.push_back({key.substr(prefix.size()), array_in(x.value)});
  return made;
}

std::optional<shared_access::subject_rules>
shared_access::find_rules(rule_subject of, const std::string& who) const {
  const auto found = records_.find(prefix_of(of) + who);
  if (!found)
    return std::nullopt;
  return subject_rules{who, array_in(found->value)};
}

shared_access::answer shared_access::put(rule_subject of,
                                         const std::vector<subject_rules>& all,
                                         bool are_new) {
  std::vector<std::pair<std::string, std::string>> records;
  records.reserve(all.size());
  for (const auto& x : all)
    records.emplace_back(prefix_of(of) + x.who, json::serialize(x.rules));
  return put_all(records, are_new);
}

shared_access::answer shared_access::put(const std::vector<auth::user>& all) {
  if (!require_login())
    return {};
  std::vector<std::pair<std::string, std::string>> records;
  records.reserve(all.size());
  for (const auto& x : all)
    records.emplace_back(key_of(x.name), x.line());
  return put_all(records, false);
}

shared_access::answer shared_access::put_all(
  const std::vector<std::pair<std::string, std::string>>& all, bool are_new) {
  using outcome = actors::record_board::outcome;
  constexpr std::size_t at_once = 1'000; // of which an entry of the log is made
  const auto expected = are_new ? std::uint64_t{0} : any;
  const auto refused = std::make_shared<std::atomic<bool>>(false);
  answer said{outcome::done, 0};
  for (std::size_t i = 0; i != all.size(); ++i) {
    const auto& [key, value] = all[i];
    if ((i + 1) % at_once != 0 && i + 1 != all.size()) {
      records_.put(key, value, expected, [refused](const answer& x) {
        if (x.what == outcome::other_revision)
          refused->store(true);
      });
      continue;
    }
    // The log has them in their order, so that this one tells of all before.
    said = records_.put_and_wait(key, value, expected);
    if (said.what == outcome::no_majority)
      return said;
    if (said.what == outcome::other_revision)
      refused->store(true);
  }
  if (refused->load())
    said.what = outcome::other_revision;
  return said;
}

shared_access::answer shared_access::remove_rules(rule_subject of,
                                                  const std::string& who) {
  return records_.put_and_wait(prefix_of(of) + who, std::nullopt, any);
}

} // namespace troupe::server
