#include "cli/import/emqx_definitions.hpp"

#include "base/result.hpp"
#include "base/toml.hpp"
#include "cli/import/emqx_oauth2.hpp"
#include "cli/import/emqx_schemas.hpp"
#include "cli/import/emqx_table_writer.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"
#include "rules/sinks/catalog.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/rule_file.hpp"

#include <map>
#include <set>
#include <stdexcept>
#include <vector>

namespace troupe::cli {

namespace {

using rules::sinks::definition;

/// Names the consumer group that EMQX has chosen, so that the source continues
/// at EMQX's offsets.
hocon_value kafka_source_from(const hocon_member& source) {
  auto settings = source.value;
  for (auto& member : settings.members) {
    if (member.key != "parameters")
      continue;
    std::erase_if(member.value.members, [](const hocon_member& parameter) {
      return parameter.key == "topic_mapping" && parameter.value.items.empty();
    });
    if (!text_or(member.value.find("group_id"), "").empty())
      continue;
    hocon_value group;
    group.text = "emqx-kafka-consumer-" + source.key;
    group.quoted = true;
    member.value.merge("group_id", std::move(group));
  }
  return settings;
}

class definition_importer {
public:
  definition_importer(import_draft& into, const import_files& from)
    : into_(into),
      from_(from) {}

  void carry_section(const hocon_value& conf, const std::string& section) {
    const auto* const groups = conf.find(section);
    if (groups == nullptr)
      return;
    for (const auto& group : groups->members) {
      const auto prefix = section + '.' + config::dotted(&group.key, 1);
      if (group.value.what != hocon_value::kind::object)
        into_.leave_out(place_of(group.value),
                        prefix
                          + " has no counterpart in this broker; the "
                            "setting is left out");
      for (const auto& member : group.value.members) {
        if (member.value.what != hocon_value::kind::object)
          continue; // deleted
        const auto connector = text_or(member.value.find("connector"), "");
        carry(prefix + '.' + config::dotted(&member.key, 1),
              prefix == "sources.kafka_consumer" ? kafka_source_from(member)
                                                 : member.value,
              connector.empty() ? std::string{}
                                : "connectors." + config::dotted(&group.key, 1)
                                    + '.' + config::dotted(&connector, 1));
      }
    }
  }

  /// EMQX has them in a list, whose order becomes their positions.
  void carry_validations(const hocon_value& conf) {
    const auto* const section = conf.find("schema_validation");
    if (section == nullptr)
      return;
    for (const auto& member : section->members)
      if (member.key != "validations" && is_in_use(&member.value))
        into_.close_all(place_of(member.value),
                        "schema_validation." + config::dotted(&member.key, 1)
                          + " has no counterpart in this broker and may "
                            "restrict clients");
    const auto* const list = section->find("validations");
    auto entries = enabled_entries(list);
    if (list != nullptr && list->what == hocon_value::kind::list) {
      entries.clear(); // The disabled ones are carried over too.
      for (const auto& item : list->items)
        entries.push_back(&item);
    }
    for (std::size_t i = 0; i < entries.size(); ++i) {
      auto settings = *entries[i];
      const auto name = text_or(settings.find("name"), "");
      const bool restricts =
        !is_off(settings.find("enable"))
        && text_or(settings.find("failure_action"), "") != "ignore";
      hocon_value position;
      position.text = std::to_string(i + 1);
      settings.merge("position", std::move(position));
      carry("schema_validation.validations." + config::dotted(&name, 1),
            std::move(settings), {}, restricts);
    }
  }

private:
  /// @param connector  the path of the connector that it uses, if any
  /// @param restricts  without it, clients could publish more than before.
  void carry(const std::string& path, hocon_value settings,
             const std::string& connector, bool restricts = false) {
    const auto at = place_of(settings);
    const auto skip = [&](const std::string& why) {
      if (restricts)
        into_.close_all(at, path + " cannot be carried over: " + why);
      else
        into_.leave_out(at, path + " is left out: " + why);
    };
    if (tables_.contains(path))
      return skip("an earlier one has the same name");
    if (path.starts_with("schema_registry.schemas.")) {
      auto complete = with_bundle_files(settings, from_);
      if (!complete)
        return skip(complete.error().message);
      settings = std::move(*complete);
    }
    adapt_oauth2(settings);
    note_oauth2_verification(into_, settings);
    // EMQX ignores TLS settings without `enable`, but here they imply TLS.
    for (auto& member : settings.members)
      if (member.key == "ssl" && member.value.what == hocon_value::kind::object
          && member.value.find("enable") == nullptr
          && !text_or(settings.find("url"), "").starts_with("https://")) {
        hocon_value off;
        off.text = "false";
        member.value.merge("enable", std::move(off));
      }
    const auto used = tables_.find(connector);
    if (!connector.empty() && used == tables_.end())
      return skip("its connector " + connector + " was not carried over");
    const auto context = connector.empty() ? schemas_ : used->second;
    table_writer writer{from_};
    auto checked = check(context, writer.table(path, settings));
    if (!checked) {
      writer.quotes_numbers = true;
      checked = check(context, writer.table(path, settings));
    }
    if (!checked)
      return skip(reason_in(checked.error().message, path));
    try {
      rules::sinks::check_consumer_groups(*checked, with_groups_);
    } catch (const std::invalid_argument& why) {
      return skip(why.what());
    }
    if (constexpr auto most = rules::sinks::catalog::most;
        ++counts_[checked->of] > most)
      return skip("this broker takes at most " + std::to_string(most)
                  + " definitions of each kind");
    if (const auto missing = first_missing(*checked); !missing.empty()) {
      into_.leave_out(at, path + " is written with enable = false, because the "
                            + missing + " was not carried over");
      hocon_value off;
      off.text = "false";
      settings.merge("enable", std::move(off));
    }
    auto table = writer.table(path, settings);
    if (!into_.add_definition(table))
      return skip("troupe.toml would exceed 1 MB; create it with the HTTP API");
    if (path.starts_with("actions.kafka_producer.")
        || path.starts_with("actions.rocketmq."))
      into_.leave_out(
        at, path
              + " is carried over, but EMQX chooses partitions and queues "
                "differently, also with key_dispatch. If the order of a "
                "device's records matters, let the consumers finish EMQX's "
                "records before this broker writes");
    titles_.insert(checked->title());
    if (rules::sinks::has_consumer_groups(*checked))
      with_groups_.push_back(*checked);
    if (checked->of == rules::sinks::subject::schema)
      schemas_ += table;
    tables_.emplace(path, std::move(table));
  }

