#!/bin/sh
# Finds and installs the security updates of the running release, with apt or dnf.
#   list             prints 'update NAME' for each waiting update, and 'drain' if they restart the container engine or need a reboot
#   refresh          downloads the package lists first
#   install          installs them, unless they include the container engine
#   install-drained  installs them all
# A second argument names a file that gets the reason of a failure. PackageManager.cs knows the exit codes.
# Like dpkg, the script works below DPKG_ROOT if that is set.
set -fu
export LC_ALL=C DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none UCF_FORCE_CONFFOLD=1
action=$1 reason_file=${2:-/dev/null} root=${DPKG_ROOT:-}
needs_reboot=10 needs_drain=11 is_unmanaged=12 has_failed=1
max_lock_attempts=600

engines='^(docker(\.io|-ce)?|moby-engine|containerd(\.io)?|runc|crun|conmon|podman|netavark|aardvark-dns)(:.*)?$'
# Debian notes a needed reboot only if unattended-upgrades is installed, so these packages count too.
booted='^(linux-image-.*|kernel(-core)?|.*-microcode|microcode_ctl|libc6|glibc|systemd|dbus(-daemon|-broker)?)(:.*)?$'

fail() {
    echo "$2" | tee "$reason_file" >&2
    exit "$1"
}

includes() { echo "$1" | grep -Eq "$2"; }

last_error() { echo "$output" | grep -E '^(E|Error):' | tail -n 1; }

# Runs an apt command when no other program holds its lock, and leaves what it printed in $output.
when_free() {
    attempt=0
    until output=$("$@" 2>&1 </dev/null); do
        includes "$output" 'Could not get lock' || return 1
        [ $attempt -gt 0 ] || echo "waiting for another package manager" >&2
        attempt=$((attempt + 1))
        [ $attempt -lt $max_lock_attempts ] || fail $has_failed "another package manager has been running for ten minutes"
        sleep 1
    done
}

# A repository without security updates may be down. apt reports a failed download only as a warning.
apt_refresh() {
    when_free apt-get -q update
    problem=$(echo "$output" | grep -E '^(Err:|E:|W: Failed).*security' | tail -n 1)
    [ -z "$problem" ] || fail $has_failed "the package lists could not be downloaded: $problem"
}

# Prints 'KIND|DESCRIPTION' for each package list of the running release. KIND is 'security' or 'other'.
apt_lists() {
    # shellcheck disable=SC2016 # apt expands these
    apt-get indextargets --format '$(CODENAME)|$(SUITE)|$(DESCRIPTION)' 'Identifier: Packages' | awk -F '|' -v release="$release" '
        function is_own(name) { return name == release || index(name, release "-") == 1 }
        is_own($1) || is_own($2) { print (($1 $2) ~ /-security/ ? "security" : "other") "|" $3 }'
}

# Prints 'NAME VERSION KIND' for the versions of these packages that the running release has, the newest first.
apt_versions() {
    apt-cache madison "$@" | LISTS=$lists awk -F ' [|] ' '
        BEGIN { count = split(ENVIRON["LISTS"], lines, "\n"); for (i = 1; i <= count; i++) { split(lines[i], list, "|"); kind[list[2]] = list[1] } }
        $3 in kind { gsub(/ /, "", $1); gsub(/ /, "", $2); print $1, $2, kind[$3] }'
}

# Turns the output of a simulation into lines of 'NAME NEW_VERSION [OLD_VERSION]'.
apt_changes() { echo "$output" | tr -d '[]' | awk '$1 == "Inst" { print $2, ($3 ~ /^\(/ ? substr($3, 2) : substr($4, 2) " " $3) }'; }

# A point release may have replaced a security update. apt's own choice is then right, unless it belongs to another release.
apt_find() {
    # shellcheck disable=SC1091 # provided by the machine
    release=$(. "$root/etc/os-release" && echo "${VERSION_CODENAME:-}")
    lists=$(apt_lists)
    includes "$lists" '^security' || fail $is_unmanaged "apt has no security repository for its release${release:+ $release}"
    output=$(apt-get -s dist-upgrade 2>&1) || fail $has_failed "apt cannot plan an upgrade: $(last_error)"
    upgrades=$(apt_changes | awk 'NF == 3 && $1 != "pryvd"')
    [ -n "$upgrades" ] || return 0
    # shellcheck disable=SC2046 # one word for each package
    versions=$(apt_versions $(echo "$upgrades" | cut -d ' ' -f 1))
    updates=$(echo "$upgrades" | while read -r name chosen installed; do
        fixed=$(echo "$versions" | awk -v name="$name" '$1 == name && $3 == "security" { print $2; exit }')
        if [ -n "$fixed" ] && dpkg --compare-versions "$fixed" gt "$installed"; then
            echo "$versions" | cut -d ' ' -f 1,2 | grep -Fxq "$name $chosen" || chosen=$fixed
            echo "$name=$chosen"
        fi
    done)
}

