#include "rules/connectors/redis/redis_action.hpp"

#include "base/ascii.hpp"
#include "net/drivers/error_codes.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {
namespace {

using kind = outcome::kind;
using words = std::initializer_list<std::string_view>;

bool is_among(std::string_view word, words all) {
  return std::find(all.begin(), all.end(), word) != all.end();
}

bool starts_with_any(std::string_view text, words all) {
  return std::any_of(all.begin(), all.end(),
                     [&](auto one) { return text.starts_with(one); });
}

[[noreturn]] void refuse(const std::string& why) {
  throw bad_setting{"parameters.command_template: " + why};
}

std::string command_name(std::string name) {
  if (name.empty() || name.find_first_of("$ ") != std::string::npos)
    refuse("must be the name of a command, without placeholders, and then each "
           R"(argument, such as ["RPUSH", "readings", "${payload}"])");
  name = base::upper_case(name);
  if (name.ends_with("SUBSCRIBE")
      || is_among(name, {"AUTH", "CLIENT", "DISCARD", "EXEC", "HELLO",
                         "MONITOR", "MULTI", "PSYNC", "QUIT", "RESET", "SELECT",
                         "SYNC", "WATCH"}))
    refuse(cited(name)
           + " changes the connection, which actions share; name a command "
             "that writes");
  return name;
}

std::size_t first_field_of(std::string_view name,
                           const std::vector<std::string>& command) {
  if (name == "XADD") // options stand before the identifier
    return std::find(command.begin(), command.end(), "*") - command.begin();
  return is_among(name, {"HSET", "HMSET"}) ? 1 : command.size();
}

/// Fields and values, if `argument` is just a placeholder for what
/// `map_to_redis_hset_args` has made; else empty.
std::span<const sql::value> fields_of(const sql::text_template& argument,
                                      sql::value output, sql::arena& memory) {
  if (!is_one_placeholder(argument))
    return {};
  const auto found = argument.pieces().front().look_up(output, memory);
  if (!found.is_array() || found.size() == 0)
    return {};
  const auto marker = found.as_array().front();
  if (!marker.is_text() || marker.as_text() != "map_to_redis_hset_args")
    return {};
  const auto fields = found.as_array().subspan(1);
  if (fields.empty() || fields.size() % 2 != 0)
    throw unfit_output(argument.source() + " has no pairs of field and value");
  return fields;
}

} // namespace

redis_action::redis_action(const std::vector<std::string>& command_template)
  : name_{command_name(command_template.empty() ? "" : command_template[0])},
    first_field_{first_field_of(name_, command_template)} {
  for (const auto& source : std::span{command_template}.subspan(1))
    arguments_.push_back(parse_template(source, "parameters.command_template"));
}

void redis_action::render(const sql::value& output, sql::arena& memory,
                          record& to) const {
  to.parts.assign(1, name_);
  bool at_field = false;
  for (std::size_t i = 0; i < arguments_.size(); ++i) {
    // A payload can imitate the list, so it is spread only in the place of a
    // field's name: never of a key or a value.
    at_field = at_field || i == first_field_;
    const auto fields = at_field ? fields_of(arguments_[i], output, memory)
                                 : std::span<const sql::value>{};
    for (const auto field : fields)
      to.parts.emplace_back(sql::to_text(field));
    if (fields.empty()) {
      const auto render_one =
        at_field || i + 1 == key_place() ? render_name : render_payload;
      to.parts.emplace_back(
        render_one(arguments_[i], "command_template", output, memory));
      at_field = i >= first_field_ && !at_field;
    }
  }
  if (first_field_ < arguments_.size() && !at_field)
    throw unfit_output("the last field of " + name_ + " has no value");
}

std::size_t redis_action::key_place() const {
  // The key of a script follows the script and the number of keys.
  return starts_with_any(name_, {"EVAL", "FCALL"}) ? 3 : 1;
}

std::string_view redis_action::key_of(const record& made) const {
  const auto place = key_place();
  if (place >= made.parts.size() || !made.parts[place])
    return {};
  return *made.parts[place];
}

kind redis_action::kind_of(std::string_view error) const {
  const auto general = kind_of_redis_error(error);
  if (general == kind::unavailable
      || starts_with_any(
        error, {"NOAUTH", "NOPERM", "NOSCRIPT", "MOVED", "ASK ", "CROSSSLOT",
                "ERR unknown", "ERR wrong number", "ERR Error compiling",
                "ERR Function not found", "ERR Command not allowed"}))
    return general;
  const bool has_one_key = !arguments_.empty() && arguments_[0].is_constant()
                           && !starts_with_any(name_, {"EVAL", "FCALL"});
  return has_one_key && error.starts_with("WRONGTYPE") ? kind::misconfigured
                                                       : kind::rejected;
}

} // namespace troupe::rules::connectors
