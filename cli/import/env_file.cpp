#include "cli/import/env_file.hpp"

#include "base/ascii.hpp"

#include <algorithm>
#include <cctype>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// Linux passes no longer variable to a program.
constexpr std::size_t env_value_max = 131'072;
constexpr std::size_t env_file_bytes_max = 1'000'000;
constexpr std::size_t env_file_variables_max = 10'000;
constexpr std::size_t env_entries_max = 200'000;
constexpr std::size_t env_bytes_max = 16'000'000;
constexpr int interpolation_depth_max = 16;

[[noreturn]] void refuse_variable(const import_place& at, const char* why) {
  throw std::runtime_error(at.text() + ": " + why);
}

std::string_view leading_variable_name(std::string_view text) {
  const auto* end = std::find_if(text.begin(), text.end(), [](unsigned char c) {
    return std::isalnum(c) == 0 && c != '_';
  });
  return {text.begin(), end};
}

/// @param text  begins with `{`
std::size_t closing_brace_of(std::string_view text, const import_place& at) {
  int depth = 0;
  for (std::size_t i = 0; i < text.size() && depth <= interpolation_depth_max;
       ++i)
    if (text[i] == '{')
      ++depth;
    else if (text[i] == '}' && --depth == 0)
      return i;
  refuse_variable(
    at,
    "a ${ is not closed, or is nested too deeply; write $$ for a dollar sign");
}

/// @param reference  such as `NAME:-default`
env_value value_of_reference(std::string_view reference, const import_place& at,
                             const env_scope& known) {
  const std::string name{leading_variable_name(reference)};
  auto rest = reference.substr(name.size());
  const auto* found = known.find(name);
  bool is_set = found != nullptr;
  if (is_set)
    known.budget.spend_bytes(found->text.size() + found->unresolved.size(), at);
  if (is_set && !found->unresolved.empty())
    return *found;
  if (rest.starts_with(':')) {
    is_set = is_set && !found->text.empty();
    rest.remove_prefix(1);
  }
  if (rest.starts_with(is_set ? '+' : '-'))
    return interpolated(rest.substr(1), at, known);
  if (rest.starts_with('+'))
    return {"", at};
  return is_set ? *found : env_value{"", at, "${" + name + '}'};
}

/// Takes a value in quotes, which may have several lines, from `rest`.
std::string take_quoted_value(std::string_view& rest, const import_place& at,
                              bool interpolates) {
  const char quote = rest.front();
  const std::string_view escaped = quote == '"' ? "\"\\$nrt" : "'";
  const std::string_view meant = quote == '"' ? "\"\\$\n\r\t" : "'";
  std::string text;
  for (std::size_t i = 1; i < rest.size(); ++i) {
    if (rest[i] == quote) {
      rest.remove_prefix(i + 1);
      return text;
    }
    const auto escape = rest[i] == '\\' && i + 1 < rest.size()
                          ? escaped.find(rest[i + 1])
                          : std::string_view::npos;
    if (escape == std::string_view::npos) {
      text += rest[i];
      continue;
    }
    text.append(meant[escape] == '$' && interpolates ? 2 : 1, meant[escape]);
    ++i;
  }
  refuse_variable(at, "the quote is not closed");
}

} // namespace

void env_budget::spend_entries(std::size_t count, const import_place& at) {
  entries_ += count;
  if (entries_ > env_entries_max)
    refuse_variable(at, "the files have more than 200,000 entries, counting "
                        "each use of an alias or an env_file; remove the other "
                        "services");
}

void env_budget::spend_bytes(std::size_t count, const import_place& at) {
  bytes_ += count;
  if (bytes_ > env_bytes_max)
    refuse_variable(at, "the files have more than 16 MB of text, counting each "
                        "use of a variable, an alias or an env_file; remove "
                        "what EMQX does not need");
}

