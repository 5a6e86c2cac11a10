# SPDX-License-Identifier: ISC
# RPM packages for Enterprise Linux 9 and 10 and for SUSE.  "make rpm" copies
# this file and sets Version to the version of the build.
#
# Enterprise Linux has libbsd and libsodium in EPEL, and some headers in CRB.
#
# The scriptlets use no systemd macros.  These differ between the distributions,
# and some restart a service in an upgrade, which would unmount its volumes.

# --without gateway: no clusterd-corosync; --without provider: none for corosync.
%bcond_without gateway
%bcond_without provider
# A provider needs its libraries only where the service that it asks is installed.
%global __requires_exclude_from ^%{_sbindir}/clusterd-provider-.*$
# Our libdlm is private: it must not satisfy a dependency on the system's.
%global __provides_exclude_from ^%{_libdir}/clusterd/.*$
# fsck(8) runs fsck.gfs2 for a volume.  No package owns our link, so gfs2-utils
# replaces it.
%global checker %{_sbindir}/fsck.gfs2
%global link_checker [ -e %{checker} ] || ln -sf fsck.gfs %{checker} || :
# The plugin "unshare" of rpm 4.20 gives a scriptlet a private copy of the mounts.
%global on_host $([ ! -d /run/systemd/system ] || echo systemd-run -q --collect -pType=oneshot)

Name:		clusterd
Version:	0.7.0
Release:	1%{?dist}
Summary:	Cluster daemon with a shared file system
License:	ISC
Source0:	%{name}-%{version}.tar.gz

BuildRequires:	gcc
BuildRequires:	make
BuildRequires:	pkgconfig
BuildRequires:	pkgconfig(blkid)
BuildRequires:	pkgconfig(expat)
BuildRequires:	pkgconfig(fuse3) >= 3.10
BuildRequires:	pkgconfig(libbsd-overlay)
BuildRequires:	pkgconfig(libevent)
BuildRequires:	pkgconfig(libpcap)
BuildRequires:	pkgconfig(libseccomp)
BuildRequires:	pkgconfig(libsodium)
BuildRequires:	pkgconfig(mount)
BuildRequires:	pkgconfig(yaml-0.1)
BuildRequires:	readline-devel
%if %{with gateway}
BuildRequires:	pkgconfig(libqb)
%endif
%if %{with provider}
BuildRequires:	pkgconfig(libcmap)
BuildRequires:	pkgconfig(libquorum)
%endif

Requires:	findutils
Requires:	gawk
Requires:	util-linux
Requires(post):	/usr/bin/systemd-sysusers
Requires(post):	/usr/bin/systemd-tmpfiles
Suggests:	(fence-agents-all or fence-agents)
Suggests:	libvirt-client
Suggests:	openssh-clients
Suggests:	/usr/sbin/sendmail

%description
Several machines share one disk, and all mount the same GFS2 volume.  When a
machine dies, the others agree on the loss, switch the machine off (fence it),
recover its locks, replay its journal, and go on.  No kernel modules are needed.

This package has the daemon clusterd, clustershell to see and change a cluster,
and mkfs.gfs, mount.gfs, fsck.gfs and gfs for the volumes.  The service starts
when it has a configuration and is enabled.

%package -n libclusterd0
Summary:	Library for programs that use clusterd

%description -n libclusterd0
This library gives programs on the nodes of a clusterd cluster its membership,
locks, ordered groups, events and key-values.

%package -n libclusterd-devel
Summary:	Development files for libclusterd
Requires:	libclusterd0%{?_isa} = %{version}-%{release}

%description -n libclusterd-devel
The headers of libclusterd, and the manuals of its functions.

%package libdlm
Summary:	libdlm for lvmlockd and others, without the kernel's DLM
Requires:	clusterd = %{version}-%{release}

%description libdlm
Programs that are linked with libdlm, such as lvmlockd, run unmodified on the
lock manager of clusterd.  The libraries are in a private directory, and the
command clusterd-libdlm selects them.

%prep
%setup -q

