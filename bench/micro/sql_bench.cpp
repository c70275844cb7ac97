// A rule over the text of a payload, and the same filter by libjq in process.

#include "rules/sql/statement.hpp"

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

} // namespace

BENCHMARK(evaluate_rule);
BENCHMARK(evaluate_jq);
BENCHMARK(call_jq_from_rule)->UseRealTime();
