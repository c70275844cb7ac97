#pragma once
// The two kinds of `backup_place`.

#include "server/backup/backup_fence.hpp"
#include "server/backup/s3_backup.hpp"

#include <filesystem>
#include <utility>

namespace troupe::server {

/// A folder on a disk, which need not exist yet.
class disk_place final : public backup_place {
public:
  explicit disk_place(std::filesystem::path root) : root_(std::move(root)) {}

  std::string address() const override { return root_.string(); }
  base::result<std::vector<std::string>>
  list(const std::string& prefix) override;
  base::result<void> put(const std::string& name,
                         const std::string& content) override;
  base::result<bool> delete_backup(const std::string& name) override;

private:
  std::filesystem::path root_;
};

class bucket_place final : public backup_place {
public:
  /// @param client  outlives this object.
  bucket_place(net::drivers::s3_client& client, s3_folder folder)
    : client_(client),
      folder_(std::move(folder)) {}

  std::string address() const override { return folder_.address(); }
  base::result<std::vector<std::string>>
  list(const std::string& prefix) override;
  base::result<void> put(const std::string& name,
                         const std::string& content) override;
  base::result<bool> delete_backup(const std::string& name) override;

private:
  net::drivers::s3_client& client_;
  s3_folder folder_;
};

} // namespace troupe::server
