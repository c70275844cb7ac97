#include "rules/sql/message_check.hpp"

#include "rules/sql/schemas/schema_store.hpp"

namespace troupe::rules::sql {

namespace {

constexpr std::string_view check_is_too_costly =
  "the message needs too many steps or too much memory";

class stepped_context final : public system_context {
public:
  using system_context::system_context;

  bool grants_steps(std::size_t steps) override {
    return (taken_ += steps) <= message_check::steps_max;
  }

private:
  std::size_t taken_ = 0;
};

class schemas_of_check final : public schema_store {
public:
  explicit schemas_of_check(const message_check::schemas_by_name& all)
    : all_(all) {}

  schema_ptr find_schema(std::string_view name) const override {
    const auto found = all_.find(name);
    return found == all_.end() ? nullptr : found->second;
  }
  std::shared_ptr<external_registry>
  find_registry(std::string_view) const override {
    return nullptr;
  }

private:
  const message_check::schemas_by_name& all_;
};

} // namespace

std::optional<check_failure> message_check::run(const columns& input) const {
  thread_local arena memory;
  auto failure = query_ ? select(input, memory) : decode(input, memory);
  memory.reset();
  return failure;
}

std::optional<check_failure> message_check::decode(const columns& input,
                                                   arena& memory) const try {
  stepped_context world;
  budget limits{world};
  schema_->decode(input.get("payload", memory).as_text(), message_type_,
                  {memory, limits});
  return std::nullopt;
} catch (const evaluation_failure& error) {
  return check_failure{error.what()};
} catch (const std::exception&) {
  return check_failure{.reason = std::string{check_is_too_costly},
                       .is_judged = false};
}

std::optional<check_failure> message_check::select(const columns& input,
                                                   arena& memory) const {
  const schemas_of_check store{used_};
  stepped_context world{&store};
  std::vector<value> rows;
  auto done = query_->evaluate(input, world, memory, rows);
  if (done.verdict == verdict::passed)
    return std::nullopt;
  if (done.verdict == verdict::no_result)
    return check_failure{"the message does not meet the SQL's condition"};
  if (done.at_bound)
    return check_failure{.reason = std::string{check_is_too_costly},
                         .is_judged = false};
  return check_failure{"the SQL fails on this message", std::move(done.reason)};
}

} // namespace troupe::rules::sql
