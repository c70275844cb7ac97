#include "server/access/shared_access.hpp"

#include "actors/routing/metadata/record_board.hpp"
#include "server/access/account_tables.hpp"
#include "server/access/chain_editor.hpp"
#include "server/access/import_file.hpp"

#include <boost/asio/post.hpp>

#include <malloc.h>

namespace troupe::server {

namespace {

std::optional<auth::user> user_in(std::string_view name,
                                  std::string_view line) {
  if (line.empty())
    return std::nullopt;
  const auto found = auth::user_table::record_of(line);
  return auth::user{std::string{name}, std::string{found.hash}, found.superuser,
                    std::string{found.scram}, std::string{found.tenant}};
}

/// Calls `use` with the name and the record, until it returns false.
template <class Use>
void for_each_record(const actors::record_board& records,
                     std::string_view prefix, const std::string& first,
                     const Use& use) {
  for (auto found = records.next_packed(prefix, std::string{prefix} + first);
       !found.empty();
       found = records.next_packed(prefix, found.back().first + '\0'))
    for (const auto& record : found)
      if (!record.second.value.empty()
          && !use(std::string_view{record.first}.substr(prefix.size()),
                  record.second))
        return;
}

std::vector<actors::record_update>
removals_of_users(const actors::record_board& records,
                  std::string_view tenant) {
  std::vector<actors::record_update> removals;
  for_each_record(
    records, record_prefix(user_kind::user_name), {},
    [&](std::string_view name, const auto& record) {
      if (auth::user_table::record_of(record.value).tenant == tenant)
        removals.push_back(
          {std::string{name}, deleted_record(records), record.revision});
      return true;
    });
  return removals;
}

base::result<void> require_login(actors::record_board& records) {
  const actors::text_table required{records, login_required_key};
  if (required.contains({}))
    return {};
  return required.put({}, "true", actors::any_revision);
}

void add_changed_keys(const base::packed_map& before,
                      const base::packed_map& now,
                      std::set<std::string>& keys) {
  base::packed_map::cursor old{before};
  for (base::packed_map::cursor next{now}; next; next.next()) {
    for (; old && old->key < next->key; old.next())
      keys.emplace(old->key);
    if (!old.is_at(next->key) || old->value != next->value)
      keys.emplace(next->key);
    if (old.is_at(next->key))
      old.next();
  }
  for (; old; old.next())
    keys.emplace(old->key);
}

/// As `access::shared_part::users`.
std::shared_ptr<const auth::user_table>
users_in_force(const account_tables& tables,
               const actors::record_board& records) {
  if (auto users = tables.users(user_kind::user_name))
    return users;
  return records.revision_of(login_required_key) == 0
           ? nullptr
           : auth::user_table::parse({}).value();
}

} // namespace

shared_access::shared_access(actors::record_board& records, access& of,
                             log_writer& log, boost::asio::io_context& control,
                             in_force change)
  : records_(records),
    access_(of),
    log_(log),
    control_(control),
    change_(std::move(change)),
    tables_(std::make_unique<account_tables>(log)) {}

shared_access::~shared_access() = default;

void shared_access::watch() {
  using actors::record_update;
  records_.watch_packed({[this](const std::string& key) {
                           changed([&] { due_.keys.insert(key); });
                         },
                         [this](base::packed_map before) {
                           changed([&] {
                             if (!due_.replaced)
                               due_.replaced = std::move(before);
                           });
                         }});
  actors::text_table{records_, login_required_key}.watch(
    [this](const record_update&) { changed([this] { due_.login = true; }); });
  chain_table(records_).watch(
    [this](const record_update&) { changed([this] { due_.chains = true; }); });
}

void shared_access::changed(const std::function<void()>& note) {
  const std::lock_guard lock(mutex_);
  if (!has_begun_) // `begin` reads all records.
    return;
  note();
  if (!std::exchange(due_.awaited,
                     true)) // what follows until then goes with it
    boost::asio::post(control_, [this] { apply(); });
}

void shared_access::begin() {
  {
    const std::lock_guard lock(mutex_);
    has_begun_ = true;
  }
  const auto all = records_.packed();
  for (base::packed_map::cursor record{all}; record; record.next())
    tables_->change(record->key, record->value);
  tables_->finish();
  if (!all.blocks()
         .empty()) // Building the tables has freed as much as it kept.
    ::malloc_trim(0);
  if (users_in_force(*tables_, records_) || tables_->rules()
      || chain_table(records_).size() != 0)
    put_in_force();
}

void shared_access::put_in_force() {
  change_({users_in_force(*tables_, records_),
           tables_->rules(),
           {stored_chain_of(records_, chain_kind::authentication),
            stored_chain_of(records_, chain_kind::authorization),
            stored_chain_of(records_, chain_kind::exhook)},
           tables_->users(user_kind::client_id)});
}

void shared_access::apply() {
  changes now;
  {
    const std::lock_guard lock(mutex_);
    now = std::exchange(due_, {});
  }
  if (now.replaced)
    add_changed_keys(*now.replaced, records_.packed(), now.keys);
  if (now.keys.empty() && !now.login && !now.chains)
    return;
  const bool had_users = tables_->users(user_kind::user_name) != nullptr;
  for (const auto& key : now.keys)
    tables_->change(key,
                    records_.find(key).value_or(shard::shared_record{}).value);
  const bool only_adds_users = tables_->finish();
  const auto users = users_in_force(*tables_, records_);
  const auto client_ids = tables_->users(user_kind::client_id);
  if (had_users && users && users->size() == 0)
    log_.info("access",
              "the last user of the HTTP API was deleted, and clients still "
              "have to log in; DELETE /api/v5/authentication/"
              "password_based:built_in_database turns that off");
  if (now.chains) {
    constexpr auto kind = chain_kind::authentication;
    const auto chain = stored_chain_of(records_, kind);
    for (const auto& link : chain.links)
      if (const auto text =
            auth::backends::warning_about(kind, link.definition);
          !text.empty())
        log_.warning("access", "the authenticator " + link.id + ": " + text);
  }
  if (only_adds_users && !now.chains && users && access_.shared_users()
      && (!client_ids || access_.of_api().client_ids))
    access_.add_users(users, client_ids);
  else
    put_in_force();
}

// ---- for the API ------------------------------------------------------------

std::optional<auth::user> shared_access::find_user(std::string_view name,
                                                   std::uint64_t* revision,
                                                   user_kind kind) const {
  const actors::text_table users{records_, record_prefix(kind)};
  return user_in(name, users.find(name, revision).value_or(""));
}

void shared_access::for_each_user(
  user_kind kind, const std::string& after,
  const std::function<bool(const auth::user&)>& use) const {
  for_each_record(records_, record_prefix(kind), after + '\0',
                  [&use](std::string_view name, const auto& record) {
                    return use(user_in(name, record.value).value());
                  });
}

base::result<void> shared_access::put(const auth::user& x,
                                      std::uint64_t revision, user_kind kind) {
  if (auto required = require_login(records_); !required)
    return required;
  const actors::text_table users{records_, record_prefix(kind)};
  return users.put(x.name, x.line(),
                   expected_revision(users, x.name, revision));
}

base::result<void> shared_access::put(const std::vector<auth::user>& all,
                                      user_kind kind) {
  if (auto required = require_login(records_); !required)
    return required;
  std::vector<actors::record_update> updates;
  updates.reserve(all.size());
  for (const auto& x : all)
    updates.push_back({x.name, x.line(), actors::any_revision});
  return actors::text_table{records_, record_prefix(kind)}.put_all(
    std::move(updates));
}

base::result<void> shared_access::remove_user(const std::string& name,
                                              std::uint64_t revision,
                                              user_kind kind) {
  // Users that an earlier release stored have no such record yet.
  if (auto required = require_login(records_); !required)
    return required;
  return actors::text_table{records_, record_prefix(kind)}.put(
    name, deleted_record(records_), revision);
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
    actors::text_table{records_, record_prefix(user_kind::user_name)}.put_all(
      removals_of_users(records_, tenant));
  return actors::is_outdated(removed) ? base::result<void>{} : removed;
}

base::result<std::size_t>
shared_access::assign(user_kind kind,
                      const std::function<bool(std::string_view)>& is_chosen,
                      const std::string& tenant) {
  std::vector<actors::record_update> updates;
  for_each_record(records_, record_prefix(kind), {},
                  [&](std::string_view name, const auto& record) {
                    if (auto user = user_in(name, record.value);
                        user && user->tenant.empty() && is_chosen(name)) {
                      user->tenant = tenant;
                      updates.push_back(
                        {user->name, user->line(), record.revision});
                    }
                    return true;
                  });
  const auto count = updates.size();
  if (const auto stored =
        actors::text_table{records_, record_prefix(kind)}.put_all(
          std::move(updates));
      !stored)
    return stored.error();
  return count;
}

base::result<void> shared_access::stop_requiring_login() {
  std::size_t count = 0;
  for (const auto kind : {user_kind::user_name, user_kind::client_id})
    for_each_user(kind, {},
                  [&count](const auth::user&) { return ++count != 0; });
  if (count != 0)
    return base::error{
      base::error_kind::conflict,
      "the built-in database still has " + std::to_string(count)
        + (count == 1 ? " user" : " users") + ": delete all users first"};
  if (!actors::text_table{records_, login_required_key}.erase(
        {}, actors::any_revision))
    return base::error{base::error_kind::unavailable,
                       "the cluster has no quorum; the change may still take "
                       "effect when a majority of the nodes answers again"};
  return {};
}

void shared_access::for_each_subject(
  rule_subject of, const std::string& first,
  const std::function<bool(std::string_view, std::string_view)>& use) const {
  for_each_record(records_, record_prefix(of), first,
                  [&use](std::string_view name, const auto& record) {
                    return use(name, record.value);
                  });
}

std::optional<shared_access::subject_rules>
shared_access::find_rules(rule_subject of, const std::string& who) const {
  const auto found = records_.find(std::string{record_prefix(of)} + who);
  if (!found || found->value.empty())
    return std::nullopt;
  return subject_rules{who, rules_in(found->value), found->revision};
}

base::result<void> shared_access::put(rule_subject of,
                                      const std::vector<subject_rules>& all) {
  const actors::text_table rules{records_, record_prefix(of)};
  std::vector<actors::record_update> updates;
  updates.reserve(all.size());
  for (const auto& x : all)
    updates.push_back({x.who, boost::json::serialize(x.rules),
                       expected_revision(rules, x.who, x.revision)});
  return rules.put_all(std::move(updates));
}

base::result<void> shared_access::remove_rules(rule_subject of,
                                               const std::string& who,
                                               std::uint64_t revision) {
  return actors::text_table{records_, record_prefix(of)}.put(
    who, deleted_record(records_), revision);
}

} // namespace troupe::server
