#include "server/backup/backup_metrics.hpp"

namespace troupe::server {

namespace {

void add_schedule_metrics(std::vector<metric>& to) {
  using stats = backup_stats::of_schedule;
  const auto add_gauge = [&](const char* name, const char* help, auto member,
                             double divide_by) {
    to.push_back(plain_metric(
      std::string{"troupe_backup_schedule_"} + name, metric_type::gauge, help,
      [=](const observation& of) {
        return static_cast<double>(of.backups.schedule.*member) / divide_by;
      }));
  };
  add_gauge("interval_seconds",
            "Time between two scheduled backups, or 0 without a schedule",
            &stats::period_ms, 1e3);
  add_gauge("last_success_timestamp_seconds",
            "Unix time at which the last successful scheduled backup began, "
            "or 0",
            &stats::last_started_ms, 1e3);
  add_gauge("failures",
            "Scheduled backups that have failed on any node since the last "
            "success",
            &stats::failures, 1);
  add_gauge("kept", "Scheduled backups that are kept", &stats::kept, 1);
  add_gauge("pending_deletions",
            "Old or unfinished scheduled backups that are not deleted yet",
            &stats::discarded, 1);
}

} // namespace

void add_backup_metrics(std::vector<metric>& to) {
  const auto add_gauge = [&](const char* name, const char* help, auto member,
                             double divide_by) {
    to.push_back(
      plain_metric(std::string{"troupe_backup_"} + name, metric_type::gauge,
                   help, [=](const observation& of) {
                     return static_cast<double>(of.backups.*member) / divide_by;
                   }));
  };
  add_gauge("running", "1 while this node makes a backup",
            &backup_stats::running, 1);
  add_gauge("last_success_timestamp_seconds",
            "Unix time at which the last successful backup on any node "
            "finished, or 0. It survives restarts",
            &backup_stats::last_finished_ms, 1e3);
  add_gauge("last_pause_seconds",
            "How long the last successful backup paused the cluster's writes",
            &backup_stats::last_pause_ms, 1e3);
  add_gauge("last_size_bytes", "Size of the last successful backup",
            &backup_stats::last_bytes, 1);
  to.push_back({"troupe_backups_total", metric_type::counter,
                "Backups that succeeded or failed on this node", "result",
                [](const observation& of, std::vector<sample>& out) {
                  out.push_back({"result=\"succeeded\"",
                                 static_cast<double>(of.backups.succeeded)});
                  out.push_back({"result=\"failed\"",
                                 static_cast<double>(of.backups.failed)});
                }});
  add_schedule_metrics(to);
}

} // namespace troupe::server
