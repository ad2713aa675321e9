# Built by build.sh, which defines pryvd_version, pryvd_glibc, pryvd_stage, pryvd_maintainer and pryvd_date.

# The native program is already stripped. In a managed build, strip would remove the assemblies after the ELF image.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
# Use zstd, because unpacking dominates the upgrade time.
%global _binary_payload w9.zstdio
# Make the build reproducible.
%global _buildhost reproducible
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: pryvd
Version: %{pryvd_version}
Release: 1
Summary: Cluster daemon for services that keep state
License: BSD-3-Clause AND MIT AND Apache-2.0
Group: System Environment/Daemons
Requires: systemd
Requires: libsqlite3.so.0()(64bit)
# Fedora and openSUSE use different package names.
Requires: (sqlite-libs >= 3.28 or libsqlite3-0 >= 3.28)
Requires: libssl.so.3()(64bit)
Requires: libc.so.6(GLIBC_%{pryvd_glibc})(64bit)
Recommends: btrfs-progs
Recommends: dbus
Recommends: restic
Recommends: tzdata
Recommends: conntrack-tools
Recommends: iproute
Recommends: nftables
Recommends: wireguard-tools
Recommends: libsystemd.so.0()(64bit)
Packager: %{pryvd_maintainer}
AutoReq: no

%description
Every machine runs the same program. Members, variables and events are stored
in a replicated log, so a node that is restarted, replaced or wiped recovers
its state from its peers. No external database, scheduler or service
discovery is needed.

The package starts the daemon. Run "pryvd init" to create a cluster, or
"pryvd join" to join an existing one.

Running components requires Linux 5.3 or later.

%install
cp -a %{pryvd_stage}/. %{buildroot}
mkdir -p %{buildroot}/usr/share/zsh/site-functions
mv %{buildroot}/usr/share/zsh/vendor-completions/_pryvd %{buildroot}/usr/share/zsh/site-functions/_pryvd
rmdir %{buildroot}/usr/share/zsh/vendor-completions
install -D -m 644 %{pryvd_common}/pryvd.preset %{buildroot}/usr/lib/systemd/system-preset/80-pryvd.preset
install -D -m 644 %{pryvd_license} %{buildroot}/usr/share/licenses/pryvd/LICENSE

%files
%license /usr/share/licenses/pryvd/LICENSE
%doc /usr/share/doc/pryvd/*
%dir /etc/pryvd
%config(noreplace) /etc/pryvd/pryvd.yaml
%config(noreplace) /etc/needrestart/conf.d/pryvd.conf
/usr/bin/pryvd
/usr/libexec/pryvd-guard
/usr/libexec/pryvd-mirror
/usr/lib/systemd/system/docker-.scope.d
/usr/lib/systemd/system/libpod-.scope.d
/usr/lib/systemd/system/pryvd.service
/usr/lib/systemd/system/pryvd-guard.service
/usr/lib/systemd/system/system.slice.d
/usr/lib/systemd/system-preset/80-pryvd.preset
/usr/lib/sysusers.d/pryvd.conf
/usr/lib/tmpfiles.d/pryvd.conf
/usr/share/bash-completion/completions/pryvd
/usr/share/fish/vendor_completions.d/pryvd.fish
/usr/share/zsh/site-functions/_pryvd
/usr/share/man/man1/pryvd.1.gz
/usr/share/man/man5/pryvd.yaml.5.gz

%post
systemd-sysusers pryvd.conf || :
systemd-tmpfiles --create pryvd.conf || :
if [ $1 -eq 1 ]; then
  systemctl --no-reload preset pryvd-guard.service pryvd.service >/dev/null 2>&1 || :
fi

%preun
# This runs only on removal, not on upgrade. Stopping the guard normally leaves its instances running; on removal they must stop
# too.
if [ $1 -eq 0 ] && [ -d /run/systemd/system ]; then
  systemctl --no-reload disable --now pryvd.service >/dev/null 2>&1 || :
  # This slice contains all instances that run as systemd units.
  systemctl stop pryvd.slice >/dev/null 2>&1 || :
  mkdir -p /run/systemd/system/pryvd-guard.service.d
  printf '[Service]\nKillMode=control-group\nTimeoutStopSec=20s\n' >/run/systemd/system/pryvd-guard.service.d/removal.conf
  systemctl daemon-reload || :
  systemctl --no-reload disable --now pryvd-guard.service >/dev/null 2>&1 || :
  rm -r /run/systemd/system/pryvd-guard.service.d
  # A mirror unmounts by itself once its instance has stopped. One that had to be killed would hide its data folder.
  findmnt --list --noheadings --types fuse.pryvd,fuseblk.pryvd --output TARGET | while read -r folder; do
    /usr/libexec/pryvd-mirror mirror-process unmount "$folder" || :
  done
  # The table that forwards ports to containers is named after a hash of this path.
  nft delete table inet "pryvd_ports_$(printf /var/lib/pryvd/network | sha256sum | cut -c 1-8)" 2>/dev/null || :
  # The private network lives in the kernel and in the hosts file, so it outlasts the daemon.
  if [ -d /var/lib/pryvd/network ]; then
    nft delete table inet pryvd 2>/dev/null || :
    for match in --ctorigdst --ctreplsrc; do
      iptables -w -D DOCKER-USER -m conntrack --ctstate DNAT "$match" "$(cat /var/lib/pryvd/network/range)" -j ACCEPT \
        2>/dev/null || :
    done
    iptables -w -X DOCKER-USER 2>/dev/null || :
    nft delete table ip pryvd_forwarding 2>/dev/null || :
    for priority in 741 742 743; do ip rule delete priority "$priority" protocol kernel 2>/dev/null || :; done
    ip link delete pryvd0 2>/dev/null || :
    ip link delete pryvd1 2>/dev/null || :
    sed -i '/ # pryvd$/d' /etc/hosts || :
  fi
fi

%posttrans
# An upgrade restarts the daemon, which first transfers leadership. The guard and the instances keep running.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  for unit in pryvd-guard.service pryvd.service; do
    if systemctl --quiet is-enabled $unit; then
      if [ $unit = pryvd.service ]; then action=restart; else action=start; fi
      systemctl $action $unit || echo "$unit failed to start. For the reason, run: journalctl -u $unit -n 20" >&2
    fi
  done
fi

%postun
# An edited configuration and /var/lib/pryvd are kept. The manual describes how to delete the data.
if [ $1 -eq 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi

%changelog
* %{pryvd_date} %{pryvd_maintainer} - %{pryvd_version}-1
- See the project's releases for the changes in this version.
