#!/bin/sh
# requires.sh BINARY deb-arch|rpm-arch|glibc: prints the architecture of the program, or the oldest glibc that can run it.
set -eu
binary=$1
elf_machine=$(od -An -tu2 -j18 -N2 "$binary" | tr -d ' ')

case $2:$elf_machine in
  deb-arch:62) echo amd64 ;;
  deb-arch:183) echo arm64 ;;
  rpm-arch:62) echo x86_64 ;;
  rpm-arch:183) echo aarch64 ;;
  # The functions that the program looks up at run time need 2.28.
  glibc:*) { echo GLIBC_2.28; LC_ALL=C grep -aoE 'GLIBC_2\.[0-9]+' "$binary"; } | cut -d_ -f2 | sort -V | tail -n 1 ;;
  *) echo "$binary is not a Linux program for x86-64 or arm64." >&2; exit 1 ;;
esac
