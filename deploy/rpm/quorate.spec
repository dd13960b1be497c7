# `npm run release` builds this from the files of the Debian package. The scripts do what those in deploy/debian do.
Name: quorate
Version: %{quorate_version}
Release: 1
Summary: Distributed key-value store with the API of etcd
License: Apache-2.0
# The package has its own libatomic, and the scripts of its npm packages are never run.
AutoReqProv: no
Requires: glibc >= 2.34, libgcc, libstdc++ >= 11
Requires(post): coreutils, shadow-utils

%description
Quorate keeps the data that a distributed system cannot afford to lose. It has
the APIs, flags and peer protocol of etcd, and a dashboard.

This package has the server, its service, and the tools quoratectl and
quorateutl. It can be installed next to etcd.

%install
cp -a "$QUORATE_FILES/usr" %{buildroot}
cd %{buildroot}/usr/share
rm -r lintian doc/quorate/copyright doc/quorate/changelog.Debian.gz
install -D -m 644 "$QUORATE_LICENSE" licenses/quorate/LICENSE
# SELinux labels files in /usr/lib as libraries, except those in a folder named bin. Only a program can be a service.
cd %{buildroot}/usr/lib/quorate
mkdir bin
mv quorate bin
ln -s bin/quorate quorate

# The data and the settings are not listed, so that removing the package leaves them in place.
%files
%defattr(-, root, root, 755)
/usr/bin/*
/usr/lib/quorate
/usr/lib/systemd/system/quorate.service
/usr/share/quorate
%doc /usr/share/doc/quorate
%doc /usr/share/man/man1/*
%license /usr/share/licenses/quorate

# etcd's unit counts if it was changed to run this package's server.
%global units quorate.service $(systemctl show --property=ExecStart etcd.service | grep -qE 'path=/usr/(bin/quorate |lib/quorate/)' && echo etcd.service)

%post
# The service is neither enabled nor started here. Its first start founds a cluster, so the settings must come first.
set -e
getent group quorate >/dev/null || groupadd --system quorate
getent passwd quorate >/dev/null ||
  useradd --system --gid quorate --home-dir /var/lib/quorate --no-create-home --shell /usr/sbin/nologin quorate
[ -e /var/lib/quorate ] || [ -L /var/lib/quorate ] || install -d -m 700 -o quorate -g quorate /var/lib/quorate
if [ -d /run/systemd/system ]; then
  systemctl --system daemon-reload >/dev/null || true
fi
if [ "$1" = 1 ]; then
  [ -e /etc/default/quorate ] || [ -L /etc/default/quorate ] ||
    install -D -m 644 /usr/share/quorate/quorate.default /etc/default/quorate
  echo 'To run a member, edit /etc/default/quorate and run "systemctl enable --now quorate".'
  echo 'To take over from etcd instead, see /usr/share/doc/quorate/docs/how-to/moving.md.'
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl stop %{units} >/dev/null || true
  systemctl --no-reload disable quorate.service >/dev/null || true
fi

%postun
if [ "$1" = 0 ] && [ -d /var/lib/quorate ]; then echo 'The data in /var/lib/quorate was kept.'; fi
[ -d /run/systemd/system ] || exit 0
if [ "$1" = 0 ]; then
  systemctl --system daemon-reload >/dev/null || true
# A restart waits until the member serves, which it cannot without a quorum.
elif ! timeout 120 systemctl try-restart %{units} >/dev/null; then
  echo 'quorate does not serve clients yet. See "journalctl -u quorate -u etcd" before you upgrade another member.' >&2
fi
