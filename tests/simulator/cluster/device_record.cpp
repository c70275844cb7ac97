#include "tests/simulator/cluster/device_record.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

/// A lost change stays visible until its key is used again.
constexpr std::uint64_t keys_per_section = 8;

std::string step_text(const execution_step& step) {
  return "execution " + std::to_string(step.first) + " with version "
         + std::to_string(step.second);
}

} // namespace

void device_record::violated(const char* invariant, const std::string& text) {
  seen_.violated(invariant, name_ + ": " + text);
}

std::pair<shadow_write, std::string>
device_record::next_write(const std::string& section) {
  const auto number = ++written_[section];
  const auto key = section.front() + std::to_string(number % keys_per_section);
  return {{key, number},
          "{\"" + section + "\":{\"" + key + "\":" + std::to_string(number)
            + "}}"};
}

void device_record::acknowledged(const shadow_write& write) {
  auto& known = facts_.values[write.key];
  known = std::max(known, write.number);
}

void device_record::expect_value(const shadow_values& values,
                                 const shadow_write& write,
                                 std::uint64_t version) {
  if (const auto found = values.find(write.key);
      found == values.end() || found->second < write.number)
    violated("D1", "version " + std::to_string(version) + " lacks the change "
                     + write.key + " = " + std::to_string(write.number));
}

void device_record::updated(const device_facts& before,
                            const shadow_write& write, std::uint64_t version) {
  ++seen_.judged.shadow_answers;
  if (version <= before.version
      || writes_.try_emplace(version, write).first->second != write)
    violated("D2", "the version " + std::to_string(version) + " repeats");
  // No request is sent twice.
  for (const auto& [other_version, other] : writes_)
    if (other == write && other_version != version)
      violated("D2", "one request has made the versions "
                       + std::to_string(other_version) + " and "
                       + std::to_string(version));
  for (auto later = states_.lower_bound(version); later != states_.end();
       ++later)
    expect_value(later->second, write, later->first);
  acknowledged(write);
  facts_.version = std::max(facts_.version, version);
}

void device_record::read(const device_facts& before, std::uint64_t version,
                         const shadow_values& values) {
  ++seen_.judged.shadow_answers;
  if (version < before.version)
    violated("D1", "version " + std::to_string(version) + " is read after "
                     + std::to_string(before.version));
  for (const auto& [key, number] : before.values)
    expect_value(values, {key, number}, version);
  for (const auto& [earlier_version, write] : writes_)
    if (earlier_version <= version)
      expect_value(values, write, version);
  if (states_.try_emplace(version, values).first->second != values)
    violated("D2", "version " + std::to_string(version) + " has two states");
  facts_.version = std::max(facts_.version, version);
}

void device_record::scratch_updated(const device_facts& before,
                                    std::uint64_t version) {
  ++seen_.judged.shadow_answers;
  if (version <= before.scratch_version)
    violated("D2", "the version " + std::to_string(version)
                     + " of a named shadow repeats");
  facts_.scratch_version = std::max(facts_.scratch_version, version);
}

void device_record::fails(const std::string& job, std::uint64_t number) {
  failed_.emplace(job, number);
}

void device_record::saw_execution(const device_facts& before,
                                  const std::string& job, execution_step step,
                                  std::int64_t queued_at_s) {
  ++seen_.judged.executions;
  const auto subject = job + " has " + step_text(step);
  if (const auto known = before.executions.find(job);
      known != before.executions.end() && step < known->second)
    violated("D3", subject + " after " + step_text(known->second));
  if (step.first > 1 && !failed_.contains({job, step.first - 1}))
    violated("D3", subject + ", although the one before has not failed");
  if (queued_at_s != 0
      && queued_at_s_.try_emplace({job, step.first}, queued_at_s).first->second
           != queued_at_s)
    violated("D3", subject + ", which was queued at two times");
  auto& highest = facts_.executions[job];
  highest = std::max(highest, step);
}

void device_record::got_command(std::uint64_t key, std::uint64_t call) {
  if (calls_.try_emplace(key, call).first->second != call)
    violated("D5", "two calls with the key " + std::to_string(key)
                     + " have published");
}

void device_record::saw_acknowledged_receipt(std::uint64_t key) {
  ++seen_.judged.receipts;
  if (!calls_.contains(key))
    violated("D5", "the command " + std::to_string(key)
                     + " is acknowledged, but has not arrived");
}

} // namespace troupe::simulator
