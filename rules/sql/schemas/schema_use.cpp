#include "rules/sql/schemas/schema_use.hpp"

#include "rules/sql/schemas/places.hpp"

namespace troupe::rules::sql {

std::string schema_use::why_missing() const {
  return needs == kind::registry
           ? "there is no external registry " + cited(name)
               + "; create it with POST /schema_registry_external"
           : "there is no schema " + cited(name)
               + "; create it with POST /schema_registry";
}

std::string schema_use::wrong_with(const schema& found) const {
  if (needs == kind::avro_schema && found.avro_source().empty())
    return "schema " + name + " must be of the type avro to be tagged";
  const auto why = message ? found.wrong_with(*message) : "";
  return why.empty() ? why : "schema " + name + ' ' + why;
}

} // namespace troupe::rules::sql
