// Comparing a value with the constraints of a JSON Schema.

#include "rules/sql/convert.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/pattern_search.hpp"
#include "rules/sql/schemas/json_schema.hpp"
#include "rules/sql/schemas/places.hpp"

#include <algorithm>
#include <cassert>
#include <cfloat>
#include <cmath>
#include <re2/re2.h>

namespace troupe::rules::sql::json_schema {

namespace {

using enum keyword;

/// Schemas within schemas, which take room on the stack.
constexpr std::size_t nesting_max = 512;
/// Bytes of text times instructions: a match cannot be interrupted.
constexpr std::size_t match_steps_max = 200'000'000;

bool has_type(value x, std::string_view name) {
  if (x.is_number())
    return name == "number"
           || (name == "integer"
               && std::trunc(x.as_floating()) == x.as_floating());
  return name
         == (x.is_text()      ? "string"
             : x.is_map()     ? "object"
             : x.is_array()   ? "array"
             : x.is_boolean() ? "boolean"
                              : "null");
}

bool is_multiple(value x, value of) {
  if (x.is_integer() && of.is_integer())
    return x.as_integer() % of.as_integer() == 0;
  if (x.is_big_integer() && of.is_integer()) {
    __extension__ __int128 rest = 0;
    for (const char digit : x.as_text().substr(x.as_floating() < 0 ? 1 : 0))
      rest = (10 * rest + (digit - '0')) % of.as_integer();
    return rest == 0;
  }
  // 0.3 is a multiple of 0.1, though the nearest floats are not.
  const auto times = x.as_floating() / of.as_floating();
  return std::abs(times - std::round(times))
         <= 2 * DBL_EPSILON * std::abs(times);
}

/// Of a text, its characters.
double size_of(value x) {
  const auto begins = [](unsigned char c) { return (c & 0xc0) != 0x80; };
  return x.is_text()
           ? static_cast<double>(std::ranges::count_if(x.as_text(), begins))
           : static_cast<double>(x.size());
}

/// The same for 1 and 1.0, and for maps in any order.
std::size_t hash_of(value x, budget& limits) {
  constexpr std::hash<std::string_view> of_text;
  limits.spend(x.size());
  if (x.is_number())
    return std::hash<double>{}(x.as_floating());
  if (x.is_text())
    return of_text(x.as_text());
  std::size_t sum = x.is_boolean() && x.as_boolean() ? 1 : 2;
  if (x.is_array())
    for (const auto item : x.as_array())
      sum = 31 * sum + hash_of(item, limits);
  if (x.is_map())
    for (const auto& [key, item] : x.as_map()) {
      limits.spend(key.size());
      sum += (of_text(key) | 1) * (hash_of(item, limits) + 1);
    }
  return sum;
}

const part* part_named(const constraint& in, std::string_view key) {
  const auto at = std::ranges::lower_bound(in.parts, key, {}, &part::key);
  return at != in.parts.end() && at->key == key ? &*at : nullptr;
}

std::string complaint(const constraint& of) {
  if (of.is == never)
    return "is not allowed by the schema";
  return "does not meet \"" + std::string{of.name}
         + "\": " + cited(to_json(of.argument));
}

/// For each item or member of one value, whether a keyword has evaluated it.
/// Functions take null while no `unevaluated` constraint asks for that.
using evaluated_set = std::vector<bool>;

void mark_evaluated(evaluated_set* seen, std::size_t index) {
  if (seen != nullptr)
    (*seen)[index] = true;
}

class validator {
public:
  explicit validator(budget& limits) : limits_{limits} {}

