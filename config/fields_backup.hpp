#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of scheduled backups.
namespace troupe::config {

template <>
inline constexpr std::string_view about<backup> =
  "Scheduled backups. They stay in `storage.backup_dir` unless `[backup.s3]` "
  "is set.";

template <>
inline const auto fields<backup> = field_list{
  field{&backup::schedule,
        "schedule",
        {0, 64, "bytes"},
        reload::hot,
        "A time of day with its offset from UTC, such as `02:30+08:00`, or an "
        "interval such as `6h`, which counts from midnight UTC. If this is "
        "empty, no backups are scheduled."},
  field{&backup::keep,
        "keep",
        {1, 365, "backups"},
        reload::hot,
        "How many scheduled backups are kept. Older ones are deleted after a "
        "new one has succeeded."},
  field{&backup::allow_unencrypted, "allow_unencrypted", reload::hot,
        "Whether a node without storage.encryption_key_file may upload "
        "backups, or make scheduled ones although other nodes have a key."}};

template <>
inline constexpr std::string_view about<backup_s3> =
  "The S3-compatible storage to which scheduled backups are uploaded, and from "
  "which `troupe restore` downloads them.";

template <>
inline const auto fields<backup_s3> = field_list{
  field{&backup_s3::url,
        "url",
        {0, 4'096, "bytes"},
        reload::hot,
        "The address of the storage without the bucket, such as "
        "`https://s3.example.org:9000`."},
  field{&backup_s3::bucket,
        "bucket",
        {0, 63, "bytes"},
        reload::hot,
        "The name of the bucket, which must exist."},
  field{&backup_s3::prefix,
        "prefix",
        {0, 128, "bytes"},
        reload::hot,
        "The folder in the bucket, such as `troupe/production`."},
  field{&backup_s3::region,
        "region",
        {1, 63, "bytes"},
        reload::hot,
        "The region for which requests are signed."},
  field{&backup_s3::path_style, "path_style", reload::hot,
        "Whether requests have the bucket in their path. Otherwise the bucket "
        "precedes the host name."},
  field{&backup_s3::access_key_id,
        "access_key_id",
        {0, 256, "bytes"},
        reload::hot,
        "The ID of the access key."},
  secret(field{&backup_s3::secret_access_key,
               "secret_access_key",
               {0, 4'096, "bytes"},
               reload::hot,
               "The secret of the access key, or `file://PATH` for the content "
               "of a file."}),
  field{&backup_s3::tls_verify, "ssl.verify", reload::hot,
        "Whether the server's certificate and its name are verified, if url "
        "begins with `https://`."},
  field{&backup_s3::cacertfile,
        "ssl.cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the CAs to trust instead of the system's."},
  field{&backup_s3::certfile,
        "ssl.certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the certificate to present to the server."},
  field{&backup_s3::keyfile,
        "ssl.keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of that certificate's key."}};

} // namespace troupe::config
