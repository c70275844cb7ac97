#include "rules/sql/schemas/json_document.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>

namespace troupe::rules::sql::json_schema {

namespace {

constexpr std::size_t uri_size_max = 1024;
constexpr std::size_t dynamic_names_max = 32;

/// The value of these keywords is a subschema, or a list of subschemas.
constexpr std::string_view with_subschemas[] = {"additionalItems",
                                                "additionalProperties",
                                                "allOf",
                                                "anyOf",
                                                "contains",
                                                "else",
                                                "extends",
                                                "if",
                                                "items",
                                                "not",
                                                "oneOf",
                                                "prefixItems",
                                                "propertyNames",
                                                "then",
                                                "unevaluatedItems",
                                                "unevaluatedProperties"};
constexpr std::string_view with_named_subschemas[] = {"$defs",
                                                      "definitions",
                                                      "dependencies",
                                                      "dependentSchemas",
                                                      "patternProperties",
                                                      "properties"};

std::string_view text_under(value source, std::string_view key) {
  const auto found = source.find(key);
  return found.is_text() ? found.as_text() : std::string_view{};
}

draft dialect_of(value source, draft inherited) {
  const auto uri = text_under(source, "$schema");
  if (uri.empty())
    return inherited;
  if (uri.starts_with("https://json-schema.org/draft/2019"))
    return draft::v2019;
  if (uri.starts_with("https://json-schema.org/draft/20"))
    return draft::v2020;
  return uri.find("/draft-03/") != uri.npos ? draft::v3 : draft::v4_to_7;
}

std::string_view before_fragment(std::string_view uri) {
  return uri.substr(0, uri.find('#'));
}

std::string_view fragment_of(std::string_view uri) {
  const auto mark = uri.find('#');
  return mark == uri.npos ? std::string_view{} : uri.substr(mark + 1);
}

/// Resolves a reference without a fragment (RFC 3986, section 5.2). The result
/// is only a name, so it may have any characters, as file names do.
std::string absolute_uri(const std::string& base_uri,
                         std::string_view reference) {
  std::string path{reference};
  if (const auto colon = path.find(':'); colon < path.find('/'))
    return path;
  if (path.starts_with("//"))
    return base_uri.substr(0, base_uri.find(':') + 1) + path;
  const auto host = base_uri.find("://");
  const auto origin = base_uri.substr(
    0, host == base_uri.npos ? 0 : base_uri.find('/', host + 3));
  auto joined = std::filesystem::path{"/"} / base_uri.substr(origin.size());
  return origin + joined.replace_filename(path).lexically_normal().string();
}

/// A step of a JSON Pointer in a URI, without its escapes (RFC 6901).
std::string unescaped(std::string_view step) {
  std::string made;
  while (!step.empty()) {
    unsigned char byte = step[0];
    std::size_t size = 1;
    if (step.starts_with("~0") || step.starts_with("~1")) {
      byte = step[1] == '0' ? '~' : '/';
      size = 2;
    } else if (byte == '%' && step.size() >= 3) {
      size =
        std::from_chars(&step[1], step.data() + 3, byte, 16).ptr - step.data();
    }
    made += static_cast<char>(byte);
    step.remove_prefix(size);
  }
  return made;
}

/// @returns undefined if the pointer leads nowhere.
value follow_pointer(value from, std::string_view pointer) {
  while (!pointer.empty()) {
    const auto end = std::min(pointer.find('/', 1), pointer.size());
    const auto key = unescaped(pointer.substr(1, end - 1));
    pointer.remove_prefix(end);
    std::size_t i = SIZE_MAX;
    std::from_chars(key.data(), key.data() + key.size(), i);
    from =
      from.is_array() && i < from.size() ? from.as_array()[i] : from.find(key);
  }
  return from;
}

value find_fragment(const resource& in, std::string_view fragment) {
  if (fragment.empty() || fragment.starts_with('/'))
    return follow_pointer(in.root, fragment);
  const auto found = in.anchors.find(fragment);
  return found == in.anchors.end() ? value{} : found->second;
}

} // namespace

document::document(value root, vocabulary known) {
  resources_.push_back({"/", root, dialect_of(root, draft::v4_to_7)});
  if (known == vocabulary::extended)
    add_subschema(root, resources_.front(), {});
}

const resource& document::owner_of(value subschema,
                                   const resource& parent) const {
  if (!subschema.is_map() || subschema.size() == 0)
    return parent;
  const auto found = owners_.find(subschema.as_map().data());
  return found == owners_.end() ? parent : *found->second;
}

document::target document::resolve(const resource& from, value reference,
                                   const source_place& at) const {
  at.demand(reference.is_text() && reference.size() != 0,
            "must be text, such as #/$defs/point");
  const auto address = before_fragment(reference.as_text());
  const auto fragment = fragment_of(reference.as_text());
  const auto* owner = &from;
  if (!address.empty()) {
    const auto named = by_uri_.find(absolute_uri(from.uri, address));
    if (named == by_uri_.end())
      at.refuse("nothing is fetched; copy " + cited(address)
                + " into $defs, with that address as its $id");
    owner = named->second;
  }
  auto found = find_fragment(*owner, fragment);
  // Some generators give each property an `$id`, and still count from the root.
  if (found.is_undefined() && address.empty()) {
    owner = &outermost();
    found = find_fragment(*owner, fragment);
  }
  if (found.is_undefined())
    at.refuse("the schema has no " + cited(reference.as_text())
              + "; define it");
  return {found, owner, fragment};
}

void document::add_subschema(value source, resource& parent,
                             const source_place& at) {
  if (source.is_array())
    for (std::size_t i = 0; i < source.size(); ++i)
      add_subschema(source.as_array()[i], parent, at / i);
  if (!source.is_map() || source.size() == 0)
    return;
  auto& owner = identify(source, parent, at);
  owners_.emplace(source.as_map().data(), &owner);
  add_anchors(source, owner, at);
  for (const auto& [key, inner] : source.as_map()) {
    if (std::ranges::count(with_subschemas, key) != 0)
      add_subschema(inner, owner, at / key);
    if (inner.is_map() && std::ranges::count(with_named_subschemas, key) != 0)
      for (const auto& named : inner.as_map())
        add_subschema(named.value, owner, at / key / named.key);
  }
}

resource& document::identify(value source, resource& parent,
                             const source_place& at) {
  const bool is_root = owners_.empty();
  const auto dialect = dialect_of(source, parent.dialect);
  auto id = text_under(source, "$id");
  if (dialect < draft::v2019) {
    // These drafts ignore an ID beside `$ref`, except in the root of a file.
    if (!is_root && !source.find("$ref").is_undefined()
        && source.find("$schema").is_undefined())
      return parent;
    if (id.empty())
      id = text_under(source, "id");
  }
  auto* owner = &parent;
  if (const auto address = before_fragment(id); !address.empty()) {
    if (!is_root)
      owner = &resources_.emplace_back(resource{{}, source, dialect});
    owner->uri = absolute_uri(parent.uri, address);
    at.demand(owner->uri.size() <= uri_size_max,
              "its $id has more than 1024 bytes; shorten it");
    by_uri_.emplace(owner->uri, owner);
  }
  if (const auto name = fragment_of(id); !name.empty())
    owner->anchors.emplace(name, source);
  return *owner;
}

void document::add_anchors(value source, resource& owner,
                           const source_place& at) {
  if (const auto name = text_under(source, "$anchor"); !name.empty())
    owner.anchors.emplace(name, source);
  if (const auto name = text_under(source, "$dynamicAnchor"); !name.empty()) {
    owner.anchors.emplace(name, source);
    owner.dynamic_anchors.insert(name);
    dynamic_names_.insert(name);
    at.demand(dynamic_names_.size() <= dynamic_names_max,
              "a schema has at most 32 names in $dynamicAnchor; use $anchor");
  }
  if (const auto flag = source.find("$recursiveAnchor");
      flag.is_boolean() && flag.as_boolean()
      && source.as_map().data() == owner.root.as_map().data()) {
    owner.anchors.emplace("", source);
    owner.dynamic_anchors.emplace("");
  }
}

} // namespace troupe::rules::sql::json_schema
