#include "rules/sinks/definitions/definition.hpp"

#include "actors/routing/metadata/record_board.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/sinks/input/input_kinds.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {

namespace json = boost::json;

namespace {

std::string prefix_of(subject x) {
  return std::string{record_prefix} + std::string{name_of(x)} + '/';
}

definition read(subject of, std::string id,
                const actors::record_board::record& from) {
  json::parse_options deep; // than what anybody can send
  deep.max_depth = 512;
  auto x = json::parse(from.value, {}, deep);
  definition made{of, std::move(id), std::move(x.at("settings").as_object())};
  made.files = texts_in(x.at("files"));
  made.created_ms = x.at("created").as_int64();
  made.modified_ms = x.at("modified").as_int64();
  made.revision = from.revision;
  made.awaits_start = x.as_object().contains("awaits_start");
  if (const auto* needs = x.as_object().if_contains("needs"))
    made.needs = texts_in(*needs);
  if (of != subject::rule)
    return made;
  made.from = texts_in(x.at("from"));
  made.warnings = texts_in(x.at("warnings"));
  made.sinks = texts_in(x.at("sinks"));
  made.held = texts_in(x.at("held"));
  if (x.as_object().contains("compared")) {
    made.compared = texts_in(x.at("compared"));
    made.keeping = texts_in(x.at("keeping"));
  }
  if (x.as_object().contains("parking"))
    made.parking = texts_in(x.at("parking"));
  made.changed_by = connectors::text_of(x.as_object(), "changed_by");
  return made;
}

} // namespace

std::string definition::key() const { return prefix_of(of) + id; }

std::string definition::value() const {
  json::object x{{"settings", settings},
                 {"files", to_array(files)},
                 {"created", created_ms},
                 {"modified", modified_ms}};
  if (of == subject::rule)
    x.insert({{"from", to_array(from)},
              {"warnings", to_array(warnings)},
              {"sinks", to_array(sinks)},
              {"held", to_array(held)}});
  if (!compared.empty()) {
    x["compared"] = to_array(compared);
    x["keeping"] = to_array(keeping);
  }
  if (!parking.empty())
    x["parking"] = to_array(parking);
  if (!needs.empty())
    x["needs"] = to_array(needs);
  if (!changed_by.empty())
    x["changed_by"] = changed_by;
  if (awaits_start)
    x["awaits_start"] = true;
  return json::serialize(x);
}

std::string definition::title() const {
  return std::string{name_of(of)} + ' ' + id;
}

bool definition::enabled() const {
  return is_of_schema_registry(of) || settings.at("enable").as_bool();
}

std::string definition::connector() const {
  return connectors::text_of(settings, "type") + ':'
         + connectors::text_of(settings, "connector");
}

bool definition::stores_cursors() const {
  return of == subject::action
         && (id.starts_with("pgsql:") || id.starts_with("timescale:")
             || id.starts_with("mysql:")
             || connectors::boolean_of(settings, "parameters.exactly_once"));
}

std::chrono::milliseconds definition::keep_delivered() const {
  return connectors::duration_of(settings, "resource_opts.keep_delivered");
}

const json::array& definition::actions() const {
  return settings.at("actions").as_array();
}

std::size_t definition::working_sinks() const {
  return sinks.empty() ? 0 : std::max<std::size_t>(1, actions().size());
}

bool definition::uses(const definition& other) const {
  if (of == subject::action || of == subject::source)
    return other.of == subject::connector && other.id == connector();
  if (is_of_schema_registry(other.of))
    return std::ranges::count(needs, other.title()) != 0;
  if (of != subject::rule)
    return false;
  if (other.of == subject::source)
    return inputs{from}.reads(source_kind(),
                              std::string{source_prefix} + other.id);
  return other.of == subject::action
         && std::count(actions().begin(), actions().end(),
                       json::value(other.id))
              != 0;
}

std::optional<definition> find(const actors::record_board& in, subject of,
                               const std::string& id) {
  const auto found = in.find(prefix_of(of) + id);
  return found ? std::optional{read(of, id, *found)} : std::nullopt;
}

definition read_definition(subject of, const std::string& id,
                           std::uint64_t revision, const std::string& value) {
  return read(of, id, {revision, value});
}

std::optional<definition> rule_in_record(const std::string& key,
                                         const std::string& value) {
  const auto prefix = prefix_of(subject::rule);
  if (!key.starts_with(prefix))
    return std::nullopt;
  return read(subject::rule, key.substr(prefix.size()), {0, value});
}

std::optional<std::string> source_awaiting_start(const std::string& key,
                                                 const std::string& value) {
  const auto prefix = prefix_of(subject::source);
  if (!key.starts_with(prefix))
    return std::nullopt;
  auto source = read(subject::source, key.substr(prefix.size()), {0, value});
  source.awaits_start = true;
  return source.value();
}

std::vector<definition> find_all(const actors::record_board& in, subject of) {
  const auto prefix = prefix_of(of);
  std::vector<definition> all;
  for (const auto& [key, x] : in.all(prefix))
    all.push_back(read(of, key.substr(prefix.size()), x));
  return all;
}

std::size_t count_all(const actors::record_board& in, subject of) {
  return in.all(prefix_of(of)).size();
}

definition_changes
definition_tracker::take_changes(const actors::record_board& in, subject of) {
  const auto prefix = prefix_of(of);
  auto& known = known_[of];
  definition_changes changes;
  // The records and the known revisions are both ordered by key.
  auto next = known.begin();
  const auto remove_next = [&] {
    changes.removed.push_back(next->first.substr(prefix.size()));
    next = known.erase(next);
  };
  for (const auto& [key, record] : in.all(prefix)) {
    while (next != known.end() && next->first < key)
      remove_next();
    if (next == known.end() || next->first != key)
      next = known.emplace_hint(next, key, 0);
    if (std::exchange(next->second, record.revision) != record.revision)
      changes.changed.push_back(read(of, key.substr(prefix.size()), record));
    ++next;
  }
  while (next != known.end())
    remove_next();
  return changes;
}

json::array to_array(const std::vector<std::string>& texts) {
  json::array all(texts.begin(), texts.end());
  return all;
}

std::vector<std::string> texts_in(const json::value& list) {
  std::vector<std::string> all;
  for (const auto& x : list.as_array())
    all.emplace_back(x.as_string());
  return all;
}

} // namespace troupe::rules::sinks
