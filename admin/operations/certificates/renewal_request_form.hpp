#pragma once
// The form of the request that a CA's HTTP service expects, and of its answer.

#include <string>
#include <vector>

namespace troupe::admin {

/// Each is a placeholder of `devices.renewal.body`. The defaults are samples
/// with which the setting is checked.
struct renewal_values {
  std::string csr = "x";
  std::string common_name = "x";
  std::string subject = "x";
  std::string organization = "x";
  std::string organizational_unit = "x";
  std::string current_certificate = "x";
  std::string kind = "x";
  std::string tenant = "x";
  std::string validity_seconds = "1";
};

/// Replaces `${unit_hash}` in a URL's path or query. Some CAs take O and OU
/// only from a role, whose name allows few characters.
std::string with_unit_hash(std::string target, const renewal_values& values);

/// Immutable and thread-safe.
class renewal_request_form {
public:
  /// @param body  empty: an object with a member for each placeholder
  /// @throws std::runtime_error  naming the wrong setting.
  renewal_request_form(std::vector<std::string> headers, std::string body,
                       std::string certificate_path);

  /// Lines `name: value`. @throws std::runtime_error  the token is malformed.
  std::string headers(const std::string& token) const;
  /// No value can change the structure of the JSON text.
  std::string body(const renewal_values& values) const;
  /// An answer that is not a JSON object is the certificate itself.
  /// @throws std::runtime_error  the object has no text at the path.
  std::string certificate_in(const std::string& answer) const;

private:
  std::vector<std::string> headers_;
  std::string body_;
  std::string certificate_path_;
};

} // namespace troupe::admin
