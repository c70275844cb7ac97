// A rule over the text of a payload, the same filter by libjq in process, and
// the check of a schema validation.

#include "rules/sql/message_check.hpp"
#include "rules/sql/schemas/schema.hpp"

#include <benchmark/benchmark.h>

extern "C" {
#include <jq.h>
}

namespace {

using namespace troupe::rules::sql;

constexpr std::size_t payload_count = 8;

/// They differ, since a payload that comes twice in a row is parsed only once.
std::vector<std::string> make_payloads() {
  std::vector<std::string> payloads;
  for (std::size_t i = 1; i <= payload_count; ++i)
    payloads.push_back(
      R"({"temp":31.)" + std::to_string(i)
      + R"(,"code":"12","door":null,"ok":true,"site":"bj",)"
        R"("pos":[39.9,116.4],"cells":[{"id":1,"v":3.3},{"id":2,"v":2.9}],)"
        R"("ts":1700000000,"cash-box":{"level":7},"end":5,"inner":"{\"x\":4}"})");
  return payloads;
}

void report(benchmark::State& state, std::int64_t outputs) {
  if (outputs != state.iterations())
    state.SkipWithError("not every message has passed");
  state.SetItemsProcessed(outputs);
}

void evaluate_statement(benchmark::State& state, std::string_view sql) {
  const auto rule = statement::parse(sql);
  const auto payloads = make_payloads();
  member message[] = {{"payload", {}}, {"clientid", value::text("atm-3")}};
  const map_columns input{value::map(message)};
  system_context world;
  arena memory;
  std::vector<value> outputs;
  std::size_t passed = 0;
  for ([[maybe_unused]] const auto iteration : state) {
    message[0].value = value::text(payloads[passed % payload_count]);
    memory.reset();
    rule.evaluate(input, world, memory, outputs);
    passed += outputs.size();
  }
  report(state, passed);
}

void evaluate_rule(benchmark::State& state) {
  evaluate_statement(
    state, R"(SELECT payload.temp AS t, clientid FROM "bank/#" WHERE t > 30)");
}

/// Through the child process, whose time only the wall clock shows.
void call_jq_from_rule(benchmark::State& state) {
  evaluate_statement(state, "FOREACH jq('.temp | select(. > 30)', payload) AS "
                            "t DO t, clientid FROM 'bank/#'");
}

void evaluate_jq(benchmark::State& state) {
  const auto payloads = make_payloads();
  auto* program = jq_init();
  jq_compile(program, R"({t: .temp, clientid: "atm-3"} | select(.t > 30))");
  std::size_t passed = 0;
  for ([[maybe_unused]] const auto iteration : state) {
    const auto& payload = payloads[passed % payload_count];
    jq_start(program, jv_parse_sized(payload.data(), payload.size()), 0);
    for (auto output = jq_next(program); jv_is_valid(output) != 0;
         output = jq_next(program)) {
      jv_free(output);
      ++passed;
    }
  }
  jq_teardown(&program);
  report(state, passed);
}

/// The schema constrains every field of a payload of 256 bytes.
void validate_json(benchmark::State& state) {
  const message_check check{compile_schema("json", R"({
    "type": "object", "additionalProperties": false,
    "required": ["temp", "code", "site", "cells", "ts"],
    "properties": {
      "temp": {"type": "number", "minimum": -40, "maximum": 90},
      "code": {"type": "string", "maxLength": 8},
      "door": {"type": ["string", "null"]},
      "ok": {"type": "boolean"},
      "site": {"enum": ["sh", "gz", "bj"]},
      "pos": {"type": "array", "items": {"type": "number"}},
      "cells": {"type": "array", "items": {
        "type": "object", "required": ["id", "v"],
        "properties": {"id": {"type": "integer"}, "v": {"type": "number"}}}},
      "ts": {"type": "integer", "minimum": 0},
      "cash-box": {"type": "object", "required": ["level"]},
      "end": {"type": "integer"},
      "inner": {"type": "string"},
      "note": {"type": "string"}}})"),
                            ""};
  auto payloads = make_payloads();
  for (auto& payload : payloads) {
    payload.pop_back();
    payload += R"(,"note":")";
    payload.resize(254, 'x');
    payload += "\"}";
  }
  member message[] = {{"payload", {}}};
  const map_columns input{value::map(message)};
  std::size_t passed = 0;
  for ([[maybe_unused]] const auto iteration : state) {
    message[0].value = value::text(payloads[passed % payload_count]);
    passed += check.run(input) ? 0 : 1;
  }
  report(state, passed);
}

} // namespace

BENCHMARK(evaluate_rule);
BENCHMARK(evaluate_jq);
BENCHMARK(validate_json);
BENCHMARK(call_jq_from_rule)->UseRealTime();
