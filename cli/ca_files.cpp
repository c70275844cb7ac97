#include "cli/ca_files.hpp"

#include "base/text_file.hpp"
#include "base/whole_file.hpp"

namespace troupe::cli {

net::certificate_authority::validity
valid_for(unsigned days, net::certificate_authority::time_point now) {
  return {now - std::chrono::hours{1}, now + std::chrono::hours{24} * days};
}

net::certificate_authority read_ca(const std::filesystem::path& directory) {
  const auto text_of = [&](const char* name) {
    try {
      return base::read_text_file(directory / name, 64U << 20U);
    } catch (const base::wrong_encoding& why) {
      throw net::certificate_error(why.what());
    }
  };
  try {
    auto ca = net::certificate_authority::read(
      {text_of("ca.pem"), text_of("ca.key")}, text_of("crl.pem"));
    if (ca.good_until() <= std::chrono::system_clock::now())
      throw net::certificate_error(
        "it has expired; create a new one in another directory");
    return ca;
  } catch (const net::certificate_error& e) {
    throw net::certificate_error("the certificate authority in "
                                 + directory.string()
                                 + " cannot be used: " + e.what());
  }
}

void write_key_or_certificate(const std::filesystem::path& file,
                              const std::string& text) {
  const bool is_new = !std::filesystem::exists(file);
  base::replace_file(file, text);
  if (is_new && file.extension() == ".pem")
    std::filesystem::permissions(file, std::filesystem::perms{0644});
}

} // namespace troupe::cli
