#!/bin/bash
# images.sh FOLDER: writes the files of Gitea, WordPress and MariaDB images to FOLDER/NAME.tar. Tests have no registry, so the
# images are made from the packages of Debian and conda-forge.
# Like the published images, they start as root, prepare their volume, and then drop to the service's user.
set -euo pipefail
command -v micromamba >/dev/null || { echo "micromamba is missing. It fetches Gitea, which Debian 12 does not have." >&2; exit 2; }
mkdir -p "$1/debs/partial"
out=$(realpath "$1")
umask 022

# begin NAME PACKAGE...: unpacks the packages and their dependencies, without running their scripts.
begin() {
  root=$out/$1; shift
  rm -rf "$root"; mkdir -p "$root"/{etc,run,usr/local/bin}; mkdir -m 1777 "$root/tmp"
  local apt=(apt-get install -qq -y --no-install-recommends -o Dir::State::status=/dev/null -o Debug::NoLocking=1 -o "Dir::Cache::archives=$out/debs")
  "${apt[@]}" --download-only busybox-static bash gosu "$@" >/dev/null
  for name in $("${apt[@]}" --simulate busybox-static bash gosu "$@" | awk '$1 == "Inst" && $2 !~ /perl|^dpkg$|^debconf$|^default-mysql|^mariadb-client$/ {print $2}'); do
    dpkg -x "$out/debs/${name}"_*.deb "$root"
  done
  for name in $("$root/bin/busybox" --list); do [ -e "$root/bin/$name" ] || [ -e "$root/usr/bin/$name" ] || ln -s busybox "$root/bin/$name"; done
  [ -e "$root/usr/bin/env" ] || ln -s /bin/busybox "$root/usr/bin/env"
  rm -rf "$root"/usr/share/{doc,man,locale,info} "$root"/usr/lib/*/gconv
  printf '%s\n' root:x:0:0::/root:/bin/sh www-data:x:33:33::/var/www:/bin/sh mysql:x:999:999::/var/lib/mysql:/bin/sh git:x:1000:1000::/data/git:/bin/bash >"$root/etc/passwd"
  printf '%s\n' root:x:0: www-data:x:33: mysql:x:999: git:x:1000: >"$root/etc/group"
}
entry() { install -m 755 /dev/stdin "$root/usr/local/bin/entry"; }
finish() { tar -cf "$out/$1.tar" -C "$root" . && rm -rf "$root"; }

begin gitea git
mkdir "$root/data"
entry <<'END'
#!/bin/bash
set -e
ini=/data/gitea/conf/app.ini
mkdir -p /data/gitea/conf /data/git
printf 'RUN_USER = git\nWORK_PATH = /data/gitea\n[repository]\nROOT = /data/git/repositories\n[server]\nAPP_DATA_PATH = /data/gitea\n' >$ini
for name in ${!GITEA__*}; do rest=${name#GITEA__}; printf '[%s]\n%s = %s\n' "${rest%%__*}" "${rest#*__}" "${!name}"; done | sed 's/_0X2E_/./' >>$ini
chown git:git /data/git /data/gitea /data/gitea/conf $ini
exec gosu git gitea web
END
[ -d "$out/conda" ] || micromamba create -q -y -p "$out/conda" -c conda-forge --no-deps gitea=1.25.4
install "$out/conda/bin/gitea" "$root/usr/local/bin/"
finish gitea

begin mariadb mariadb-server-core mariadb-client-core
(cd "$out/debs" && apt-get download -qq mariadb-client && dpkg --fsys-tarfile mariadb-client_*.deb | tar -x -C "$root" ./usr/bin/mariadb-{dump,admin})
printf '[mariadbd]\nskip-name-resolve\n' >"$root/etc/my.cnf"
rm -rf "$root/etc/mysql"; install -d -o 999 -g 999 "$root/var/lib/mysql" "$root/run/mysqld"
entry <<'END'
#!/bin/bash
set -e
chown mysql:mysql /var/lib/mysql
if [ ! -d /var/lib/mysql/mysql ]; then
  gosu mysql mariadb-install-db --datadir=/var/lib/mysql --skip-test-db --force
  echo "FLUSH PRIVILEGES; CREATE DATABASE $MYSQL_DATABASE; GRANT ALL ON $MYSQL_DATABASE.* TO '$MYSQL_USER'@'%' IDENTIFIED BY '$MYSQL_PASSWORD';" |
    sed 's/; /;\n/g' | gosu mysql mariadbd --bootstrap --datadir=/var/lib/mysql
fi
exec gosu mysql mariadbd --datadir=/var/lib/mysql "$@"
END
finish mariadb

begin wordpress wordpress wordpress-theme-twentytwentythree apache2 libapache2-mod-php php-mysql php-cli
mkdir -p "$root"/{usr/src,var/www/html}
# flatten NAME: moves WordPress to /usr/src/NAME, without Debian's links.
flatten() {
  chroot "$root" cp -rL /usr/share/wordpress "/usr/src/$1" 2>/dev/null || true
  rm -rf "$root"/usr/share/wordpress "$root/usr/src/$1/.htaccess"
}
flatten wordpress
ln -s php8.2 "$root/usr/bin/php"
for kind in apache2 cli; do printf 'extension=%s\n' mysqlnd mysqli ctype fileinfo gd iconv >"$root/etc/php/8.2/$kind/php.ini"; done
cat >"$root/usr/src/wordpress/wp-config.php" <<'END'
<?php
foreach (['HOST', 'USER', 'PASSWORD', 'NAME'] as $key) define("DB_$key", getenv("WORDPRESS_DB_$key"));
if (str_contains($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '', 'https')) $_SERVER['HTTPS'] = 'on';
eval(getenv('WORDPRESS_CONFIG_EXTRA') ?: '');
$table_prefix = 'wp_';
defined('ABSPATH') || define('ABSPATH', __DIR__ . '/');
require_once ABSPATH . 'wp-settings.php';
END
{ for module in mpm_prefork authz_core dir mime; do echo "LoadModule ${module}_module /usr/lib/apache2/modules/mod_$module.so"; done; cat; } >"$root/etc/apache2/apache2.conf" <<'END'
LoadModule php_module /usr/lib/apache2/modules/libphp8.2.so
ServerName localhost
Listen 80
User www-data
Group www-data
DefaultRuntimeDir /run
PidFile /run/apache2.pid
TypesConfig /etc/mime.types
ErrorLog "|/bin/cat"
DocumentRoot /var/www/html
DirectoryIndex index.php
AddHandler application/x-httpd-php .php
END
entry <<'END'
#!/bin/bash
set -e
[ "$1" = serve ] || exec "$@"
[ -e index.php ] || { cp -r /usr/src/wordpress/. . && chown -R www-data:www-data .; }
rm -f /run/apache2.pid
exec apache2 -DFOREGROUND
END
tar -cf "$out/wordpress.tar" -C "$root" .

# The same image with the WordPress of Debian 13, whose database has another schema.
mkdir -p "$out/lists/partial"
# shellcheck disable=SC2016
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >"$out/trixie.list"
trixie=(apt-get -qq -o "Dir::Etc::SourceList=$out/trixie.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$out/lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
"${trixie[@]}" update
(cd "$out/lists" && "${trixie[@]}" download wordpress && dpkg -x wordpress_*.deb "$root")
flatten next
cp "$root/usr/src/wordpress/wp-config.php" "$root/usr/src/next/"
rm -rf "$root/usr/src/wordpress" "$out/lists"
mv "$root"/usr/src/{next,wordpress}
finish wordpress-next
