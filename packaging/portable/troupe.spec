# The RPM of a portable archive. scripts/rpm_package.py defines troupe_version and troupe_release.

# The files stay as the SBOM lists them, and rpm 4.14 can read the package.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio
%global _binary_filedigest_algorithm 8

Name: troupe
Version: %{troupe_version}
Release: %{troupe_release}
Summary: MQTT broker for fleets of devices
# The licenses of the libraries are in /usr/share/doc/troupe/licenses.
License: Apache-2.0
Source0: archive.tar.gz
# The libraries are private: the package neither offers nor needs any.
AutoReqProv: no
Provides: user(troupe) group(troupe)
Requires: systemd >= 239
Requires(pre): systemd >= 239, coreutils
Recommends: ca-certificates

%description
Troupe is a server for MQTT 3.1, 3.1.1 and 5.0. A message that it acknowledges
for a durable receiver is on disk first. This package contains all libraries
of the program, so the system's security updates do not cover them.

%install
mkdir -p %{buildroot}/usr/bin %{buildroot}/usr/lib/troupe
cd %{buildroot}
tar -xpf %{SOURCE0} --no-same-owner --strip-components=1 -C usr/lib/troupe
mv usr/lib/troupe/share usr/share
# The program serves the manual from the folder share/doc beside its bin/.
mkdir -p usr/lib/troupe/share/doc
ln -s ../../../../share/doc/troupe usr/lib/troupe/share/doc/troupe
ln -s ../lib/troupe/bin/troupe usr/bin/troupe
install -D -m 0644 usr/share/troupe/troupe.service usr/lib/systemd/system/troupe.service
install -D -m 0644 usr/share/troupe/troupe.sysusers usr/lib/sysusers.d/troupe.conf
install -D -m 0644 usr/share/troupe/troupe.toml etc/troupe/troupe.toml
install -D -m 0644 usr/share/troupe/troupe.logrotate etc/logrotate.d/troupe
rm -r usr/share/troupe
mkdir -p var/lib/troupe var/log/troupe

%pretrans -p <lua>
-- A removal has put the settings aside, and the data that it has left needs them.
-- Only this script runs before rpm decides whether to write a new file.
if not posix.access("/etc/troupe/troupe.toml") then
  os.rename("/etc/troupe/troupe.toml.rpmsave", "/etc/troupe/troupe.toml")
end

%pre
# The user must exist before the files that it owns.
systemd-sysusers --replace=/usr/lib/sysusers.d/troupe.conf - <<'END' || exit 1
%include %{_sourcedir}/troupe.sysusers
END

%post
# An upgrade leaves a stopped or disabled service as it is.
action=try-restart
if [ "$1" = 1 ]; then
  action=start
  systemctl --quiet enable troupe.service || :
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  # A cluster node is not ready until a quorum accepts it. systemd goes on with the job.
  timeout 20 systemctl "$action" troupe.service ||
    echo "troupe.service is not ready yet; see systemctl status troupe" >&2
fi

%preun
if [ "$1" = 0 ]; then
  [ ! -d /run/systemd/system ] || systemctl stop troupe.service || :
  systemctl --quiet disable troupe.service || :
fi

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi

%files
%defattr(-, root, root, 0755)
/usr/bin/troupe
/usr/lib/troupe
/usr/lib/systemd/system/troupe.service
/usr/lib/sysusers.d/troupe.conf
/usr/share/bash-completion/completions/troupe
/usr/share/fish/vendor_completions.d/troupe.fish
/usr/share/zsh/site-functions/_troupe
%doc /usr/share/doc/troupe
%doc /usr/share/man/man*/troupe.*
%config(noreplace) /etc/logrotate.d/troupe
%config(noreplace) /etc/troupe/troupe.toml
%dir %attr(0750, root, troupe) /etc/troupe
%dir %attr(0750, troupe, troupe) /var/lib/troupe
%dir %attr(0750, troupe, troupe) /var/log/troupe