  /// Checks a table as the broker does at its start.
  /// @param context  the tables that it refers to
  static base::result<definition> check(const std::string& context,
                                        const std::string& table) {
    const auto text = context + table;
    const auto parsed = base::parse_toml(text, "");
    if (const auto* const why = std::get_if<base::toml_mistake>(&parsed))
      return base::error{base::error_kind::invalid, why->text};
    try {
      const auto before = rules::sinks::rules_of_file(context, "");
      for (auto& one : rules::sinks::rules_of_file(text, ""))
        if (std::none_of(before.begin(), before.end(), [&one](const auto& x) {
              return x.title() == one.title();
            }))
          return std::move(one);
      return base::error{base::error_kind::invalid, "it defines nothing"};
    } catch (const std::runtime_error& why) {
      return base::error{base::error_kind::invalid, why.what()};
    }
  }

  /// Removes the position in the generated text from a message.
  static std::string reason_in(const std::string& message,
                               const std::string& path) {
    const auto found = message.find(path + ": ");
    return found == message.npos ? message
                                 : message.substr(found + path.size() + 2);
  }

  /// The title of a definition that a rule needs and that is not there.
  std::string first_missing(const definition& rule) const {
    if (rule.of != rules::sinks::subject::rule)
      return {};
    auto needed = rule.needs;
    for (const auto& action : rule.actions())
      if (const auto* const id = action.if_string())
        needed.push_back("action " + std::string{id->data(), id->size()});
    for (const auto& title : needed)
      if (!titles_.contains(title))
        return title;
    return {};
  }

  import_draft& into_;
  const import_files& from_;
  std::map<std::string, std::string> tables_; ///< by path
  std::set<std::string> titles_;
  std::map<rules::sinks::subject, std::size_t> counts_;
  std::string schemas_; ///< the tables of all schemas
  /// The connectors and sources of message queues that were carried over.
  std::vector<definition> with_groups_;
};

} // namespace

void import_emqx_definitions(import_draft& into, const import_files& from,
                             const hocon_value& conf) {
  definition_importer importer{into, from};
  for (const auto* const section :
       {"schema_registry", "connectors", "actions", "sources", "rule_engine"})
    importer.carry_section(conf, section);
  importer.carry_validations(conf);
}

} // namespace troupe::cli
