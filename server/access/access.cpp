#include "server/access/access.hpp"

#include "auth/acl.hpp"
#include "auth/acl_authorizer.hpp"
#include "auth/certificate_authenticator.hpp"
#include "auth/client_id_authenticator.hpp"
#include "auth/file_authenticator.hpp"
#include "auth/hooks/hook_runtime.hpp"
#include "auth/scram.hpp"
#include "auth/subject_acl.hpp"
#include "auth/user_file.hpp"
#include "base/text_file.hpp"
#include "server/access/access_warnings.hpp"
#include "server/access/bans.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

namespace troupe::server {

namespace {

constexpr std::uint64_t acl_bytes_max = 64U << 20U;

std::string text_of(const std::string& file, std::uint64_t limit) {
  try {
    return base::read_text_file(file, limit);
  } catch (const std::filesystem::filesystem_error& e) {
    throw std::runtime_error(file + ": cannot be read: " + e.code().message());
  }
}

std::shared_ptr<const auth::user_table> users_of(const std::string& file) {
  auto read =
    auth::user_table::parse(text_of(file, auth::user_limits{}.file_bytes));
  if (read) {
    if (read.value()->size() == 0 && !auth::says_no_users(read.value()->text()))
      throw std::runtime_error(file + ":" + std::string{auth::no_user_at_all});
    return read.value();
  }
  std::string all;
  for (const auto& one : read.error().listed)
    all += (all.empty() ? "" : "\n") + one.in(file);
  throw std::runtime_error(all);
}

std::shared_ptr<const auth::acl> rules_of(const std::string& file) {
  auto read = auth::acl::parse(text_of(file, acl_bytes_max), file);
  if (auto* rules = std::get_if<auth::acl>(&read)) {
    if (rules->rules().empty() && rules->no_match() == auth::decision::ignore)
      throw std::runtime_error(
        file
        + ": contains no ACL rule, so no client could publish or subscribe. If "
          "a copy failed, copy the file again. If you intend this, add "
          "no_match = \"deny\" to the file");
    return std::make_shared<const auth::acl>(std::move(*rules));
  }
  std::string all;
  for (const auto& one : std::get<std::vector<auth::problem>>(read))
    all += (all.empty() ? "" : "\n") + one.where + ": " + one.text;
  throw std::runtime_error(all);
}

/// "3 users WHAT: a, b, c", or nothing.
std::string list_of(const std::vector<std::string>& names, std::size_t count,
                    const std::string& what) {
  if (count == 0)
    return {};
  auto text =
    std::to_string(count) + (count == 1 ? " user " : " users ") + what + ": ";
  for (std::size_t i = 0; i != names.size(); ++i)
    text += (i == 0 ? "" : ", ") + names[i];
  return count == names.size()
           ? text
           : text + " and " + std::to_string(count - names.size()) + " more";
}

/// Whose clients a change of the file ends, and why.
std::vector<std::string> compare(const auth::user_table& before,
                                 const auth::user_table& now) {
  constexpr std::size_t named = 20;
  struct group {
    std::vector<std::string> names;
    std::size_t count = 0;
  } gone, changed;
  before.each([&](const std::string& name, const auto& x) {
    const auto found = now.find(name);
    if (found && found->version == x.version)
      return;
    auto& to = found ? changed : gone;
    if (to.count++ < named)
      to.names.push_back(shortened(printable(name), 100));
  });
  std::vector<std::string> made;
  for (auto text :
       {list_of(gone.names, gone.count,
                "can no longer log in, and their clients are "
                "disconnected"),
        list_of(changed.names, changed.count,
                "changed (password, keys or superuser), and their clients have "
                "to log in again")})
    if (!text.empty())
      made.push_back(std::move(text));
  return made;
}

std::shared_ptr<const auth::user_table> no_users() {
  return auth::user_table::parse({}).value();
}

std::chrono::seconds seconds_of(config::milliseconds x) {
  return std::chrono::duration_cast<std::chrono::seconds>(x);
}

std::shared_ptr<const auth::hooks::hook_table>
hook_table_of(const backend_set& backends) {
  auto table = std::make_shared<auth::hooks::hook_table>();
  for (const auto& link : backends.hook_links())
    table->servers.push_back({link->settings().name, link, link->hooks(),
                              link->settings().checks_wills,
                              link->settings().may_lower_qos});
  return table->servers.empty() ? nullptr : table;
}

auth::authentication_chain::list
with_login_hooks(auth::authentication_chain::list links,
                 const backend_set& backends) {
  std::ptrdiff_t in_front = 0;
  for (const auto& hook : backends.hook_links())
    if (hook->hooks().wants(auth::hooks::hook_point::client_authenticate))
      links.insert(hook->settings().position
                       == auth::hooks::hook_position::first
                     ? links.begin() + in_front++
                     : links.end(),
                   hook->as_authenticator());
  return links;
}

void add_acl_hooks(const backend_set& backends, auth::hooks::hook_position at,
                   std::vector<std::shared_ptr<auth::authorizer>>& to) {
  for (const auto& hook : backends.hook_links())
    if (hook->settings().position == at
        && hook->hooks().wants(auth::hooks::hook_point::client_authorize))
      to.push_back(hook->as_authorizer());
}

} // namespace

access::access(const config::settings& at_start,
               std::function<void()> on_hooks_loaded)
  : backends_(std::make_shared<auth::hooks::hook_runtime>(
    auth::hooks::broker_facts{at_start.node.name, at_start.cluster.name},
    at_start.node.data_dir, std::move(on_hooks_loaded))),
    users_(std::make_shared<auth::user_source>(no_users())),
    client_ids_(std::make_shared<auth::user_source>(no_users())),
    by_rules_(std::make_shared<auth::acl_authorizer>(
      std::make_shared<const auth::acl>(),
      auth::acl_authorizer::options{true})),
    by_rules_first_(std::make_shared<auth::acl_authorizer>(
      std::make_shared<const auth::acl>(),
      auth::acl_authorizer::options{false})) {
  const auto& x = at_start.auth_users;
  auth::hash_pool_options pool;
  pool.threads = x.hash_threads;
  pool.queue_max = x.hash_queue;
  pool.wait_max = at_start.auth.timeout;
  pool_ = std::make_shared<auth::hash_pool>(pool);
  auth::file_authenticator_options options;
  options.unknown = static_cast<auth::unknown_user>(x.unknown);
  options.cache.entries = x.cache_entries;
  by_password_ =
    std::make_shared<auth::file_authenticator>(options, users_, pool_);
  // A reload or the API may still add client IDs.
  if (x.clientid_file.empty() && x.import_file.empty())
    options.cache.entries /= 32;
  by_client_id_ = std::make_shared<auth::client_id_authenticator>(
    options, static_cast<auth::password_precedence>(x.precedence), client_ids_,
    by_password_, pool_);
  scram_ = auth::make_scram_sha256(users_);
}

access::~access() {
  stop();
  stop_hooks();
}

void access::stop() {
  pool_->stop();
  backends_.stop();
}

std::vector<std::shared_ptr<auth::method>>& access::further_methods() {
  static std::vector<std::shared_ptr<auth::method>> all;
  return all;
}

access::prepared access::read(const config::settings& from,
                              const prepared* kept) {
  auto made = kept != nullptr ? *kept : prepared{};
  made.settings = from;
  std::string problems;
  const auto try_to = [&](const auto& f) {
    try {
      if (kept == nullptr)
        f();
    } catch (const std::runtime_error& e) {
      problems += (problems.empty() ? "" : "\n") + std::string{e.what()};
    }
  };
  if (auto initializer =
        make_attribute_initializer(from.mqtt.client_attrs_init))
    made.initial_attributes = std::move(*initializer);
  else
    problems = initializer.error().message;
  if (!from.auth_users.file.empty())
    try_to([&] { made.users = users_of(from.auth_users.file); });
  if (!from.auth_users.clientid_file.empty())
    try_to([&] { made.client_ids = users_of(from.auth_users.clientid_file); });
  if (made.client_ids && !made.users)
    made.users = no_users();
  if (!from.auth.bans_file.empty())
    try_to([&] { read_bans_file(from.auth.bans_file); });
  if (!from.auth_acl.file.empty())
    try_to([&] { made.rules = rules_of(from.auth_acl.file); });
  if (!problems.empty())
    throw std::runtime_error(problems);
  made.warnings = access_warnings(made.rules.get(), from);
  return made;
}

std::vector<std::string> access::losses(const prepared& what) const {
  const auto before = files_.users ? files_.users : no_users();
  auto made = compare(*before, what.users ? *what.users : *no_users());
  if (files_.client_ids)
    for (const auto& text :
         compare(*files_.client_ids,
                 what.client_ids ? *what.client_ids : *no_users()))
      made.push_back("auth.users.clientid_file: " + text);
  const auto& certificate = what.settings.auth_certificate;
  if (by_certificate_ && !is_as_before(certificate))
    made.emplace_back("auth.certificate has changed: clients that logged in by "
                      "certificate are disconnected");
  if (asks_everybody(what) && !asks_everybody_)
    made.emplace_back(
      "authentication is now required, so anonymous clients are disconnected");
  if (what.settings.auth.explicit_head_office
      && !files_.settings.auth.explicit_head_office)
    made.emplace_back(
      "auth.explicit_head_office is now set, so clients without "
      "a tenant or the namespace @head-office are disconnected while tenants "
      "exist");
  return made;
}

bool access::is_as_before(const config::auth_certificate& x) const {
  return x.enable && x.user_name == certificate_.user_name
         && x.user_must_exist == certificate_.user_must_exist;
}

bool access::asks_everybody(const prepared& what) const {
  return !what.settings.root_keys.allow_anonymous
         && (what.users || shared_.users
             || what.settings.auth_certificate.enable
             || what.settings.has_authenticators
             || !shared_.chains.authentication.links.empty());
}

void access::replace_users() {
  const auto all = [](const auto& of_file, const auto& shared) {
    if (!of_file)
      return shared ? shared : no_users();
    return shared ? auth::user_table::both(of_file, shared) : of_file;
  };
  users_->replace(all(files_.users, shared_.users));
  client_ids_->replace(all(files_.client_ids, shared_.client_ids));
}

std::shared_ptr<const actors::access_control>
access::put_in_force(prepared what) {
  files_ = std::move(what);
  follow_backends();
  return make();
}

std::shared_ptr<const actors::access_control>
access::put_in_force(shared_part what) {
  const bool same_chains =
    std::all_of(chain_kinds.begin(), chain_kinds.end(), [&](chain_kind kind) {
      return what.chains[kind].to_record() == shared_.chains[kind].to_record();
    });
  shared_ = std::move(what);
  if (!same_chains) // A new user must not make the back ends reread their
                    // files.
    follow_backends();
  return make();
}

void access::follow_backends() {
  auth::backends::link_options options;
  options.cache_ttl = files_.settings.auth_cache.cache_ttl;
  options.max_count = files_.settings.auth_cache.max_count;
  options.queue_timeout = files_.settings.auth.timeout;
  for (const auto kind : chain_kinds) {
    options.stores_answers = kind == chain_kind::authentication
                               ? files_.settings.auth_cache.authentication
                               : files_.settings.auth_cache.authorization;
    backends_.follow(
      kind, assemble_chain(kind, files_.chains[kind], shared_.chains[kind]),
      options);
  }
}

std::shared_ptr<const actors::access_control>
access::reset_caches(chain_kind kind) {
  backends_.reset_caches(kind);
  return kind == chain_kind::authorization
             && (backends_.has_definitions(kind)
                 || backends_.has_definitions(chain_kind::exhook))
           ? make()
           : nullptr;
}

std::shared_ptr<const actors::access_control> access::adopt_hooks() {
  bool has_changed = false;
  for (const auto& link : backends_.hook_links())
    has_changed = link->adopt_hooks() || has_changed;
  return has_changed ? make() : nullptr;
}

void access::add_users(std::shared_ptr<const auth::user_table> all,
                       std::shared_ptr<const auth::user_table> client_ids) {
  shared_.users = std::move(all);
  shared_.client_ids = std::move(client_ids);
  replace_users();
}

std::shared_ptr<const actors::access_control> access::make() {
  const auto& from = files_.settings;
  auto made = std::make_shared<actors::access_control>();
  made->allow_anonymous = from.root_keys.allow_anonymous;
  made->explicit_head_office = from.auth.explicit_head_office;
  made->initial_attributes = files_.initial_attributes;
  made->authentication_timeout = from.auth.timeout;
  made->password_pool = pool_;
  pool_->set_wait_max(from.auth.timeout);
  asks_everybody_ = asks_everybody(files_);
  const bool has_users = files_.users || shared_.users;
  replace_users();
  const auto& certificate = from.auth_certificate;
  if (!certificate.enable) {
    by_certificate_.reset();
  } else if (!by_certificate_ || !is_as_before(certificate)) {
    auth::certificate_authenticator_options options;
    options.from = static_cast<auth::certificate_name>(certificate.user_name);
    options.user_must_exist = certificate.user_must_exist;
    by_certificate_ =
      std::make_shared<auth::certificate_authenticator>(options, users_);
  }
  certificate_ = certificate;
  if (by_certificate_)
    made->authenticators.push_back(by_certificate_);
  add_authenticators(*made, has_users);
  made->unambiguous_links = backends_.unambiguous_authenticators();
  made->unambiguous_links.emplace_back(by_password_->name());
  if (by_certificate_)
    made->unambiguous_links.emplace_back(by_certificate_->name());
  made->needs_encoded_certificate = backends_.mentions("${cert_pem}");
  made->authentication = std::make_shared<const auth::authentication_chain>(
    with_login_hooks(made->authenticators, backends_));
  made->hooks = hook_table_of(backends_);
  if (has_users && from.auth_users.scram)
    made->methods.push_back(scram_);
  made->methods.insert(made->methods.end(), further_methods().begin(),
                       further_methods().end());
  if (has_users)
    made->method_accounts = by_password_;
  set_rules(*made);
  made->cache.entries = from.auth_acl.cache_entries;
  made->cache.ttl = from.auth_acl.cache_ttl;
  made->disconnects_denied =
    from.auth_acl.deny == config::deny_action::disconnect;
  made->checks_all_wills = from.auth_acl.check_all_wills;
  made->outage_wait = from.auth_acl.outage_wait;
  made->generation = ++generation_;
  return made;
}

void access::add_authenticators(actors::access_control& to, bool has_users) {
  constexpr auto kind = chain_kind::authentication;
  for (const auto& link : backends_.links(kind))
    if (const auto* backend = backends_.find(kind, link.id))
      to.authenticators.push_back(backend->as_authenticator());
    else if (has_users && link.id == built_in_users_id)
      to.authenticators.push_back(by_password_);
  // Disabling the last back end must not admit clients without a login.
  if (to.authenticators.empty() && backends_.has_definitions(kind))
    to.authenticators.push_back(by_password_);
  if (files_.client_ids || shared_.client_ids) {
    to.authenticators.insert(std::find(to.authenticators.begin(),
                                       to.authenticators.end(), by_password_),
                             by_client_id_);
    if (files_.settings.auth_users.precedence
        == config::password_precedence::clientid)
      to.guarded_client_ids = by_client_id_;
  }
  by_password_->set_has_successor(has_users
                                  && (to.authenticators.back() != by_password_
                                      || backends_.has_late_login_hook()));
}

auth::decision access::chosen_no_match() const {
  using auth::decision;
  if (const auto& stored = shared_.chains.authorization.no_match;
      !stored.empty())
    return stored == "allow" ? decision::allow : decision::deny;
  const auto setting = files_.settings.authorization.no_match;
  if (setting != config::no_match_policy::automatic)
    return setting == config::no_match_policy::allow ? decision::allow
                                                     : decision::deny;
  return files_.rules ? files_.rules->no_match() : decision::ignore;
}

auth::decision access::no_match() const {
  if (const auto chosen = chosen_no_match(); chosen != auth::decision::ignore)
    return chosen;
  // A disabled source counts too, so that disabling it allows nothing new.
  return files_.rules || backends_.has_definitions(chain_kind::authorization)
           ? auth::decision::deny
           : auth::decision::allow;
}

void access::set_rules(actors::access_control& of) {
  constexpr auto kind = chain_kind::authorization;
  // If nothing else has a say, the file is also named for its `no_match`.
  const bool file_decides_all = files_.rules && !shared_.rules && !of.hooks
                                && !backends_.has_definitions(kind)
                                && no_match() == files_.rules->no_match();
  const auto& by_file = file_decides_all ? by_rules_ : by_rules_first_;
  if (files_.rules)
    by_file->replace(files_.rules);
  std::vector<std::shared_ptr<auth::authorizer>> links;
  add_acl_hooks(backends_, auth::hooks::hook_position::first, links);
  for (const auto& link : backends_.links(kind)) {
    if (link.id == acl_file_id)
      add_acl_hooks(backends_, auth::hooks::hook_position::before_acl_file,
                    links);
    if (const auto* backend = backends_.find(kind, link.id))
      links.push_back(backend->as_authorizer());
    else if (files_.rules && link.id == acl_file_id)
      links.push_back(by_file);
    else if (shared_.rules && link.id == built_in_acl_id)
      links.push_back(shared_.rules);
  }
  add_acl_hooks(backends_, auth::hooks::hook_position::last, links);
  auth::authorization_chain::options options;
  options.no_match = no_match();
  options.is_no_match_explicit = chosen_no_match() != auth::decision::ignore;
  if (chosen_no_match() == auth::decision::allow)
    of.no_match_with_login_acl = auth::decision::allow;
  if (!links.empty() || options.no_match == auth::decision::deny)
    of.authorization = std::make_shared<const auth::authorization_chain>(
      std::move(links), options);
}

actors::admission_options admission_of(const config::settings& from) {
  actors::admission_options to;
  const auto& guard = from.auth_guard;
  to.guard.failures_max = guard.max_failures.value_or(0);
  to.guard.address_failures_max = guard.max_address_failures.value_or(0);
  to.guard.window = seconds_of(guard.window);
  to.guard.lock = seconds_of(guard.lock);
  const auto& flapping = from.flapping_detect;
  to.flapping.enable = flapping.enable;
  to.flapping.max_count = flapping.max_count;
  to.flapping.window = flapping.window_time;
  to.flapping.ban_time = flapping.ban_time;
  return to;
}

} // namespace troupe::server
