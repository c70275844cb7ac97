// JSON Schema draft 3, in the keywords of draft 4.

#include "rules/sql/schemas/json_schema.hpp"

namespace troupe::rules::sql::json_schema {

namespace {

value as_list(value x, arena& memory) {
  return x.is_array() ? x : make_array(memory, {&x, 1});
}

/// `type` and `disallow` list the names of types, `any`, and schemas.
value union_of(value types, arena& memory) {
  array_builder choices{memory};
  for (const auto choice : as_list(types, memory).as_array()) {
    if (!choice.is_text())
      choices.add(choice);
    else if (choice.as_text() == "any")
      choices.add(value::boolean(true));
    else
      choices.add(make_map(memory, {{"type", choice}}));
  }
  return make_map(memory, {{"anyOf", choices.finish()}});
}

/// In draft 3, each property says itself whether it is required.
value requirement_of(value declared, arena& memory) {
  array_builder names{memory};
  for (const auto& property : declared.as_map())
    if (const auto flag = property.value.find("required");
        flag.is_boolean() && flag.as_boolean())
      names.add(value::text(property.key));
  return make_map(memory, {{"required", names.finish()}});
}

value with_names_in_lists(value by_property, arena& memory) {
  map_builder result{memory, by_property.size()};
  for (const auto& [key, needed] : by_property.as_map())
    result.put(key, needed.is_text() ? as_list(needed, memory) : needed);
  return result.finish();
}

} // namespace

value from_draft_3(value source, arena& memory) {
  map_builder result{memory, source.size() + 1};
  array_builder further{memory};
  for (const auto& [key, argument] : source.as_map()) {
    if (key == "properties" && argument.is_map())
      further.add(requirement_of(argument, memory));
    if (key == "type" && (!argument.is_text() || argument.as_text() == "any")) {
      further.add(union_of(argument, memory));
    } else if (key == "disallow") {
      further.add(make_map(memory, {{"not", union_of(argument, memory)}}));
    } else if (key == "extends" || key == "allOf") {
      for (const auto parent : as_list(argument, memory).as_array())
        further.add(parent);
    } else if (key == "dependencies" && argument.is_map()) {
      result.put(key, with_names_in_lists(argument, memory));
    } else if (key == "divisibleBy") {
      result.put("multipleOf", argument);
    } else if (key != "required" || !argument.is_boolean()) {
      result.put(key, argument);
    }
  }
  if (further.finish().size() != 0)
    result.put("allOf", further.finish());
  return result.finish();
}

} // namespace troupe::rules::sql::json_schema