  /// Throws `mismatch` in the place of false, unless it is called by `tries`.
  /// `seen` changes only if the value fits.
  bool fits(const node& by, value x, const data_place& at,
            evaluated_set* seen = nullptr) {
    const bool tracks = seen != nullptr
                        || (!by.empty() && by.back().is == unevaluated
                            && (x.is_array() || x.is_map()));
    return tracks ? fits_tracked(by, x, at, seen)
                  : meets_all(by, x, at, nullptr);
  }

private:
  /// A schema does not see what its parents and siblings have evaluated.
  bool fits_tracked(const node& by, value x, const data_place& at,
                    evaluated_set* seen) {
    limits_.spend(x.size());
    evaluated_set own(x.size());
    if (!meets_all(by, x, at, &own))
      return false;
    for (std::size_t i = 0; i < own.size(); ++i)
      if (own[i])
        mark_evaluated(seen, i);
    return true;
  }

  bool meets_all(const node& by, value x, const data_place& at,
                 evaluated_set* seen) {
    if (++nesting_ > nesting_max)
      fail("the data is nested too deeply for this schema");
    limits_.spend(0);
    const auto kind = x.is_number() ? value_kind::floating : x.kind();
    const auto broken = std::ranges::find_if(by, [&](const constraint& c) {
      return (c.concerns == value_kind::undefined || c.concerns == kind)
             && !meets(c, by, x, at, seen);
    });
    --nesting_;
    if (broken != by.end() && trials_ == 0)
      at.refuse(complaint(*broken));
    return broken == by.end();
  }

  bool tries(const part& by, value x, const data_place& at,
             evaluated_set* seen = nullptr) {
    ++trials_;
    const bool does = fits(*by.schema, x, at, seen);
    --trials_;
    return does;
  }

  bool meets(const constraint& c, const node& of, value x, const data_place& at,
             evaluated_set* seen) {
    limits_.spend(x.size() + c.argument.size());
    const auto equals = [&](value y) {
      return std::is_eq(order(x, y, limits_));
    };
    const auto is_of = [&](value name) { return has_type(x, name.as_text()); };
    const auto passes = [&](const part& by) { return tries(by, x, at, seen); };
    switch (c.is) {
    case never:
      return false;
    case type:
      return c.argument.is_text()
               ? is_of(c.argument)
               : std::ranges::any_of(c.argument.as_array(), is_of);
    case enumeration:
      return std::ranges::any_of(c.argument.as_array(), equals);
    case constant:
      return equals(c.argument);
    case all_of:
      return std::ranges::all_of(
        c.parts, [&](const part& by) { return fits(*by.schema, x, at, seen); });
    case any_of:
      return seen == nullptr ? std::ranges::any_of(c.parts, passes)
                             : std::ranges::count_if(c.parts, passes) != 0;
    case one_of:
      return std::ranges::count_if(c.parts, passes) == 1;
    case negation:
      return !tries(c.parts[0], x, at);
    case condition:
      return fits(*c.parts[passes(c.parts[0]) ? 1 : 2].schema, x, at, seen);
    case minimum:
      return std::is_gteq(order(x, c.argument, limits_));
    case maximum:
      return std::is_lteq(order(x, c.argument, limits_));
    case above:
      return std::is_gt(order(x, c.argument, limits_));
    case below:
      return std::is_lt(order(x, c.argument, limits_));
    case multiple_of:
      return is_multiple(x, c.argument);
    case min_size:
      return size_of(x) >= c.argument.as_floating();
    case max_size:
      return size_of(x) <= c.argument.as_floating();
    case pattern:
      return matches(c.parts[0], x.as_text());
    case items:
      return items_fit(c.parts, x.as_array(), at, seen);
    case contains:
      return contains_at_least(1, c.parts[0], x, at, seen);
    case min_contains:
      return contains_at_least(c.argument.as_floating(), c.parts[0], x, at,
                               seen);
    case max_contains:
      return !contains_at_least(std::floor(c.argument.as_floating()) + 1,
                                c.parts[0], x, at, nullptr);
    case unevaluated:
      assert(seen != nullptr);
      return rest_fits(c.parts[0], x, at, *seen);
    case unique_items:
      return !c.argument.as_boolean() || are_unique(x.as_array());
    case required:
      return has_all(c.argument.as_array(), x, at);
    default:
      return std::ranges::all_of(x.as_map(), [&](const member& one) {
        return member_meets(c, of, x, one, at, seen);
      });
    }
  }

