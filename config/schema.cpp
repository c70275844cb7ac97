#include "config/schema.hpp"

#include "config/codec.hpp"
#include "config/fields_auth.hpp"
#include "config/fields_backup.hpp"
#include "config/fields_cluster.hpp"
#include "config/fields_dashboard.hpp"
#include "config/fields_devices.hpp"
#include "config/fields_listeners.hpp"
#include "config/fields_move.hpp"
#include "config/fields_mqtt.hpp"
#include "config/fields_node.hpp"
#include "config/fields_observe.hpp"
#include "config/fields_services.hpp"

#include <boost/pfr/tuple_size.hpp>

#include <algorithm>
#include <initializer_list>

namespace troupe::config {
namespace {

template <class T>
struct plain {
  using type = T;
  static constexpr bool optional = false;
};
template <class T>
struct plain<std::optional<T>> {
  using type = T;
  static constexpr bool optional = true;
};

/// The part of a value that its range speaks of.
template <class T>
T measured(const T& value) {
  return value;
}
std::int64_t measured(const std::string& value) {
  return static_cast<std::int64_t>(value.size());
}

template <class T>
bool within(const range<T>& allowed, const T& value) {
  return value >= allowed.low && value <= allowed.high; // false for a NaN
}
template <class Range, class Value>
bool within(const Range&, const Value&) {
  return true; // a range of another type, or none
}

struct range_text {
  std::string operator()(std::monostate) const { return {}; }
  template <class T>
  std::string operator()(const range<T>& x) const {
    auto text = print(x.low) + " to " + print(x.high);
    return x.unit.empty() ? text : text.append(" ").append(x.unit);
  }
};

std::string to_string(const any_range& allowed) {
  return std::visit(range_text{}, allowed);
}

/// What a source delivered, for a sentence that begins with "found".
std::string to_string(const raw& value) {
  struct {
    std::string operator()(bool b) { return b ? "true" : "false"; }
    std::string operator()(std::int64_t n) { return print(n); }
    std::string operator()(double d) { return print(d); }
    std::string operator()(const std::string& s) { return quoted(s); }
    std::string operator()(const text_list&) { return "an array"; }
    std::string operator()(const table_list&) { return "an array"; }
    std::string operator()(const untyped& u) { return quoted(u.text); }
    std::string operator()(const unusable& u) { return std::string{u.what}; }
    std::string operator()(empty_section) { return "a section"; }
  } name;
  auto text = std::visit(name, value);
  // Nobody reads a page of it, and cutting a string must not cut a character.
  return text.size() <= 200 ? text : "something long";
}

/// Each list of tables has its own keys.
template <class T>
std::string_view example_for(const any_field& f) {
  if (std::is_same_v<T, table_list> && f.name == "topics")
    return R"([{ topic = "down/${clientid}", qos = 1 }])";
  if (std::is_same_v<T, table_list> && f.name == "client_attrs_init")
    return R"([{ expression = "username", set_as_attr = "owner" }])";
  return codec<T>::example;
}

template <class T>
std::string expected(const any_field& f) {
  using traits = plain<T>;
  using type = codec<typename traits::type>;
  std::string text = type::type();
  if (!text.starts_with("one of"))
    text.insert(0, text.find_first_of("aeiou") == 0 ? "an " : "a ");
  if (!type::example.empty())
    text.append(" such as ").append(example_for<typename traits::type>(f));
  if (traits::optional)
    text += " or " + quoted(f.absent);
  return text;
}

/// The whole check of one value, and the assignment if it passes.
template <class T>
std::optional<std::string> assign(const any_field& f, void* member,
                                  const raw& value) {
  using traits = plain<T>;
  auto& into = *static_cast<T*>(member);
  if constexpr (traits::optional) {
    const auto* const text = text_of(value);
    if (text && *text == f.absent) {
      into = std::nullopt;
      return std::nullopt;
    }
  }
  auto read = codec<typename traits::type>::read(value);
  if (!read)
    return "expected " + expected<T>(f)
           + (f.secret ? "" : ", found " + to_string(value));
  const bool fits = std::visit(
    [&read](const auto& allowed) { return within(allowed, measured(*read)); },
    f.allowed);
  if (!fits)
    return (f.secret ? "it" : to_string(value))
           + " is out of range: the allowed range is " + to_string(f.allowed);
  into = static_cast<typename traits::type>(std::move(*read));
  return std::nullopt;
}

template <class T>
std::string to_toml(const any_field& f, const void* member) {
  const auto& value = *static_cast<const T*>(member);
  if constexpr (plain<T>::optional)
    return value ? codec<typename T::value_type>::toml(*value)
                 : quoted(f.absent);
  else
    return codec<T>::toml(value);
}

template <class T>
std::string describe_type(const any_field& f) {
  using traits = plain<T>;
  auto text = codec<typename traits::type>::type();
  const auto allowed = to_string(f.allowed);
  if (!allowed.empty())
    text += ", " + allowed;
  if (traits::optional)
    text.append(", or `").append(f.absent).append("`");
  return text;
}

struct range_shape {
  value_shape& into;
  void operator()(std::monostate) const {}
  template <class T>
  void operator()(const range<T>& x) const {
    into.low = print(x.low);
    into.high = print(x.high);
    into.unit = x.unit;
  }
};

template <class T>
value_shape shape_of(const any_field& f) {
  using type = typename plain<T>::type;
  value_shape shape{std::is_enum_v<type> ? "choice" : codec<type>::type()};
  if constexpr (std::is_enum_v<type>)
    shape.choices.assign(choices<type>.begin(), choices<type>.end());
  std::visit(range_shape{shape}, f.allowed);
  if (plain<T>::optional)
    shape.absent = f.absent;
  return shape;
}

template <class T>
void copy_member(void* to, const void* from) {
  *static_cast<T*>(to) = *static_cast<const T*>(from);
}

template <class T>
constexpr member_type member_type_of{assign<T>, copy_member<T>, to_toml<T>,
                                     describe_type<T>, shape_of<T>};

/// Adds the word `auto` to the type of the limit.
template <class T>
constexpr member_type member_type_of<auto_limit<T>>{
  [](const any_field& f, void* member,
     const raw& value) -> std::optional<std::string> {
    auto_limit<T> read;
    const auto* const text = text_of(value);
    read.is_auto = text != nullptr && *text == "auto";
    if (!read.is_auto)
      if (auto problem = assign<std::optional<T>>(f, &read.limit, value))
        return problem;
    *static_cast<auto_limit<T>*>(member) = read;
    return std::nullopt;
  },
  copy_member<auto_limit<T>>,
  [](const any_field& f, const void* member) {
    const auto& value = *static_cast<const auto_limit<T>*>(member);
    return value.is_auto ? std::string{R"("auto")"}
                         : to_toml<std::optional<T>>(f, &value.limit);
  },
  [](const any_field& f) {
    return describe_type<std::optional<T>>(f) + ", or `auto`";
  },
  shape_of<std::optional<T>>};

} // namespace

template <class T>
const member_type& type_of() {
  return member_type_of<T>;
}

namespace {

struct schema_data {
  std::vector<setting> settings;
  std::vector<section_info> sections;
};

/// Finds the struct of a section in settings; made if need be where it can be.
struct section_finder {
  std::byte* (*in)(settings&, std::string_view instance);
  const std::byte* (*in_const)(const settings&, std::string_view instance);
};

setting make_setting(const any_field& f, std::string_view section,
                     const section_finder& find, const std::byte* defaults) {
  std::string name{f.name};
  auto path = split(section.empty() ? name : std::string{section} + "." + name);
  return {
    std::string{section},
    std::move(name),
    std::move(path),
    f.type->describe(f),
    f.type->toml(f, defaults + f.offset),
    f.help,
    f.when,
    [&f, find](settings& s, std::string_view instance, const raw& value) {
      return f.type->assign(f, find.in(s, instance) + f.offset, value);
    },
    [&f, find](settings& to, const settings& from, std::string_view instance) {
      f.type->copy(find.in(to, instance) + f.offset,
                   find.in_const(from, instance) + f.offset);
    },
    [&f, find](const settings& s, std::string_view instance) {
      return f.type->toml(f, find.in_const(s, instance) + f.offset);
    },
    f.secret,
    f.type->shape(f)};
}

/// @tparam S  the section's struct.
/// @param get  finds it in settings, mutable or const; has no state.
/// @param without  beginnings of names that mean nothing in this section.
/// @param only     if it is not empty, the beginnings of all names that do.
template <class S, class Get>
void add(schema_data& into, std::string_view section, Get,
         std::initializer_list<std::string_view> without = {},
         std::initializer_list<std::string_view> only = {}) {
  static_assert(boost::pfr::tuple_size_v<S> == fields<S>.size,
                "each member of a section has a field");
  into.sections.push_back({std::string{section}, about<S>});
  const section_finder find{
    [](settings& s, std::string_view instance) {
      return reinterpret_cast<std::byte*>(&Get{}(s, instance));
    },
    [](const settings& s, std::string_view instance) {
      return reinterpret_cast<const std::byte*>(&Get{}(s, instance));
    }};
  const S defaults{};
  for (const auto& f : fields<S>.fields) {
    const auto begins = [&](auto x) { return f.name.starts_with(x); };
    if (std::none_of(without.begin(), without.end(), begins)
        && (only.size() == 0 || std::any_of(only.begin(), only.end(), begins)))
      into.settings.push_back(make_setting(
        f, section, find, reinterpret_cast<const std::byte*>(&defaults)));
  }
}

/// One listener of a kind; made if need be where it can be.
template <class Map>
auto& named(Map& all, std::string_view name) {
  if constexpr (std::is_const_v<Map>)
    return all.find(name)->second;
  else
    return all[std::string{name}];
}

template <listener_kind K, class Settings>
auto& of_kind(Settings& s) {
  if constexpr (K == listener_kind::tcp)
    return s.listeners.tcp;
  else if constexpr (K == listener_kind::ssl)
    return s.listeners.ssl;
  else if constexpr (K == listener_kind::ws)
    return s.listeners.ws;
  else if constexpr (K == listener_kind::wss)
    return s.listeners.wss;
  else
    return s.listeners.local;
}

template <listener_kind K>
void add_kind(schema_data& all) {
  using name = std::string_view;
  const auto section = listener_section(K, "*");
  add<listener<K>>(all, section, [](auto& s, name n) -> auto& {
    return named(of_kind<K>(s), n).common;
  });
  const auto tls = [](auto& s, name n) -> auto& {
    return named(of_kind<K>(s), n).ssl;
  };
  if constexpr (K == listener_kind::ssl || K == listener_kind::wss)
    add<ssl_options>(all, section + ".ssl_options", tls);
  else // A load balancer ends TLS, and names the certificate in its header.
    add<ssl_options>(all, section + ".ssl_options", tls, {},
                     {"peer_cert_as_", "fail_if_no_peer_cert"});
  if constexpr (K == listener_kind::ws || K == listener_kind::wss)
    add<websocket>(all, section + ".websocket", [](auto& s, name n) -> auto& {
      return named(of_kind<K>(s), n).ws;
    });
  if constexpr (K == listener_kind::local)
    add<unix_options>(
      all, section + ".unix_options",
      [](auto& s, name n) -> auto& { return named(of_kind<K>(s), n).local; });
}

void add_listeners(schema_data& all) {
  add_kind<listener_kind::tcp>(all);
  add_kind<listener_kind::ssl>(all);
  add_kind<listener_kind::ws>(all);
  add_kind<listener_kind::wss>(all);
  add_kind<listener_kind::local>(all);
}

/// Adds a section that is a member of `settings`.
template <auto Member>
void add_section(schema_data& into, std::string_view section,
                 std::initializer_list<std::string_view> without = {}) {
  add<std::remove_cvref_t<decltype(settings{}.*Member)>>(
    into, section, [](auto& s, std::string_view) -> auto& { return s.*Member; },
    without);
}

schema_data make_schema() {
  schema_data all;
  add_section<&settings::root_keys>(all, "");
  add_section<&settings::mqtt>(all, "mqtt");
  add_section<&settings::retainer>(all, "retainer");
  add_section<&settings::delayed>(all, "delayed");
  add_section<&settings::auto_subscribe>(all, "auto_subscribe");
  add_section<&settings::rewrite>(all, "rewrite");
  add_section<&settings::sys_topics>(all, "sys_topics");
  add_listeners(all);
  add_section<&settings::node>(all, "node");
  add_section<&settings::actors>(all, "actors");
  add_section<&settings::shards>(all, "shards");
  add_section<&settings::cluster>(all, "cluster");
  add_section<&settings::durable>(all, "durable");
  add_section<&settings::durability>(all, "durability");
  add_section<&settings::storage>(all, "storage");
  add_section<&settings::backup>(all, "backup");
  add_section<&settings::backup_s3>(all, "backup.s3");
  add_section<&settings::move>(all, "move");
  add_section<&settings::auth>(all, "auth");
  add_section<&settings::auth_users>(all, "auth.users");
  add_section<&settings::auth_certificate>(all, "auth.certificate");
  add_section<&settings::auth_guard>(all, "auth.guard");
  add_section<&settings::auth_acl>(all, "auth.acl");
  add_section<&settings::auth_cache>(all, "auth.cache");
  add_section<&settings::authorization>(all, "authorization");
  add_section<&settings::flapping_detect>(all, "flapping_detect");
  add_section<&settings::overload>(all, "overload");
  add_section<&settings::slow_subs>(all, "slow_subs");
  add_section<&settings::alarms>(all, "alarms");
  add_section<&settings::http>(all, "http");
  add_section<&settings::https>(all, "https");
  add_section<&settings::https_tls>(all, "https.ssl_options",
                                    {"peer_cert_as_", "handshake_timeout"});
  add_section<&settings::devices>(all, "devices");
  add_section<&settings::device_files>(all, "devices.files");
  add_section<&settings::device_renewal>(all, "devices.renewal");
  add_section<&settings::api_key>(all, "api_key");
  add_section<&settings::log>(all, "log");
  add_section<&settings::ctl>(all, "ctl");
  add_section<&settings::dashboard>(all, "dashboard");
  add_section<&settings::dashboard_ldap>(all, "dashboard.sso.ldap");
  add_section<&settings::dashboard_oidc>(all, "dashboard.sso.oidc");
  set_locks(all.settings);
  return all;
}

const schema_data& made_schema() {
  static const schema_data made = make_schema();
  return made;
}

} // namespace

const std::vector<setting>& schema() { return made_schema().settings; }

const std::vector<section_info>& sections() { return made_schema().sections; }

std::vector<std::string> instances(const settings& of,
                                   std::string_view section) {
  if (section.find('*') == section.npos)
    return {""};
  std::vector<std::string> names;
  for_each_kind(of.listeners, [&](auto kind, const auto& all) {
    if (section.starts_with(listener_section(kind, "*")))
      for (const auto& x : all)
        names.push_back(x.first);
  });
  return names;
}

std::string with_instance(std::string_view key, std::string_view instance) {
  std::string result{key};
  const auto star = result.find('*');
  if (star != std::string::npos)
    result.replace(star, 1, instance);
  return result;
}

std::vector<std::string> split(std::string_view key) {
  std::vector<std::string> parts;
  for (;;) {
    const auto dot = key.find('.');
    parts.emplace_back(key.substr(0, dot));
    if (dot == key.npos)
      return parts;
    key.remove_prefix(dot + 1);
  }
}

} // namespace troupe::config
