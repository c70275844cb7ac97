#include "cli/import/emqx_namespaces.hpp"

#include "auth/tenant_name.hpp"
#include "base/tenant_name.hpp"
#include "cli/import/emqx_tables.hpp"
#include "cli/import/emqx_values.hpp"
#include "server/access/tenant_records.hpp"

#include <algorithm>
#include <format>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::cli {

namespace {

/// A value in nested Erlang maps, or the atom `infinity` if it is missing.
erlang_term limit_at(const erlang_term& map,
                     std::initializer_list<std::string_view> path) {
  const auto* at = &map;
  for (const auto name : path) {
    std::size_t i = 0;
    while (i + 1 < at->items.size() && !at->items[i].is_atom(name))
      i += 2;
    if (i + 1 >= at->items.size())
      return {erlang_term::kind::atom, "infinity", {}};
    at = &at->items[i + 1];
  }
  return *at;
}

/// Whether the text of an expression reads nothing but the variable `name`.
bool reads_only(std::string_view expression, std::string_view name) {
  return std::ranges::none_of(
    std::initializer_list<std::string_view>{
      "username", "clientid", "password", "user_property", "client_attrs",
      "cert_", "cn", "dn", "peer", "zone", "listener", "sock", "proto"},
    [&](auto other) { return other != name && expression.contains(other); });
}

bool has_only(const hocon_value* chain, std::string_view member) {
  return std::ranges::all_of(enabled_entries(chain), [member](const auto* x) {
    const auto type = text_or(x->find(member), "");
    return type == "built_in_database" || type == "file";
  });
}

} // namespace

emqx_namespaces::emqx_namespaces(import_draft& into, hocon_value& conf,
                                 const emqx_archive* archive)
  : into_(into) {
  auto* const mqtt = conf.edit("mqtt");
  auto* const entries =
    mqtt == nullptr ? nullptr : mqtt->edit("client_attrs_init");
  const auto sets_namespace = [](const hocon_value& entry) {
    return text_or(entry.find("set_as_attr"), "") == auth::tenant_attribute;
  };
  if (entries == nullptr || archive == nullptr
      || std::ranges::count_if(entries->items, sets_namespace) != 1
      || !archive->tables().contains(emqx_user_table)
      || !has_only(conf.find("authentication"), "backend")
      || !has_only(conf.find("authorization", "sources"), "type")
      || is_in_use(conf.find("authorization", "include_mountpoint"))
      || is_in_use(conf.find("multi_tenancy", "post_auth_tns_expression"))) {
    if (archive != nullptr && archive->has_rows(emqx_namespace_table))
      into_.leave_out({archive->path()},
                      "the namespaces are left out: create them with troupe "
                      "ctl tenant create, see docs/operating/tenants.md");
    // Their clients would get the global rules instead.
    if (archive != nullptr && archive->has_rows(emqx_namespace_acl_table))
      into_.close_all({archive->path()},
                      "the ACL rules of namespaces are left out, because the "
                      "namespaces of their clients are not known");
    return;
  }
  is_carried_ = true;
  const auto entry = std::ranges::find_if(entries->items, sets_namespace);
  at_ = place_of(*entry);
  expression_ = text_or(entry->find("expression"), "");
  entries->items.erase(entry);
  config::table_list list;
  list.tables = {{{"expression", expression_}, {"set_as_attr", "name"}}};
  if (const auto compiled = server::make_attribute_initializer(list))
    evaluate_ = *compiled;
  has_tenants_ = take_mountpoints(conf);
  const auto section = conf.take("multi_tenancy").value_or(hocon_value{});
  only_managed_ = is_in_use(section.find("allow_only_managed_namespaces"));
  if (const auto* const denied = section.find("deny_namespaces"))
    denied_ = texts_of(*denied);
  max_sessions_ = text_or(section.find("default_max_sessions"), "infinity");
  archive->read(emqx_namespace_table, "key configs extra", [this](auto row) {
    managed_.insert(expect_term(row[0], erlang_term::kind::text).text);
    add_tenant(row[0].text, row[1]);
  });
}

