#pragma once
// `${clientid}` and the others, which stand in a rule's filters for what is
// known of the client.

#include "auth/identity.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth {

enum class placeholder : std::uint8_t {
  client_id,
  user_name,
  cert_common_name,
  cert_subject,
  peerhost,
  listener,
  zone,
  client_attribute, ///< `${client_attrs.NAME}`, which is not in the list below
};
inline constexpr std::size_t placeholder_count = 7;

/// Their names between `${` and `}`, as in EMQX, in the order above.
extern const std::array<std::string_view, placeholder_count> placeholder_names;

/// A placeholder of a topic filter or mountpoint, found by its name.
std::optional<placeholder> placeholder_named(std::string_view name);

/// The value of `${name}` in a request to a back end. These have the
/// placeholders of topic filters, and also `peerport`, `cert_pem`, `proto_name`
/// and `mountpoint`. A missing value is empty text.
/// @returns nothing if there is no such placeholder, whatever `who` is.
std::optional<std::string> placeholder_text(std::string_view name,
                                            const identity& who);

/// What the placeholders stand for with one client; looks at each only when it
/// is asked for. Borrows the identity. For one decision on one thread.
class placeholder_values {
public:
  explicit placeholder_values(const identity& who) : who_{&who} {}

  struct value {
    std::string_view text;
    /// Not empty, and nothing in it that means something in a filter: `+`,
    /// `#`, `/`, U+0000.
    bool usable = false;
  };
  /// @param name  as written between `${` and `}`; it selects the attribute.
  value of(placeholder which, std::string_view name);

private:
  std::string_view text_of(placeholder which, std::string_view name);

  const identity* who_;
  std::array<value, placeholder_count> values_;
  std::array<bool, placeholder_count> known_{};
  std::string peerhost_;
};

/// `text` with the client's values for its placeholders, such as a listener's
/// mountpoint.
/// @returns none if one of them is not usable, or would begin the text with a
///          `$`: `${clientid}/` must not give `$SYS/` to a client of that name.
/// @param path_attributes  the attributes that may be empty or have several
///          levels. Such a one must be the last placeholder, so that no name of
///          the client adds a level of somebody else's value. The result must
///          then be empty or end with a slash.
std::optional<std::string> filled(std::string_view text, const identity& who,
                                  std::span<const std::string> path_attributes);

/// One level of a filter with placeholders in it: `dev-${clientid}`.
struct level_template {
  struct part {
    std::optional<placeholder> what; ///< none: `text` is meant
    std::string text;                ///< or the name of the placeholder
  };
  std::vector<part> parts; ///< at least one is a placeholder

  /// Whether the client's values may be put in. As the first level it must
  /// not begin with a `$` from the client: `${clientid}/#` would give
  /// `$SYS/#` to one who calls himself so.
  bool usable(placeholder_values& values, bool first_level) const;
  /// Whether `level` is what the template gives; for usable ones.
  bool gives(std::string_view level, placeholder_values& values) const;
  /// Whether what it gives begins with a `$`, if usable as the first level.
  bool begins_with_dollar() const {
    return !parts[0].what && parts[0].text.starts_with('$');
  }
};

} // namespace troupe::auth
