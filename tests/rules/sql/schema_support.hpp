// A registry with one schema, which is called `s`.
#pragma once

#include "rules/sql/schemas/schema_store.hpp"
#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

namespace troupe::test {

struct schema_fixture : rule_fixture, rules::sql::schema_store {
  schema_fixture() { world.registry = this; }

  rules::sql::schema_ptr find_schema(std::string_view name) const override {
    return name == "s" ? defined : nullptr;
  }
  std::shared_ptr<rules::sql::external_registry>
  find_registry(std::string_view) const override {
    return external;
  }

  void define(std::string_view type, std::string_view source) {
    defined = rules::sql::compile_schema(type, source, imports);
  }
  void check_refused(std::string_view type, std::string_view source,
                     const std::string& part) try {
    define(type, source);
    BOOST_ERROR("not refused: " << source.substr(0, 200));
  } catch (const std::invalid_argument& e) {
    check_answer(std::string{"refused: "} + e.what(), "refused: " + part);
  }

  std::string decoded(const std::string& hex) {
    message.payload = hex;
    return value_of("schema_decode('s', hexstr2bin(payload)" + more + ")");
  }
  std::string encoded(const std::string& json) {
    message.payload = json;
    const auto hex = value_of(
      "bin2hexstr(schema_encode('s', json_decode(payload)" + more + "))");
    return hex.starts_with('"') ? hex.substr(1, hex.size() - 2) : hex;
  }
  /// Also that each prefix, and each change of a digit, has an answer.
  void check_both_ways(const std::string& json, const std::string& hex) {
    BOOST_TEST(decoded(hex) == json);
    BOOST_TEST(encoded(json) == hex);
    for (std::size_t i = 0; i < hex.size(); ++i)
      for (const auto& damaged :
           {hex.substr(0, i / 2 * 2), std::string{hex}.replace(i, 1, "F"),
            std::string{hex}.replace(i, 1, "3")}) {
        message.payload = damaged;
        const auto said =
          value_of("schema_check('s', hexstr2bin(payload)" + more + ")");
        BOOST_TEST((said == "true" || said == "false"),
                   damaged << ": " << said);
      }
  }

  rules::sql::schema_imports imports;
  rules::sql::schema_ptr defined;
  std::shared_ptr<rules::sql::external_registry> external;
  std::string more; ///< arguments behind the data
};

} // namespace troupe::test