# Sets $changed to the packages that the installation would touch, or $refusal.
apt_simulate() {
    # shellcheck disable=SC2086 # one word for each package
    if ! output=$(apt-get -s --only-upgrade --no-remove install $updates 2>&1); then
        refusal=$(last_error)
        refusal=${refusal:-apt cannot install them}
        return
    fi

    changed=$(apt_changes | cut -d ' ' -f 1)
    # shellcheck disable=SC2086 # one word for each package
    foreign=$(apt_changes | cut -d ' ' -f 1,2 | grep -Fxv "$(apt_versions $changed | cut -d ' ' -f 1,2)" | head -n 1)
    [ -z "$foreign" ] || refusal="they need $foreign, which is not part of $release"
}

apt_wait() { when_free apt-get -q check || fail $has_failed "apt needs a repair: $(last_error)"; }

# apt marks the packages that a command names as installed by hand, which would keep autoremove from removing them.
apt_install() {
    automatic=$(apt-mark showauto | grep -Fx "$(echo "$updates" | cut -d = -f 1)")
    # shellcheck disable=SC2086 # one word for each package
    when_free apt-get -qy --only-upgrade --no-remove -o Dpkg::Options::=--force-confold install $updates || return
    # shellcheck disable=SC2086 # one word for each package
    [ -z "$automatic" ] || apt-mark auto $automatic >/dev/null || :
}

dnf_refresh() { output=$(dnf -qy --refresh makecache 2>&1) || fail $has_failed "the package lists could not be downloaded: $(last_error)"; }

dnf_find() {
    output=$(dnf -qy --exclude=pryvd check-update --security 2>&1) || [ $? = 100 ] || fail $has_failed "dnf cannot list the updates: $(last_error)"
    updates=$(echo "$output" | awk '/^Obsoleting/ { exit } /^[^ ]+\.[a-z0-9_]+( |$)/ && NF <= 3 { sub(/\.[^.]*$/, "", $1); print $1 }' | sort -u)
}

# dnf fails when the answer is no, so only its summary shows that it has found a solution.
dnf_simulate() {
    output=$(dnf --assumeno --exclude=pryvd upgrade --security 2>&1)
    changed=$(echo "$output" | awk '/^ [^ ]/ { print $1 }')
    includes "$output" '^Transaction Summary' || refusal="dnf cannot install them. $(last_error)"
}

# dnf waits for its lock by itself, and rpm keeps changed configuration files.
dnf_wait() { :; }

dnf_install() { output=$(dnf -y --exclude=pryvd upgrade --security 2>&1 </dev/null); }

if command -v apt-get >/dev/null; then
    manager=apt
elif command -v dnf >/dev/null; then
    manager=dnf
else
    fail $is_unmanaged "it has neither apt nor dnf"
fi

case $action in
    refresh) "${manager}_refresh" ;;
    install*) "${manager}_wait" ;;
esac

updates='' changed='' refusal=''
"${manager}_find"
[ -z "$updates" ] || "${manager}_simulate"
! includes "$changed" '^pryvd$' || refusal="they need another version of pryvd"

if [ "$action" = list ] || [ "$action" = refresh ]; then
    for update in $updates; do echo "update ${update%%=*}"; done
    if [ -e "$root/run/reboot-required" ] || { [ -z "$refusal" ] && includes "$changed" "$engines|$booted"; }; then echo drain; fi
    exit 0
fi

[ -z "$refusal" ] || fail $has_failed "the updates are not installed: $refusal"
if [ -n "$updates" ]; then
    [ "$action" = install-drained ] || ! includes "$changed" "$engines" || exit $needs_drain
    "${manager}_install"
    code=$?
    echo "$output"
    [ $code = 0 ] || fail $has_failed "$(echo "$output" | grep -m 1 -A 1 '^dpkg: error' | tr -d '\r\n')$(last_error | sed 's/^/ /')"
    ! includes "$changed" "$booted" || : >>"$root/run/reboot-required"
fi

[ ! -e "$root/run/reboot-required" ] || exit $needs_reboot
