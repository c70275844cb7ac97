// From a JSON Schema to its constraints.

#include "rules/sql/json.hpp"
#include "rules/sql/schemas/json_schema.hpp"
#include "rules/sql/schemas/places.hpp"

#include <algorithm>
#include <charconv>
#include <deque>
#include <re2/re2.h>

namespace troupe::rules::sql::json_schema {

namespace {

using enum keyword;

constexpr std::size_t patterns_max = 100;
/// Of all patterns together.
constexpr int instructions_max = 200'000;
/// Schemas that apply to one value, each through the one before.
constexpr std::size_t chain_max = 128;

constexpr struct {
  std::string_view name;
  keyword is;
  value_kind concerns = value_kind::undefined;
} keywords[] = {
  {"type", type},
  {"enum", enumeration},
  {"const", constant},
  {"allOf", all_of},
  {"anyOf", any_of},
  {"oneOf", one_of},
  {"not", negation},
  {"if", condition},
  {"minimum", minimum, value_kind::floating},
  {"maximum", maximum, value_kind::floating},
  {"exclusiveMinimum", above, value_kind::floating},
  {"exclusiveMaximum", below, value_kind::floating},
  {"multipleOf", multiple_of, value_kind::floating},
  {"minLength", min_size, value_kind::text},
  {"maxLength", max_size, value_kind::text},
  {"pattern", pattern, value_kind::text},
  {"minItems", min_size, value_kind::array},
  {"maxItems", max_size, value_kind::array},
  {"items", items, value_kind::array},
  {"contains", contains, value_kind::array},
  {"uniqueItems", unique_items, value_kind::array},
  {"minProperties", min_size, value_kind::map},
  {"maxProperties", max_size, value_kind::map},
  {"required", required, value_kind::map},
  {"properties", properties, value_kind::map},
  {"patternProperties", pattern_properties, value_kind::map},
  {"additionalProperties", additional_properties, value_kind::map},
  {"propertyNames", property_names, value_kind::map},
  {"dependencies", dependencies, value_kind::map},
};

/// To pass over these, as over unknown words, would let wrong data through.
constexpr std::string_view of_other_drafts[] = {
  "$dynamicRef", "$recursiveRef", "dependentRequired", "dependentSchemas",
  "disallow",    "divisibleBy",   "extends",           "maxContains",
  "minContains", "prefixItems",   "unevaluatedItems",  "unevaluatedProperties"};

bool is_type_name(value x) {
  constexpr std::string_view names[] = {
    "null", "boolean", "integer", "number", "string", "array", "object"};
  return x.is_text() && std::ranges::count(names, x.as_text()) != 0;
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

value resolve(value root, value reference, const source_place& at) {
  auto rest = reference.is_text() ? reference.as_text() : "";
  at.demand(rest == "#" || rest.starts_with("#/"),
            "must begin with #/, since nothing is fetched; copy what it names "
            "into \"definitions\"");
  for (rest.remove_prefix(1); !rest.empty();) {
    const auto end = std::min(rest.find('/', 1), rest.size());
    const auto key = unescaped(rest.substr(1, end - 1));
    rest.remove_prefix(end);
    std::size_t i = SIZE_MAX;
    std::from_chars(key.data(), key.data() + key.size(), i);
    root =
      root.is_array() && i < root.size() ? root.as_array()[i] : root.find(key);
    if (root.is_undefined())
      at.refuse("the schema has no " + cited(key) + " there; define it");
  }
  return root;
}

/// ECMAScript's `\u4e00` is `\x{4e00}` in RE2.
std::string for_re2(std::string_view source) {
  std::string made;
  while (!source.empty()) {
    const bool is_code = source.starts_with("\\u") && source.size() >= 6;
    const auto piece = source.substr(0, is_code             ? 6
                                        : source[0] == '\\' ? 2
                                                            : 1);
    if (is_code)
      made.append("\\x{").append(piece.substr(2)).append("}");
    else
      made += piece;
    source.remove_prefix(piece.size());
  }
  return made;
}

class compiler {
public:
  /// Leaves the root as the first of `nodes`.
  compiler(value root, std::deque<node>& nodes) : root_{root}, nodes_{nodes} {}

  void run() {
    node_of(root_, {});
    // One after another, since references make chains of any length.
    for (std::size_t i = 0; i < origins_.size(); ++i)
      fill(nodes_[i], origins_[i].source, origins_[i].at);
    for (std::size_t i = 0; i < origins_.size(); ++i)
      chain_length(nodes_[i], 0, origins_[i].at);
  }

private:
  struct origin {
    value source;
    source_place at;
  };

  node& add(value source, const source_place& at) {
    origins_.push_back({source, at});
    return nodes_.emplace_back();
  }

  /// What is undefined allows everything.
  const node* node_of(value x, const source_place& at) {
    at.demand(x.is_map() || x.is_boolean() || x.is_undefined(),
              "must be a schema: an object, true or false");
    if (x.size() == 0)
      return &add(x, at);
    auto& known = by_source_[x.as_map().data()];
    if (known == nullptr)
      known = &add(x, at);
    return known;
  }

  void fill(node& to, value x, const source_place& at) {
    if (x.is_boolean() && !x.as_boolean())
      to.emplace_back();
    if (const auto ref = x.find("$ref"); !ref.is_undefined()) {
      const auto target = resolve(root_, ref, at / "$ref");
      to.push_back(
        {.is = all_of, .parts = {{node_of(target, {cited(ref.as_text())})}}});
      if (!reads_beside_references())
        return;
    }
    for (const auto name : of_other_drafts)
      if (!x.find(name).is_undefined())
        (at / name).refuse("is not a keyword of draft 4, 6 or 7; use the "
                           "keywords of those drafts");
    for (const auto& [name, is, concerns] : keywords) {
      constraint made{is, name, concerns, x.find(name)};
      if ((is == above || is == below) && made.argument.is_boolean()) // draft 4
        made.argument = made.argument.as_boolean()
                          ? x.find(is == above ? "minimum" : "maximum")
                          : value{};
      if (made.argument.is_undefined())
        continue;
      check_argument(is, made.argument, at / name);
      made.parts = parts_of(made, x, at);
      to.push_back(std::move(made));
    }
  }

  /// Drafts since 2019 do.
  bool reads_beside_references() const {
    const auto draft = root_.find("$schema");
    return draft.is_text()
           && draft.as_text().starts_with("https://json-schema.org/draft/20");
  }

  static void check_argument(keyword is, value x, const source_place& at) {
    switch (is) {
    case type:
      return at.demand(
        x.is_array() ? std::ranges::all_of(x.as_array(), is_type_name)
                     : is_type_name(x),
        "must be null, boolean, integer, number, string, array or object, in "
        "quotes, or a list of these");
    case enumeration:
    case all_of:
    case any_of:
    case one_of:
      return at.demand(x.is_array() && x.size() != 0,
                       "must be a list that is not empty");
    case minimum:
    case maximum:
    case above:
    case below:
      return at.demand(x.is_number(), "must be a number");
    case multiple_of:
      return at.demand(x.is_number() && x.as_floating() > 0,
                       "must be a number above 0");
    case min_size:
    case max_size:
      return at.demand(x.is_number() && x.as_floating() >= 0,
                       "must be 0 or more");
    case pattern:
      return at.demand(x.is_text(), "must be text");
    case unique_items:
      return at.demand(x.is_boolean(), "must be true or false");
    case required:
      return at.demand(x.is_array()
                         && std::ranges::all_of(x.as_array(), &value::is_text),
                       "must be a list of names");
    case properties:
    case pattern_properties:
    case dependencies:
      return at.demand(x.is_map(), "must be an object");
    default:
      return;
    }
  }

  std::vector<part> parts_of(const constraint& of, value in,
                             const source_place& at) {
    const auto under = [&](std::string_view key) {
      return part{node_of(in.find(key), at / key)};
    };
    switch (of.is) {
    case all_of:
    case any_of:
    case one_of:
      return listed(of.argument, at / of.name);
    case negation:
    case contains:
    case additional_properties:
    case property_names:
      return {under(of.name)};
    case condition:
      return {under("if"), under("then"), under("else")};
    case pattern:
      return {{.pattern = regex_of(of.argument.as_text(), at / of.name)}};
    case items: {
      if (!of.argument.is_array())
        return {under("items")};
      auto all = listed(of.argument, at / of.name);
      all.push_back(under("additionalItems"));
      return all;
    }
    case properties:
    case pattern_properties:
    case dependencies:
      return keyed(of, at / of.name);
    default:
      return {};
    }
  }

  std::vector<part> listed(value list, const source_place& at) {
    std::vector<part> all;
    for (const auto one : list.as_array())
      all.push_back({node_of(one, at / all.size())});
    return all;
  }

  std::vector<part> keyed(const constraint& of, const source_place& at) {
    std::vector<part> all;
    for (auto [key, one] : of.argument.as_map()) {
      if (of.is == dependencies && one.is_array())
        one = make_map(scratch_, {{"required", one}});
      all.push_back(
        {node_of(one, at / key), key,
         of.is == pattern_properties ? regex_of(key, at / key) : nullptr});
    }
    std::ranges::sort(all, {}, &part::key);
    return all;
  }

  std::shared_ptr<const RE2> regex_of(std::string_view source,
                                      const source_place& at) {
    auto& made = patterns_[source];
    if (made)
      return made;
    at.demand(patterns_.size() <= patterns_max && source.size() <= 1024,
              "a schema has at most 100 patterns of 1024 bytes; use fewer or "
              "shorter ones");
    RE2::Options options{RE2::Quiet};
    options.set_max_mem(1 << 20);
    made = std::make_shared<const RE2>(for_re2(source), options);
    if (!made->ok())
      at.refuse(cited(made->error())
                + "; use the syntax of RE2, which has no backreferences and no "
                  "lookaround");
    instructions_ += made->ProgramSize();
    at.demand(
      instructions_ <= instructions_max,
      "the patterns are too large; use maxLength for counts like {500}");
    return made;
  }

  /// Refuses a schema that comes back to itself without a step into the data.
  std::size_t chain_length(const node& of, std::size_t before,
                           const source_place& at) {
    const auto known = chains_.find(&of);
    std::size_t length = known == chains_.end() ? 0 : known->second;
    at.demand(before + length <= chain_max,
              "its $ref form a cycle, or pass through more than 128 schemas; "
              "refer back only from within \"properties\" or \"items\"");
    if (known != chains_.end())
      return length;
    for (const auto& x : of)
      if (x.concerns == value_kind::undefined || x.is == dependencies)
        for (const auto& next : x.parts)
          length =
            std::max(length, 1 + chain_length(*next.schema, before + 1, at));
    return chains_[&of] = length;
  }

  value root_;
  std::deque<node>& nodes_;
  std::deque<origin> origins_; ///< of each node
  arena scratch_;
  std::map<const member*, const node*> by_source_;
  std::map<const node*, std::size_t> chains_;
  std::map<std::string_view, std::shared_ptr<const RE2>> patterns_;
  int instructions_ = 0;
};

class compiled final : public schema {
public:
  explicit compiled(std::string_view source) {
    compiler{parse_source(source, memory_), nodes_}.run();
  }

  std::string_view type_name() const override { return "json"; }
  value decode(std::string_view bytes, std::string_view,
               workspace with) const override {
    const auto data = parse_json(bytes, with.memory);
    if (!data)
      data_place{}.refuse("is not JSON, or is nested too deeply");
    validate(nodes_.front(), *data, with.limits);
    return *data;
  }

  std::string encode(value data, std::string_view,
                     workspace with) const override {
    auto text = to_json(data);
    decode(text, {}, with); // as its reader will see it
    return text;
  }

private:
  arena memory_;
  std::deque<node> nodes_;
};

} // namespace

schema_ptr compile(std::string_view source) {
  return std::make_shared<compiled>(source);
}

} // namespace troupe::rules::sql::json_schema
