// From a JSON Schema to its constraints.

#include "rules/sql/json.hpp"
#include "rules/sql/schemas/json_document.hpp"
#include "rules/sql/schemas/json_pattern.hpp"
#include "rules/sql/schemas/json_schema.hpp"
#include "rules/sql/schemas/places.hpp"

#include <algorithm>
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
/// A subschema is compiled once for each dynamic scope in which it is reached.
constexpr std::size_t scopes_max = 64;
constexpr std::size_t nodes_max = 100'000;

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
  {"prefixItems", items, value_kind::array},
  {"items", items, value_kind::array},
  {"contains", contains, value_kind::array},
  {"minContains", min_contains, value_kind::array},
  {"maxContains", max_contains, value_kind::array},
  {"uniqueItems", unique_items, value_kind::array},
  {"minProperties", min_size, value_kind::map},
  {"maxProperties", max_size, value_kind::map},
  {"required", required, value_kind::map},
  {"properties", properties, value_kind::map},
  {"patternProperties", pattern_properties, value_kind::map},
  {"additionalProperties", additional_properties, value_kind::map},
  {"propertyNames", property_names, value_kind::map},
  {"dependencies", dependencies, value_kind::map},
  {"dependentRequired", dependencies, value_kind::map},
  {"dependentSchemas", dependencies, value_kind::map},
  {"unevaluatedItems", unevaluated, value_kind::array},
  {"unevaluatedProperties", unevaluated, value_kind::map},
};

constexpr std::string_view extended_keywords[] = {
  "$dynamicRef",      "$recursiveRef",    "dependentRequired",
  "dependentSchemas", "maxContains",      "minContains",
  "prefixItems",      "unevaluatedItems", "unevaluatedProperties"};
/// To ignore these in a later draft would let wrong data through.
constexpr std::string_view draft_3_keywords[] = {"disallow", "divisibleBy",
                                                 "extends"};

void refuse_keywords(value source, std::span<const std::string_view> names,
                     const source_place& at, std::string_view why) {
  for (const auto name : names)
    if (!source.find(name).is_undefined())
      (at / name).refuse(why);
}

/// A keyword makes no constraint if its neighbour covers it, or if it lacks the
/// neighbour that it modifies.
bool makes_constraint(std::string_view name, value source) {
  if (name == "items")
    return source.find("prefixItems").is_undefined();
  if (name == "contains")
    return source.find("minContains").is_undefined();
  return (name != "minContains" && name != "maxContains")
         || !source.find("contains").is_undefined();
}

bool is_type_name(value x) {
  constexpr std::string_view names[] = {
    "null", "boolean", "integer", "number", "string", "array", "object"};
  return x.is_text() && std::ranges::count(names, x.as_text()) != 0;
}

class compiler {
public:
  /// Leaves the root as the first of `nodes`.
  compiler(value root, vocabulary known, pattern_syntax syntax, arena& memory,
           std::deque<node>& nodes)
    : document_{root, known},
      known_{known},
      syntax_{syntax},
      memory_{memory},
      nodes_{nodes} {}

  void run() {
    current_ = {&document_.outermost(), &*scopes_.emplace().first};
    node_of(current_.owner->root, {});
    // One after another, since references make chains of any length.
    for (std::size_t i = 0; i < origins_.size(); ++i) {
      current_ = origins_[i].reached;
      fill(nodes_[i], origins_[i].source, origins_[i].at);
    }
    for (std::size_t i = 0; i < origins_.size(); ++i)
      chain_length(nodes_[i], 0, origins_[i].at);
  }

private:
  /// For each dynamic anchor, the first resource with that anchor on the way
  /// from the root. A `$dynamicRef` thus has a fixed target in each scope.
  using dynamic_scope = std::map<std::string_view, const resource*>;

  struct position {
    const resource* owner;
    const dynamic_scope* scope;
  };
  struct origin {
    value source;
    source_place at;
    position reached;
  };

  node& add(value source, const source_place& at, position reached) {
    at.demand(
      nodes_.size() < nodes_max && scopes_.size() <= scopes_max,
      "the dynamic anchors combine in too many ways; use $anchor and $ref");
    origins_.push_back({source, at, reached});
    return nodes_.emplace_back();
  }

  position enter(const resource& owner) {
    if (owner.dynamic_anchors.empty())
      return {&owner, current_.scope};
    auto scope = *current_.scope;
    for (const auto name : owner.dynamic_anchors)
      scope.emplace(name, &owner);
    return {&owner, &*scopes_.insert(std::move(scope)).first};
  }

  /// What is undefined allows everything.
  const node* node_of(value x, const source_place& at) {
    return node_in(*current_.owner, x, at);
  }