const env_value* env_scope::find(const std::string& name) const {
  for (const auto* variables : {inner, outer})
    if (variables != nullptr)
      if (const auto found = variables->find(name); found != variables->end())
        return &found->second;
  return nullptr;
}

env_value interpolated(std::string_view text, const import_place& at,
                       const env_scope& known) {
  env_value result{"", at};
  for (auto dollar = text.find('$'); dollar != text.npos;
       dollar = text.find('$')) {
    result.text += text.substr(0, dollar);
    text.remove_prefix(dollar + 1);
    auto reference = leading_variable_name(text);
    if (text.starts_with('{')) {
      reference = text.substr(1, closing_brace_of(text, at) - 1);
      text.remove_prefix(2);
    } else if (reference.empty()
               || (reference[0] >= '0' && reference[0] <= '9')) {
      result.text += '$';
      text.remove_prefix(text.starts_with('$') ? 1 : 0);
      continue;
    }
    text.remove_prefix(reference.size());
    const auto part = value_of_reference(reference, at, known);
    result.text += part.text;
    if (result.unresolved.empty())
      result.unresolved = part.unresolved;
    if (result.text.size() > env_value_max)
      refuse_variable(at, "the value has more than 128 KiB");
  }
  result.text += text;
  return result;
}

env_variables read_env_file(const import_file& file, env_scope known) {
  if (file.text.size() > env_file_bytes_max)
    refuse_variable({file.name}, "has more than 1 MB; remove the variables "
                                 "that EMQX does not need");
  known.budget.spend_bytes(file.text.size(), {file.name});
  env_variables variables;
  env_variables passed_on;
  known.inner = &variables;
  std::size_t count = 0;
  import_place at{file.name, 1};
  const auto* counted = file.text.data();
  for (std::string_view rest = file.text; !rest.empty();) {
    at.line += static_cast<std::size_t>(std::count(counted, rest.data(), '\n'));
    counted = rest.data();
    auto line = take_trimmed_line(rest);
    if (line.empty() || line.starts_with('#'))
      continue;
    if (line.starts_with("export "))
      line.remove_prefix(7);
    const auto equals = line.find_first_of("=:");
    const std::string name{base::trimmed(line.substr(0, equals))};
    if (name.empty() || name.find_first_of(" \t\"'") != name.npos)
      refuse_variable(at, "a line must be NAME=VALUE or a comment");
    if (++count > env_file_variables_max)
      refuse_variable(at, "the file has more than 10,000 variables; remove "
                          "those that EMQX does not need");
    known.budget.spend_entries(1, at);
    if (equals == line.npos) { // The value comes from outside.
      passed_on.insert_or_assign(name, value_of_reference(name, at, known));
      continue;
    }
    const auto written = base::trimmed(line.substr(equals + 1));
    const bool interpolates =
      known.outer != nullptr && !written.starts_with('\'');
    std::string text{base::trimmed(written.substr(0, written.find(" #")))};
    if (written.starts_with('"') || written.starts_with('\'')) {
      rest = std::string_view{file.text}.substr(
        static_cast<std::size_t>(written.data() - file.text.data()));
      text = take_quoted_value(rest, at, interpolates);
      if (const auto tail = take_trimmed_line(rest);
          !tail.empty() && !tail.starts_with('#'))
        refuse_variable(at, "there is text after the closing quote");
    }
    variables.insert_or_assign(
      name, interpolates ? interpolated(text, at, known) : env_value{text, at});
  }
  variables.merge(passed_on);
  return variables;
}

void demand_resolved(const std::string& name, const env_value& value) {
  if (!value.unresolved.empty())
    throw std::runtime_error(value.at.text() + ": " + name + " needs "
                             + value.unresolved
                             + ", which no file sets; set it in the file .env, "
                               "or write the value out");
}

void override_variables(env_variables& variables,
                        const env_variables& stronger) {
  for (const auto& entry : stronger)
    variables.insert_or_assign(entry.first, entry.second);
}

} // namespace troupe::cli