  bool member_meets(const constraint& c, const node& of, value map,
                    const member& one, const data_place& at,
                    evaluated_set* seen) {
    const auto index = static_cast<std::size_t>(&one - map.as_map().data());
    switch (c.is) {
    case property_names:
      return tries(c.parts[0], value::text(one.key), at);
    case pattern_properties:
      return std::ranges::all_of(c.parts, [&](const part& by) {
        if (!matches(by, one.key))
          return true;
        mark_evaluated(seen, index);
        return fits(*by.schema, one.value, at.field("*"));
      });
    case additional_properties:
      mark_evaluated(seen, index);
      return declares(of, one.key) || tries(c.parts[0], one.value, at);
    default:
      const auto* by = part_named(c, one.key);
      if (by == nullptr)
        return true;
      if (c.is == dependencies)
        return fits(*by->schema, map, at, seen);
      mark_evaluated(seen, index);
      return fits(*by->schema, one.value, at.field(by->key));
    }
  }

  bool declares(const node& in, std::string_view key) {
    const auto takes = [&](const part& x) { return matches(x, key); };
    return std::ranges::any_of(in, [&](const constraint& c) {
      return (c.is == properties && part_named(c, key) != nullptr)
             || (c.is == pattern_properties
                 && std::ranges::any_of(c.parts, takes));
    });
  }

  bool has_all(std::span<const value> names, value map, const data_place& at) {
    return std::ranges::all_of(names, [&](value name) {
      limits_.spend(map.size());
      const bool has = !map.find(name.as_text()).is_undefined();
      if (!has && trials_ == 0)
        at.field(name.as_text()).refuse("is missing");
      return has;
    });
  }

  bool matches(const part& by, std::string_view text) {
    const auto steps = text.size() * by.pattern->ProgramSize();
    if (steps > match_steps_max) {
      limits_.spend(steps); // For a validation, the text is not judged.
      fail("a text is too long for a pattern of this size; add a maxLength");
    }
    return search_within(limits_, *by.pattern, text);
  }

  bool items_fit(std::span<const part> by, std::span<const value> all,
                 const data_place& at, evaluated_set* seen) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const auto& wanted = by[std::min(i, by.size() - 1)];
      if (!fits(*wanted.schema, all[i], at.item(i)))
        return false;
      if (wanted.evaluates)
        mark_evaluated(seen, i);
    }
    return true;
  }

  bool contains_at_least(double count, const part& by, value list,
                         const data_place& at, evaluated_set* seen) {
    if (!by.evaluates)
      seen = nullptr;
    for (std::size_t i = 0; i < list.size() && (count > 0 || seen != nullptr);
         ++i)
      if (tries(by, list.as_array()[i], at)) {
        mark_evaluated(seen, i);
        --count;
      }
    return count <= 0;
  }

  bool rest_fits(const part& by, value x, const data_place& at,
                 evaluated_set& seen) {
    for (std::size_t i = 0; i < x.size(); ++i) {
      if (!seen[i]
          && !tries(by, x.is_array() ? x.as_array()[i] : x.as_map()[i].value,
                    at))
        return false;
      seen[i] = true;
    }
    return true;
  }

  bool are_unique(std::span<const value> all) {
    if (all.size() > schema_values_max)
      fail("an array is too long for uniqueItems; add a maxItems");
    std::multimap<std::size_t, value> seen;
    for (const auto x : all) {
      const auto hash = hash_of(x, limits_);
      for (auto [at, end] = seen.equal_range(hash); at != end; ++at) {
        limits_.spend(0);
        if (std::is_eq(order(x, at->second, limits_)))
          return false;
      }
      seen.emplace(hash, x);
    }
    return true;
  }

  budget& limits_;
  std::size_t nesting_ = 0;
  std::size_t trials_ = 0; ///< calls of `tries` that have not returned
};

} // namespace

void validate(const node& by, value data, budget& limits) {
  validator{limits}.fits(by, data, {});
}

} // namespace troupe::rules::sql::json_schema