%build
export CFLAGS="%{optflags}"
%{?set_build_flags}
%make_build BUILD_VERSION=%{version} product

%install
export CFLAGS="%{optflags}"
%{?set_build_flags}
%make_install BUILD_VERSION=%{version} prefix=%{_prefix} \
    bindir=%{_bindir} sbindir=%{_sbindir} helperdir=%{_sbindir} \
    libdir=%{_libdir} includedir=%{_includedir} mandir=%{_mandir} \
    sysconfdir=%{_sysconfdir} docdir=%{_docdir}/%{name}
# libgfs has no header, and no program in the packages loads it.
rm %{buildroot}%{_libdir}/libgfs.so.0
# gfs2-utils owns this name; see link_checker.
rm %{buildroot}%{_sbindir}/fsck.gfs2
# Before 4.17, rpm finds the dependencies of executable files only.
chmod 755 %{buildroot}%{_libdir}/libclusterd.so.0 %{buildroot}%{_libdir}/clusterd/*

# Nothing is enabled, started or restarted: the operator decides when.
%post
%{link_checker}
systemd-sysusers clusterd.conf || :
systemd-tmpfiles --create clusterd.conf || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%triggerpostun -- gfs2-utils
%{link_checker}

# See "Keep updatedb off the volumes" in clusterd-admin(7).
%triggerin -- mlocate, plocate
sed -i '/^PRUNEFS/{/fuseblk.gfs/!s/"/"fuse.gfs fuseblk.gfs /}' /etc/updatedb.conf || :

%preun
if [ "$1" -eq 0 ]; then
	units="clusterd-corosync.service clusterd.service clusterd-witness.service"
	[ ! -d /run/systemd/system ] || systemctl stop $units || :
	systemctl --no-reload --quiet disable $units || :
	%{on_host} %{_sbindir}/mount.clusterd -u || :
	[ "$(readlink %{checker})" != fsck.gfs ] || rm %{checker}
fi

# The configuration, the keys and /var/lib/clusterd stay.
%postun
if [ "$1" -eq 0 ]; then
	%{on_host} umount -i -a -t fuse.gfs,fuseblk.gfs || :
	[ ! -d /run/systemd/system ] || systemctl daemon-reload || :
fi

%preun libdlm
[ "$1" -ne 0 ] || systemctl --no-reload --quiet disable clusterd-lvmlockd.service || :

%post -n libclusterd0 -p /sbin/ldconfig

%postun -n libclusterd0 -p /sbin/ldconfig

%files
%license LICENSE
%doc %{_docdir}/%{name}
%dir %{_sysconfdir}/cluster
%dir %{_sysconfdir}/needrestart
%dir %{_sysconfdir}/needrestart/conf.d
%config(noreplace) %{_sysconfdir}/needrestart/conf.d/clusterd.conf
%{_bindir}/*
%{_sbindir}/*
%{_prefix}/lib/firewalld
%{_prefix}/lib/ocf
%{_prefix}/lib/systemd/system/*
%{_prefix}/lib/systemd/system-generators
%{_prefix}/lib/sysusers.d/*
%{_prefix}/lib/tmpfiles.d/*
%{_prefix}/lib/udev/rules.d/*
%{_datadir}/bash-completion
%{_datadir}/clusterd
%{_mandir}/man[578]/*
%exclude %{_sbindir}/clusterd-libdlm
%exclude %{_prefix}/lib/systemd/system/clusterd-lvmlockd*.service
%exclude %{_mandir}/man8/clusterd-libdlm.8*

%files libdlm
%{_libdir}/clusterd
%{_sbindir}/clusterd-libdlm
%{_prefix}/lib/systemd/system/clusterd-lvmlockd*.service
%{_mandir}/man8/clusterd-libdlm.8*

%files -n libclusterd0
%license LICENSE
%{_libdir}/libclusterd.so.0

%files -n libclusterd-devel
%{_includedir}/*
%{_libdir}/libclusterd.so
%{_libdir}/pkgconfig/clusterd.pc
%{_mandir}/man3/*
