#!/bin/bash
# postfix.sh FOLDER: writes FOLDER/image.tar, a file system with Debian's Postfix. The package is unpacked, not installed.
# Like many images of mail servers, it relays for all private networks.
set -euo pipefail
mkdir -p "$1/tree"
cd "$1"
apt-get download -q postfix
dpkg-deb -x postfix_*.deb tree
cd tree
mkdir -p bin etc/postfix var/spool/postfix var/lib/postfix tmp
cp /bin/busybox bin/
for name in $(bin/busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
LD_LIBRARY_PATH=$PWD/usr/lib/postfix ldd usr/sbin/post{conf,fix} usr/lib/postfix/sbin/{master,smtpd} | grep -oE ' /(usr/)?lib[^ ]+|/lib64/[^ ]+' | sort -u | xargs cp -L --parents -t .
printf '%s\n' root:x:0:0::/:/bin/sh postfix:x:100:100::/:/bin/false nobody:x:65534:65534::/:/bin/false >etc/passwd
printf '%s\n' root:x:0: postfix:x:100: postdrop:x:101: nogroup:x:65534: >etc/group
chown 100 var/lib/postfix
echo 'smtp 25/tcp' >etc/services
cp usr/share/postfix/master.cf.dist etc/postfix/master.cf
cat >etc/postfix/main.cf <<CONFIG
compatibility_level = 3.6
myhostname = mail.example.com
mydestination =
mynetworks = 127.0.0.0/8 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16
inet_protocols = ipv4
alias_maps =
smtpd_peername_lookup = no
maillog_file = /dev/stdout
# A stranger's refusal then names the address that Postfix sees.
smtpd_reject_footer = client=\$client_address
CONFIG
chroot . /usr/sbin/postconf -F '*/*/chroot=n'
tar -cf ../image.tar .
cd ..
rm -r tree postfix_*.deb
