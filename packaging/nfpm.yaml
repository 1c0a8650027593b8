# The .deb and .rpm packages, in the format of nfpm. Sources are relative to the directory that packaging/dist prepares: prefix/ holds
# what `make dist` makes, packaging/ is this directory. Name and version come from there, too.
name: weir
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: net
priority: optional
maintainer: weir maintainers <weirlb@users.noreply.github.com>
vendor: weir
homepage: https://github.com/weirlb/weir
license: Apache-2.0
description: |
  highly available load balancer for databases, TCP and UDP
  weir fronts databases and TCP services, balances UDP, and runs as a highly
  available tier with virtual IPs, without keepalived or an external store.
  It also has an HTTP layer, and reads the configuration of Traefik v3.

contents:
  - { src: prefix/bin/weir, dst: /usr/bin/weir }
  - { src: packaging/upgrade-running, dst: /usr/lib/weir/upgrade-running }
  - { src: packaging/addresses.conf, dst: /usr/lib/weir/addresses.conf }
  - { src: packaging/offload.conf, dst: /usr/lib/weir/offload.conf }
  - { src: packaging/weir.yaml, dst: /etc/weir/weir.yaml, type: config|noreplace, packager: rpm }
  # deb-postinst copies the sample. As a conffile, each change of it would make dpkg prompt the users who have edited
  # theirs, and unattended upgrades would skip the package.
  - { src: packaging/weir.yaml, dst: /usr/share/weir/weir.yaml, packager: deb }
  - { dst: /etc/weir, type: dir, packager: deb }
  - { src: packaging/logrotate, dst: /etc/logrotate.d/weir, type: config|noreplace }
  - { src: prefix/share/man/man1/weir.1.gz, dst: /usr/share/man/man1/weir.1.gz }
  - { src: prefix/share/man/man5/weir.yaml.5.gz, dst: /usr/share/man/man5/weir.yaml.5.gz }
  - { src: prefix/share/bash-completion/completions/weir, dst: /usr/share/bash-completion/completions/weir }
  - { src: prefix/share/fish/vendor_completions.d/weir.fish, dst: /usr/share/fish/vendor_completions.d/weir.fish }
  - { src: prefix/share/doc/weir/copyright, dst: /usr/share/doc/weir/copyright }
  - { src: prefix/share/doc/weir/examples, dst: /usr/share/doc/weir/examples, type: tree }
  - { src: packaging/weir.service, dst: /usr/lib/systemd/system/weir.service }
  - { src: prefix/share/zsh/site-functions/_weir, dst: /usr/share/zsh/site-functions/_weir, packager: rpm }
  - { src: prefix/share/zsh/site-functions/_weir, dst: /usr/share/zsh/vendor-completions/_weir, packager: deb }
  - { src: packaging/needrestart, dst: /etc/needrestart/conf.d/weir.conf, type: config|noreplace, packager: deb }
  - { src: packaging/lintian-overrides, dst: /usr/share/lintian/overrides/weir, packager: deb }
  - { src: changelog.gz, dst: /usr/share/doc/weir/changelog.gz, packager: deb }

rpm:
  buildhost: localhost # by default the name of the machine

overrides:
  deb:
    depends: [passwd]
    suggests: [bash-completion, logrotate]
    scripts:
      preinstall: packaging/scripts/deb-preinst
      postinstall: packaging/scripts/deb-postinst
      preremove: packaging/scripts/deb-prerm
      postremove: packaging/scripts/deb-postrm
  rpm:
    depends: [shadow-utils]
    scripts:
      postinstall: packaging/scripts/rpm-post
      preremove: packaging/scripts/rpm-preun
      postremove: packaging/scripts/rpm-postun
