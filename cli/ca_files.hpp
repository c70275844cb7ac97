#pragma once
// The files of a certificate authority (CA): ca.pem, ca.key and crl.pem.

#include "net/certificate_authority.hpp"

#include <filesystem>

namespace troupe::cli {

inline constexpr unsigned ca_days = 3'650;
inline constexpr unsigned default_certificate_days = 825;

/// Begins an hour before `now`, because other machines' clocks may be behind.
net::certificate_authority::validity
valid_for(unsigned days, net::certificate_authority::time_point now);

/// @throws net::certificate_error  the files are damaged, or the CA has expired
/// @throws std::filesystem::filesystem_error  a file cannot be read
net::certificate_authority read_ca(const std::filesystem::path& directory);

/// Replaces a file. A new `.pem` file is public, and any other new file is not.
/// @throws std::filesystem::filesystem_error
void write_key_or_certificate(const std::filesystem::path& file,
                              const std::string& text);

} // namespace troupe::cli
