#include "server/access/shared_access.hpp"

#include "server/access/chain_editor.hpp"
#include "server/text/text.hpp"

#include <boost/asio/post.hpp>

#include <memory>

namespace troupe::server {

namespace json = boost::json;

namespace {

/// The start of the names of the records that hold such rules.
std::string prefix_of(rule_subject of) {
  return of == rule_subject::client ? "client/"
         : of == rule_subject::user ? "user/"
                                    : "all";
}

/// A record is the line of a file of users.
std::optional<auth::user> user_in(std::string_view name,
                                  std::string_view line) {
  const auto table = auth::user_table::parse(std::string{line} + '\n');
  auth::user made;
  made.name = name;
  const auto found = table ? table.value()->find(made.name) : std::nullopt;
  if (!found)
    return std::nullopt;
  made.hash = found->hash;
  made.scram = found->scram;
  made.superuser = found->superuser;
  made.tenant = found->tenant;
  return made;
}

actors::record_table<auth::user> user_records(actors::record_board& records) {
  return {records, "user/", &user_in,
          [](const auth::user& user) { return user.line(); }};
}

std::vector<actors::record_update>
removals_of_users(actors::record_board& records, std::string_view tenant) {
  const auto users = user_records(records);
  std::vector<actors::record_update> removals;
  for (const auto& x : users.texts().all())
    if (x.value.find(tenant) != std::string::npos)
      if (const auto user = user_in(x.name, x.value);
          user && user->tenant == tenant)
        removals.push_back({x.name, std::nullopt, x.revision});
  return removals;
}

constexpr std::string_view acl_prefix = "rules/";

actors::text_table acl_records(actors::record_board& records) {
  return {records, acl_prefix};
}

/// Its one record exists from the first user on, and outlives the last one.
actors::text_table login_record(actors::record_board& records) {
  return {records, "access/login-required"};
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
  using actors::record_update;
  user_records(records_).watch([this](record_update now) {
    changed([&] { due_.users[now.name] = std::move(now.value); });
  });
  acl_records(records_).watch([this](record_update now) {
    changed([&] { due_.rules[now.name] = std::move(now.value); });
  });
  login_record(records_).watch(
    [this](const record_update&) { changed([this] { due_.login = true; }); });
  chain_table(records_).watch(
    [this](const record_update&) { changed([this] { due_.chains = true; }); });
}

void shared_access::changed(const std::function<void()>& note) {
  const std::lock_guard lock(mutex_);
  note();
  if (!std::exchange(due_.awaited,
                     true)) // what follows until then goes with it
    boost::asio::post(control_, [this] { apply(); });
}

void shared_access::begin() {
  {
    const std::lock_guard lock(mutex_);
    due_ = {}; // all of it is on the board
  }
  const auto stored = [](const actors::text_table& table) {
    changed_records all;
    for (auto& x : table.all())
      all.emplace_hint(all.end(), std::move(x.name), std::move(x.value));
    return all;
  };
  change_users(stored(user_records(records_).texts()));
  change_rules(stored(acl_records(records_)));
  if (users_ || rules_ || chain_table(records_).size() != 0)
    put_in_force();
}

void shared_access::put_in_force() {
  change_({users_,
           rules_,
           {stored_chain_of(records_, chain_kind::authentication),
            stored_chain_of(records_, chain_kind::authorization),
            stored_chain_of(records_, chain_kind::exhook)}});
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
  if (now.chains) {
    constexpr auto kind = chain_kind::authentication;
    const auto chain = stored_chain_of(records_, kind);
    for (const auto& link : chain.links)
      if (const auto text =
            auth::backends::warning_about(kind, link.definition);
          !text.empty())
        log_.warning("access", "the authenticator " + link.id + ": " + text);
  }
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
  for (const auto& [name, line] : what) {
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
  if (!login_record(records_).contains({}))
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
  return user_records(records_).find(name, revision);
}

base::result<void> shared_access::put(const auth::user& x,
                                      std::uint64_t revision) {
  if (auto required = require_login(); !required)
    return required;
  return user_records(records_).put(x.name, x, revision);
}

base::result<void> shared_access::remove_user(const std::string& name,
                                              std::uint64_t revision) {
  // Users that an earlier release stored have no such record yet.
  if (auto required = require_login(); !required)
    return required;
  return user_records(records_).erase(name, revision);
}

std::vector<std::string>
shared_access::user_names_of(std::string_view tenant) const {
  std::vector<std::string> names;
  for (auto& removal : removals_of_users(records_, tenant))
    names.push_back(std::move(removal.name));
  return names;
}

base::result<void> shared_access::remove_users_of(std::string_view tenant) {
  const auto removed =
    user_records(records_).texts().put_all(removals_of_users(records_, tenant));
  return actors::is_outdated(removed) ? base::result<void>{} : removed;
}

base::result<void> shared_access::require_login() {
  const auto required = login_record(records_);
  if (required.contains({}))
    return {};
  return required.put({}, "true", actors::any_revision);
}

base::result<void> shared_access::stop_requiring_login() {
  if (const auto count = user_records(records_).size(); count != 0)
    return base::error{
      base::error_kind::conflict,
      "the built-in database still has " + std::to_string(count)
        + (count == 1 ? " user" : " users") + ": delete all users first"};
  if (!login_record(records_).erase({}, actors::any_revision))
    return base::error{base::error_kind::unavailable,
                       "the cluster has no quorum; the change may still take "
                       "effect when a majority of the nodes answers again"};
  return {};
}

void shared_access::for_each_subject(
  rule_subject of, const std::string& after,
  const std::function<bool(std::string_view)>& use) const {
  const auto prefix = std::string{acl_prefix}.append(prefix_of(of));
  for (auto found = records_.next(prefix, prefix + after); !found.empty();
       found = records_.next(prefix, found.back().first))
    for (const auto& record : found)
      if (!use(std::string_view{record.first}.substr(prefix.size())))
        return;
}

std::optional<shared_access::subject_rules>
shared_access::find_rules(rule_subject of, const std::string& who) const {
  const auto found = acl_records(records_).find(prefix_of(of) + who);
  if (!found)
    return std::nullopt;
  return subject_rules{who, array_in(*found)};
}

base::result<void> shared_access::put(rule_subject of,
                                      const std::vector<subject_rules>& all,
                                      bool are_new) {
  std::vector<actors::record_update> updates;
  updates.reserve(all.size());
  for (const auto& x : all)
    updates.push_back({prefix_of(of) + x.who, json::serialize(x.rules),
                       are_new ? 0 : actors::any_revision});
  return acl_records(records_).put_all(std::move(updates));
}

base::result<void> shared_access::put(const std::vector<auth::user>& all) {
  if (auto required = require_login(); !required)
    return required;
  std::vector<actors::record_update> updates;
  updates.reserve(all.size());
  for (const auto& x : all)
    updates.push_back({x.name, x.line(), actors::any_revision});
  return user_records(records_).texts().put_all(std::move(updates));
}

base::result<void> shared_access::remove_rules(rule_subject of,
                                               const std::string& who) {
  return acl_records(records_).erase(prefix_of(of) + who, actors::any_revision);
}

} // namespace troupe::server