/// A tenant has the prefix anyway.
/// @returns whether EMQX puts the namespace before the topics.
bool emqx_namespaces::take_mountpoints(hocon_value& conf) {
  constexpr std::string_view prefix = "${client_attrs.tns}/";
  has_head_office_ = is_on(conf.find("mqtt", "namespace_as_mountpoint"));
  bool has_prefix = has_head_office_;
  if (has_prefix)
    conf.edit("mqtt")->take("namespace_as_mountpoint");
  if (auto* const types = conf.edit("listeners"))
    for (auto& type : types->members)
      for (auto& listener : type.value.members)
        if (auto* const mount = listener.value.edit("mountpoint");
            mount != nullptr && mount->text.starts_with(prefix)) {
          mount->text.erase(0, prefix.size());
          has_prefix = true;
          has_head_office_ = false;
        }
  return has_prefix;
}

void emqx_namespaces::add_tenant(const std::string& name,
                                 const erlang_term& limits) {
  if (!has_tenants_ || !base::is_tenant_name(name))
    return;
  // A rate is `{Count, Milliseconds}`.
  const auto rate = [&limits](std::string_view of, std::string_view what) {
    const auto term = limit_at(limits, {"limiter", of, what, "rate"});
    return term.items.size() != 2
             ? std::string{"infinity"}
             : std::format("{}{}/{}ms", term.items[0].text,
                           what == "bytes" ? "B" : "", term.items[1].text);
  };
  const bool has_own = !limit_at(limits, {"session"}).items.empty();
  server::tenant_config tenant{
    has_own ? limit_at(limits, {"session", "max_sessions"}).text
            : max_sessions_,
    rate("tenant", "messages"), rate("tenant", "bytes"), "100"};
  if (const auto checked = tenant.limits(); !checked) {
    into_.leave_out(at_, "the tenant " + name + " has no limits, because "
                           + checked.error().message);
    tenant = {.storage_percent = "100"};
  }
  if (rate("client", "messages") != "infinity"
      || rate("client", "bytes") != "infinity")
    into_.leave_out(at_, "the rates for each client of " + name
                           + " are left out; set those of a listener");
  into_.add_tenant(name, tenant.to_record());
}

std::string emqx_namespaces::place(auth::user& user, user_key key,
                                   std::string name) {
  key_ = key;
  const bool is_global = name.empty();
  if (!is_carried_)
    return is_global ? "" : "its namespace " + name + " is not carried over";
  const bool is_derived =
    is_global && evaluate_
    && reads_only(expression_,
                  key == user_key::user_name ? "username" : "clientid");
  if (is_derived) {
    auth::identity who;
    who.user_name = who.client_id = user.name;
    const auto attributes = evaluate_(who, {});
    name = attributes.value_of("name");
  }
  if (!is_global)
    with_users_.insert(name);
  else if (with_users_.contains(name))
    return "EMQX admits only the own users of the namespace " + name;
  if ((only_managed_ && !managed_.contains(name)) || is_among(denied_, name))
    return "the section multi_tenancy does not admit its namespace";
  if (has_tenants_ && !name.empty() && !base::is_tenant_name(name))
    return "it has the namespace " + name + ", but "
           + std::string{base::tenant_name_help};
  if (const auto other = members_.find(user.name); other != members_.end())
    return "the namespace " + other->second
           + " has a user of the same name, and names are global here";
  if (!name.empty()) {
    members_.emplace(user.name, name);
    user.tenant = has_tenants_ ? name : "";
    add_tenant(name, {});
  } else if (is_derived && has_head_office_) {
    user.tenant = base::head_office;
  } else {
    ++unplaced_;
  }
  return {};
}

void emqx_namespaces::finish() {
  if (!is_carried_)
    return;
  if (!has_tenants_)
    return into_.leave_out(
      at_, "the namespaces do not become tenants, because they share their "
           "topics in EMQX. Their users are ordinary ones, their limits are "
           "left out, and ${client_attrs.tns} allows nothing in an ACL rule");
  if (members_.empty() || !into_.has_users())
    return into_.close_all(at_, "no user has a namespace in this export, so "
                                "clients would lose the prefix of their "
                                "topics; see docs/operating/tenants.md");
  into_.leave_out(at_, "the namespaces become tenants. A client belongs to the "
                       "tenant of its user, on all listeners");
  if (unplaced_ != 0)
    into_.leave_out(at_, std::to_string(unplaced_)
                           + " global users have no tenant, and cannot log in "
                             "until you run troupe ctl tenant assign");
}

} // namespace troupe::cli