  const node* node_in(const resource& parent, value x, const source_place& at) {
    at.demand(x.is_map() || x.is_boolean() || x.is_undefined(),
              "must be a schema: an object, true or false");
    if (x.size() == 0)
      return &add(x, at, current_);
    const auto reached = enter(document_.owner_of(x, parent));
    auto& known = by_source_[reached.scope][x.as_map().data()];
    if (known == nullptr)
      known = &add(x, at, reached);
    return known;
  }

  /// @returns whether `x` has the keyword `name`.
  bool add_reference(node& to, value x, std::string_view name,
                     const source_place& at) {
    const auto ref = x.find(name);
    if (ref.is_undefined())
      return false;
    auto target = document_.resolve(*current_.owner, ref, at / name);
    if (name != "$ref"
        && target.owner->dynamic_anchors.contains(target.fragment)
        && current_.scope->contains(target.fragment)) {
      target.owner = current_.scope->at(target.fragment);
      target.source = target.owner->anchors.at(target.fragment);
    }
    const part named{
      node_in(*target.owner, target.source, {cited(ref.as_text())})};
    to.push_back({.is = all_of, .parts = {named}});
    return true;
  }

  void fill(node& to, value x, const source_place& at) {
    if (x.is_boolean() && !x.as_boolean())
      to.emplace_back();
    const auto dialect = current_.owner->dialect;
    // Drafts before 2019 ignore the keywords beside `$ref`.
    if (add_reference(to, x, "$ref", at) && dialect < draft::v2019)
      return;
    if (known_ == vocabulary::basic)
      refuse_keywords(x, extended_keywords, at, "is not a basic keyword");
    else if (dialect == draft::v3 && x.is_map())
      x = from_draft_3(x, memory_);
    refuse_keywords(x, draft_3_keywords, at,
                    "is a keyword of draft 3; name that draft in $schema");
    add_reference(to, x, "$dynamicRef", at);
    add_reference(to, x, "$recursiveRef", at);
    for (const auto& [name, is, concerns] : keywords) {
      constraint made{is, name, concerns, x.find(name)};
      if ((is == above || is == below) && made.argument.is_boolean()) // draft 4
        made.argument = made.argument.as_boolean()
                          ? x.find(is == above ? "minimum" : "maximum")
                          : value{};
      if (made.argument.is_undefined() || !makes_constraint(name, x))
        continue;
      check_argument(is, made.argument, at / name);
      made.parts = parts_of(made, x, at);
      to.push_back(std::move(made));
    }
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
    case min_contains:
    case max_contains:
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
    case contains:
    case min_contains:
    case max_contains: {
      auto wanted = under("contains");
      wanted.evaluates = current_.owner->dialect != draft::v2019;
      return {wanted};
    }
    case negation:
    case unevaluated:
    case additional_properties:
    case property_names:
      return {under(of.name)};
    case condition:
      return {under("if"), under("then"), under("else")};
    case pattern:
      return {{.pattern = regex_of(of.argument.as_text(), at / of.name)}};
    case items: {
      const bool is_prefix = of.name == "prefixItems";
      if (!is_prefix && !of.argument.is_array())
        return {under("items")};
      (at / of.name)
        .demand(of.argument.is_array(), "must be a list of schemas");
      auto all = listed(of.argument, at / of.name);
      const auto* const rest = is_prefix ? "items" : "additionalItems";
      all.push_back(under(rest));
      all.back().evaluates = !in.find(rest).is_undefined();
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
        one = make_map(memory_, {{"required", one}});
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
    const auto found = compile_pattern(source, syntax_);
    made = found.regex;
    if (!made->ok())
      at.refuse(cited(made->error())
                + "; use the syntax of RE2, which has no backreferences and no "
                  "lookaround");
    instructions_ += found.size;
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

  document document_;
  vocabulary known_;
  pattern_syntax syntax_;
  arena& memory_;
  std::deque<node>& nodes_;
  std::deque<origin> origins_; ///< of each node
  std::set<dynamic_scope> scopes_;
  position current_{}; ///< of the node that is being filled
  std::map<const dynamic_scope*, std::map<const member*, const node*>>
    by_source_;
  std::map<const node*, std::size_t> chains_;
  std::map<std::string_view, std::shared_ptr<const RE2>> patterns_;
  int instructions_ = 0;
};

class compiled final : public schema {
public:
  compiled(std::string_view source, vocabulary known, pattern_syntax syntax) {
    compiler builder{parse_source(source, memory_), known, syntax, memory_,
                     nodes_};
    builder.run();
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

// Shards check shadows while they apply their log. A schema that an earlier
// release compiles must therefore keep its verdicts and its number of steps
// with `pattern_syntax::re2`.
schema_ptr compile(std::string_view source, pattern_syntax syntax) try {
  return std::make_shared<compiled>(source, vocabulary::basic, syntax);
} catch (const std::invalid_argument&) {
  return std::make_shared<compiled>(source, vocabulary::extended, syntax);
}

} // namespace troupe::rules::sql::json_schema
