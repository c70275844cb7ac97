#pragma once
// The answers and notifications on the jobs topics, in the form of AWS IoT.

#include "devices/execution_policy.hpp"
#include "devices/job_payload.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::devices {

/// Executions in progress, and then queued ones; the oldest of each first.
using pending_executions = std::vector<const execution*>;

/// Writes messages for one device. It borrows `executions`.
class job_messages {
public:
  explicit job_messages(const device_executions& executions,
                        std::optional<std::string> client_token = {})
    : executions_(executions),
      client_token_(std::move(client_token)) {}

  /// @param state  if it is not null, the message has its `executionState`.
  answer rejected(const job_refusal& refusal,
                  const execution* state = nullptr) const;
  answer listed(const pending_executions& pending) const;
  /// @param subject  null: there is no next execution.
  answer described(const execution* subject, bool with_document) const;
  answer updated(const execution& subject, bool with_state,
                 bool with_document) const;

  answer notify(const pending_executions& pending) const;
  answer notify_next(const pending_executions& pending) const;

private:
  /// Adds `timestamp` and `clientToken` to a JSON object.
  answer finish(answer_kind kind, std::string object) const;
  std::string offers_of(const pending_executions& pending,
                        std::size_t limit) const;
  void add_document(std::string& object, const execution& subject) const;

  const device_executions& executions_;
  std::optional<std::string> client_token_;
};

} // namespace troupe::devices
