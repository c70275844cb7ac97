#pragma once
// Objects in one bucket of S3-compatible storage.

#include "base/result.hpp"
#include "net/drivers/http_client.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::net::drivers {

struct s3_options {
  /// With `aws_region`, and with the access key as user name and password.
  http_options http;
  /// Whether the bucket is in the path, instead of in the host name.
  bool path_style = true;
  /// Of each new object, as `http_request::headers`.
  std::string object_headers{};
  // Errors name the caller's settings:
  std::string address_settings = "url, region and path_style";
  std::string virtual_host_advice =
    "set path_style = false, and leave the bucket out of url";
};

/// Asks the storage for its buckets. A key that may not list them passes.
/// @throws failure  the storage does not answer, or refuses the key or the
/// time.
void check_s3_access(const s3_options& options, const std::stop_token& stop);

/// Each method repeats its request after a temporary failure, and blocks until
/// a stop is requested at most. A missing object is `not_found`, and every
/// other error is `unavailable`. One thread at a time.
class s3_client {
public:
  /// The largest `size` of `get`.
  static constexpr std::size_t get_max = std::size_t{16} << 20;

  s3_client(s3_options options, std::string bucket, std::stop_token stop);

  /// `s3://BUCKET/KEY`, for messages.
  std::string address_of(const std::string& key) const;

  base::result<void> put(const std::string& key, std::string body);
  /// Returns fewer bytes if the object ends before them.
  base::result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t size);
  /// A missing object is no error.
  base::result<void> remove(const std::string& key);
  /// Returns the keys that begin with `prefix`, and fails beyond 100 pages.
  base::result<std::vector<std::string>> list(const std::string& prefix);
  /// Lists the key, so it needs no permission to read the object.
  base::result<bool> exists(const std::string& key);

  /// Returns the ID of a new multipart upload.
  base::result<std::string> begin_upload(const std::string& key);
  /// Returns the ETag of the part. Parts are numbered from 1.
  base::result<std::string> put_part(const std::string& key,
                                     const std::string& upload,
                                     std::size_t number, std::string body);
  base::result<void> finish_upload(const std::string& key,
                                   const std::string& upload,
                                   const std::vector<std::string>& etags);
  /// Afterwards, the upload cannot be finished. A missing one is no error.
  base::result<void> abort_upload(const std::string& key,
                                  const std::string& upload);
  /// Aborts the unfinished uploads of all keys that begin with `prefix`.
  base::result<void> abort_uploads(const std::string& prefix);

  /// The error code with which the server has refused the last request for
  /// good, such as `AccessDenied`; otherwise empty.
  const std::string& refusal() const noexcept { return refusal_; }

private:
  /// @param query  is signed as it is written, so its parameters are encoded
  ///               and sorted, and each has a `=`.
  base::result<http_response>
  ask(const std::string& key, const std::string& query, http_request request);
  base::error malformed_response(const std::string& key) const;

  s3_options options_;
  std::string bucket_;
  std::stop_token stop_;
  std::optional<http_client> http_;
  std::string refusal_;
  bool pages_by_marker_ = false; ///< The server lacks ListObjectsV2.
  bool has_succeeded_ = false;   ///< for any request
};

} // namespace troupe::net::drivers
