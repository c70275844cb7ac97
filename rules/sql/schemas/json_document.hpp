// Finds the part of a JSON Schema that a reference names.
#pragma once

#include "rules/sql/schemas/places.hpp"

#include <deque>
#include <map>
#include <set>

namespace troupe::rules::sql::json_schema {

/// `basic` has the keywords of drafts 4 to 7, and JSON Pointers from the root.
/// It is tried first, so that stored schemas keep their meaning.
enum class vocabulary : std::uint8_t { basic, extended };

enum class draft : std::uint8_t { v3, v4_to_7, v2019, v2020 };

/// The root schema, or a schema within it that has its own `$id`.
struct resource {
  std::string uri;
  value root;
  draft dialect = draft::v4_to_7;
  std::map<std::string_view, value> anchors{};
  /// `$recursiveAnchor` is the one with the empty name.
  std::set<std::string_view> dynamic_anchors{};
};

/// Borrows from the parsed schema.
class document {
public:
  struct target {
    value source;
    const resource* owner;
    std::string_view fragment; ///< without `#`
  };

  /// @throws std::invalid_argument
  document(value root, vocabulary known);
  document(const document&) = delete;
  document& operator=(const document&) = delete;

  const resource& outermost() const { return resources_.front(); }
  /// @param parent  owns a subschema that is below no known keyword.
  const resource& owner_of(value subschema, const resource& parent) const;
  /// @throws std::invalid_argument  the document does not contain the target.
  target resolve(const resource& from, value reference,
                 const source_place& at) const;

private:
  void add_subschema(value source, resource& parent, const source_place& at);
  resource& identify(value source, resource& parent, const source_place& at);
  void add_anchors(value source, resource& owner, const source_place& at);

  std::deque<resource> resources_;
  std::map<std::string, const resource*> by_uri_;
  std::map<const member*, const resource*> owners_;
  std::set<std::string_view> dynamic_names_;
};

} // namespace troupe::rules::sql::json_schema
