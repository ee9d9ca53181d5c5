# The .deb and the .rpm. The script build runs nfpm in the directory that the archive is made of.
name: kv
version: ${VERSION}
arch: ${ARCH}
section: database
maintainer: ${MAINTAINER}
license: MIT
description: |
  Replicated key-value store with a shell
  kv replicates keys with Raft, and serves its own gRPC API and that of etcd.
  Its playground runs a cluster in one process and injects faults.
umask: 0o022

# No entry owns /var/lib/kv or /var/lib/kv-backup, so removing the package leaves them alone.
contents:
  - {src: kv, dst: /usr/bin/kv, file_info: {mode: 0o755}}
  - {src: ../kv.1.gz, dst: /usr/share/man/man1/kv.1.gz}
  - {src: ../kv.service, dst: /usr/lib/systemd/system/kv.service}
  - {src: ../kv-backup.service, dst: /usr/lib/systemd/system/kv-backup.service}
  - {src: ../kv-backup.timer, dst: /usr/lib/systemd/system/kv-backup.timer}
  - {src: ../kv-backup-retry.timer, dst: /usr/lib/systemd/system/kv-backup-retry.timer}
  - {src: ../sysusers.conf, dst: /usr/lib/sysusers.d/kv.conf}
  - {src: completion/kv.bash, dst: /usr/share/bash-completion/completions/kv}
  - {src: completion/kv.fish, dst: /usr/share/fish/vendor_completions.d/kv.fish}
  - {src: completion/kv.zsh, dst: /usr/share/zsh/vendor-completions/_kv, packager: deb}
  - {src: completion/kv.zsh, dst: /usr/share/zsh/site-functions/_kv, packager: rpm}
  - {src: NOTICES.txt, dst: /usr/share/doc/kv/copyright, packager: deb}
  - {src: LICENSE, dst: /usr/share/licenses/kv/LICENSE, packager: rpm, type: license}
  - {src: NOTICES.txt, dst: /usr/share/licenses/kv/NOTICES.txt, packager: rpm, type: license}
  - {dst: /usr/share/licenses/kv, packager: rpm, type: dir}
  - {src: docs, dst: /usr/share/doc/kv, type: tree}

scripts:
  postinstall: ../postinstall
  preremove: ../preremove
