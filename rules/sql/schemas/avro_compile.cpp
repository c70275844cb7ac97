// From the JSON of an Avro schema to its types.

#include "rules/sql/schemas/avro.hpp"
#include "rules/sql/schemas/places.hpp"

#include <algorithm>
#include <deque>
#include <set>

namespace troupe::rules::sql::avro {

namespace {

constexpr std::pair<std::string_view, kind> primitives[] = {
  {"null", kind::null},   {"boolean", kind::boolean}, {"int", kind::int32},
  {"long", kind::int64},  {"float", kind::float32},   {"double", kind::float64},
  {"bytes", kind::bytes}, {"string", kind::string}};

std::string_view name_in(value x, const source_place& at) {
  const auto fits = [](unsigned char c) {
    return c < 0x80 && (std::isalnum(c) != 0 || c == '_' || c == '.');
  };
  at.demand(x.is_text() && x.size() != 0 && x.size() <= 255
              && std::ranges::all_of(x.as_text(), fits),
            "must be a name of 1 to 255 letters, digits and _");
  return x.as_text();
}

std::span<const value> list_in(value x, const source_place& at) {
  at.demand(x.is_array(), "must be a list");
  return x.as_array();
}

std::string full_name(std::string_view name, std::string_view space) {
  return space.empty() || name.find('.') != std::string_view::npos
           ? std::string{name}
           : std::string{space} + '.' + std::string{name};
}

std::string_view namespace_of(std::string_view full) {
  const auto dot = full.rfind('.');
  return full.substr(0, dot == std::string_view::npos ? 0 : dot);
}

std::span<const value> symbols_in(value x, const source_place& at) {
  std::set<std::string_view> seen;
  for (const auto symbol : list_in(x, at)) {
    const auto here = at / seen.size();
    here.demand(seen.insert(name_in(symbol, here)).second,
                "appears twice; remove one");
  }
  return x.as_array();
}

class avro_schema final : public schema {
public:
  explicit avro_schema(std::string_view source) : source_{source} {
    for (const auto& [name, is] : primitives)
      named_[name] = &add(is, name);
    root_ = type_of(parse_source(source, memory_), {}, {});
  }

  std::string_view type_name() const override { return "avro"; }
  value decode(std::string_view bytes, std::string_view,
               workspace with) const override {
    return read(*root_, bytes, with);
  }
  std::string encode(value data, std::string_view,
                     workspace with) const override {
    return write(*root_, data, with.limits);
  }
  std::string_view avro_source() const override { return source_; }

private:
  type& add(kind is, std::string_view name) {
    return types_.emplace_back(type{is, name});
  }

  /// @param space  the namespace of what encloses it.
  const type* type_of(value x, std::string_view space, const source_place& at) {
    if (x.is_array())
      return union_of(x, space, at);
    const auto word = x.is_map() ? x.find("type") : x;
    at.demand(word.is_text(), "must be the name of a type, a list of types, or "
                              "an object whose \"type\" is a name");
    const auto name = word.as_text();
    if (x.is_map() && (name == "array" || name == "map")) {
      auto& made = add(name == "map" ? kind::map : kind::array, name);
      const auto* key = name == "map" ? "values" : "items";
      made.inner = {type_of(x.find(key), space, at / key)};
      return &made;
    }
    if (x.is_map() && (name == "record" || name == "enum" || name == "fixed"))
      return named_type_of(name, x, space, at);
    for (const auto& full : {full_name(name, space), std::string{name}})
      if (const auto found = named_.find(full); found != named_.end())
        return found->second;
    at.refuse("there is no type " + cited(name)
              + "; define it before it is used, or take null, boolean, int, "
                "long, float, double, bytes or string");
  }

  const type* union_of(value x, std::string_view space,
                       const source_place& at) {
    at.demand(x.size() != 0, "a union must have a type");
    auto& made = add(kind::choice, "union");
    std::set<std::string_view> seen;
    for (const auto one : x.as_array()) {
      const auto here = at / seen.size();
      here.demand(!one.is_array(), "is a union in a union; join the two");
      made.inner.push_back(type_of(one, space, here));
      here.demand(seen.insert(made.inner.back()->name).second,
                  "is in the union twice; remove one");
    }
    return &made;
  }

  const type* named_type_of(std::string_view word, value x,
                            std::string_view space, const source_place& at) {
    if (const auto own = x.find("namespace"); own.is_text())
      space = own.size() == 0 ? "" : name_in(own, at / "namespace");
    // As in EMQX, the outermost type needs no name.
    const auto name = at.pointer == "#" && x.find("name").is_undefined()
                        ? word
                        : name_in(x.find("name"), at / "name");
    auto& made = add(kind::record, memory_.copy(full_name(name, space)));
    at.demand(named_.emplace(made.name, &made).second,
              "defines its name a second time; write only the name here");
    if (word == "record") {
      add_fields(made, x.find("fields"), at / "fields");
    } else if (word == "enum") {
      made.is = kind::enumeration;
      made.symbols = symbols_in(x.find("symbols"), at / "symbols");
    } else {
      const auto size = x.find("size");
      made.is = kind::fixed;
      made.size = size.is_integer() ? size.as_integer() : SIZE_MAX;
      (at / "size").demand(made.size <= text_max, "must be 0 to 16777216");
    }
    return &made;
  }

  void add_fields(type& to, value list, const source_place& at) {
    std::set<std::string_view> seen;
    for (const auto one : list_in(list, at)) {
      const auto here = at / seen.size();
      const auto name = name_in(one.find("name"), here / "name");
      here.demand(seen.insert(name).second,
                  "has the name of another field; rename it");
      const auto* holds =
        type_of(one.find("type"), namespace_of(to.name), here / "type");
      to.fields.push_back({name, holds, one.find("default")});
      std::set<const type*> visited;
      here.demand(!always_holds(*holds, to, visited),
                  "makes the record contain itself without end; put the type "
                  "into a union with null");
    }
  }

  static bool always_holds(const type& outer, const type& record,
                           std::set<const type*>& visited) {
    return &outer == &record
           || (visited.insert(&outer).second
               && std::ranges::any_of(outer.fields, [&](const field& x) {
                    return always_holds(*x.holds, record, visited);
                  }));
  }

  std::string source_;
  arena memory_;
  std::deque<type> types_;
  std::map<std::string_view, const type*> named_;
  const type* root_ = nullptr;
};

} // namespace

schema_ptr compile(std::string_view source) {
  return std::make_shared<avro_schema>(source);
}

} // namespace troupe::rules::sql::avro
