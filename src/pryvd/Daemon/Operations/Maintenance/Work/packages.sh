#!/bin/sh
# Finds and installs the security updates of the running release, with apt or dnf.
#   list             prints the state of the machine, in the lines below
#   refresh          downloads the package lists first
#   install          repairs an unfinished installation and installs the updates, unless either includes the container engine
#   install-drained  does so in any case
# The lines of a list:
#   update NAME      an update waits
#   drain            the installation restarts the container engine, or will need a reboot
#   damaged REASON   the package manager needs a repair
#   reboot [REASON]  the machine needs a reboot; without a reason, it has /run/reboot-required
#   unbooted REASON  the machine has been rebooted, but not with its newest kernel
#   omitted REASON   an update waits that will not be installed, or a repository could not be checked
#   replaced PID     the process runs a program or a library that a package has replaced
# A second argument names a file that gets the reason of a failure. PackageManager.cs knows the exit codes.
# DAEMON_PID, CONTAINER_PIDS and ENGINE_SOCKET lead to the programs of the node. The parent of this script is the guard.
# Like dpkg, the script works below DPKG_ROOT if that is set.
set -fu
export LC_ALL=C DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none UCF_FORCE_CONFFOLD=1
action=$1 reason_file=${2:-/dev/null} root=${DPKG_ROOT:-}
needs_drain=11 is_unmanaged=12 has_failed=1
max_lock_attempts=600

fail() {
    echo "$2" | tee "$reason_file" >&2
    exit "$1"
}

includes() { echo "$1" | grep -Eq "$2"; }

# common NAMES NAMES: prints the packages that are in both lists, and fails if there is none.
common() { echo "$1" | cut -d : -f 1 | grep . | grep -Fx "$2"; }

# Joins the first lines of the input.
some() { awk 'NR <= 3 { text = text (NR > 1 ? ", " : "") $0 } END { print text (NR > 3 ? " and " NR - 3 " more" : "") }'; }

# omit NAMES REASON
omit() { [ -z "$1" ] || echo "omitted $(echo "$1" | some): $2"; }

last_error() { echo "$output" | grep -E '^(E|Error):' | tail -n 1; }

# Runs a command of apt or rpm when no other program holds its lock, and leaves what it printed in $output.
when_free() {
    attempt=0
    until output=$("$@" 2>&1 </dev/null); do
        includes "$output" 'Could not get lock|create transaction lock.*temporarily unavailable' || return 1
        [ $attempt -gt 0 ] || echo "waiting for another package manager" >&2
        attempt=$((attempt + 1))
        [ $attempt -lt $max_lock_attempts ] || fail $has_failed "another package manager has been running for ten minutes"
        sleep 1
    done
}

# A repository without security updates may be down. apt reports a failed download only as a warning.
apt_refresh() {
    # A power cut can leave a list empty, and apt would take it for current until the repository changes.
    find "$root/var/lib/apt/lists" -maxdepth 1 -type f -name '*_*' -size 0 -delete
    when_free apt-get -q update
    problem=$(echo "$output" | grep -E '^(Err:|E:|W: Failed).*security' | tail -n 1)
    [ -z "$problem" ] || fail $has_failed "the package lists could not be downloaded: $problem"
    omit "$(echo "$output" | awk '/^Err:/ { print $2, $3 }' | sort -u)" "the package lists could not be downloaded"
}

apt_query() { dpkg-query --admindir="$root/var/lib/dpkg" "$@" 2>/dev/null; }

apt_owns() { apt_query -S "$1" >/dev/null; }

# Prints the packages that own the files. dpkg may know a file in /usr by its path from before the merge of /usr.
apt_owners() {
    # shellcheck disable=SC2046 # one word for each file
    apt_query -S $(printf '%s\n' "$@" | sed 'p; s|^/usr/|/|') | sed '/^diversion /d; /^local diversion /d; s|: /.*||; s/, /\n/g' | cut -d : -f 1
}

apt_files() { apt_query -L "$@"; }

# Each kernel has a package with a new name, and arrives as an update of the package that depends on it.
apt_successors() { apt-cache rdepends --installed --important "$@" 2>/dev/null | awk '/^ / { sub(/^[ |]*/, ""); print }'; }

# Sets $damage to the reason why a repair is needed, and $damaged to the packages whose installation has not finished.
apt_audit() {
    # shellcheck disable=SC2016 # dpkg expands these
    damaged=$(apt_query -W -f '${Package} ${db:Status-Eflag} ${db:Status-Status}\n' |
        awk '$2 != "ok" || $3 !~ /^(installed|config-files|not-installed)$/ { print $1 }')
    damage=''
    if [ -n "$damaged" ]; then
        damage="the installation of $(echo "$damaged" | some) has not finished"
    elif [ -n "$(find "$root/var/lib/dpkg/updates" -name '[0-9]*')" ]; then
        damage="dpkg was interrupted"
    elif ! output=$(apt-get -qs check 2>&1); then
        damage="apt reports: $(last_error)"
    fi
}

apt_repair() {
    repair_command='dpkg --configure -a && apt-get -f install'
    # shellcheck disable=SC2046 # one word for each option
    dpkg $(apt-config dump --format '%v%n' DPkg::Options) --force-confold --configure -a </dev/null
    when_free apt-get -qy --fix-broken --no-remove -o Dpkg::Options::=--force-confold install
    echo "$output"
}

# Prints 'KIND|DESCRIPTION' for each package list of the running release. KIND is 'security' or 'other'.
apt_lists() {
    # shellcheck disable=SC2016 # apt expands these
    apt-get indextargets --format '$(CODENAME)|$(SUITE)|$(DESCRIPTION)' 'Identifier: Packages' | awk -F '|' -v release="$release" '
        function is_own(name) { return name == release || index(name, release "-") == 1 }
        is_own($1) || is_own($2) { print (($1 $2) ~ /-security/ ? "security" : "other") "|" $3 }'
}

# Prints 'vendor|DESCRIPTION' for each package list whose origin is unknown or has no security repository.
apt_vendor_lists() {
    # shellcheck disable=SC2016 # apt expands these
    apt-get indextargets --format '$(CODENAME)$(SUITE)|$(ORIGIN)|$(DESCRIPTION)' 'Identifier: Packages' | awk -F '|' '
        { origin[$3] = $2 } $1 ~ /-security/ && $2 !~ /^(\$\(ORIGIN\))?$/ { is_covered[$2] = 1 }
        END { for (list in origin) if (!(origin[list] in is_covered)) print "vendor|" list }'
}

# apt_versions LISTS NAME...: prints 'NAME VERSION KIND' for the versions of the packages in those lists, the newest first.
apt_versions() {
    searched=$1
    shift
    apt-cache madison "$@" | LISTS=$searched awk -F ' [|] ' '
        BEGIN { count = split(ENVIRON["LISTS"], lines, "\n"); for (i = 1; i <= count; i++) { split(lines[i], list, "|"); kind[list[2]] = list[1] } }
        $3 in kind { gsub(/ /, "", $1); gsub(/ /, "", $2); print $1, $2, kind[$3] }'
}

# Turns the output of a simulation into lines of 'NAME NEW_VERSION [OLD_VERSION]'.
apt_changes() { echo "$output" | tr -d '[]' | awk '$1 == "Inst" { print $2, ($3 ~ /^\(/ ? substr($3, 2) : substr($4, 2) " " $3) }'; }

# Prints 'NAME VERSION' for each installed package of which the security repository has a newer version.
apt_fixes() {
    # shellcheck disable=SC2016 # dpkg expands these
    installed=$(apt_query -W -f '${db:Status-Status} ${binary:Package} ${Version}\n' |
        awk -v native=":$(dpkg --print-architecture)$" '$1 !~ /^(config-files|not-installed)$/ && $2 != "pryvd" { sub(native, "", $2); print $2, $3 }')
    # shellcheck disable=SC2046 # one word for each package
    { echo "$installed"; apt_versions "$lists" $(echo "$installed" | cut -d ' ' -f 1); } |
        awk 'NF == 2 { present[$1] = $2 } $3 == "security" && $1 in present && !seen[$1]++ && $2 "" != present[$1] { print $1, $2, present[$1] }' |
        while read -r name fixed present; do
            ! dpkg --compare-versions "$fixed" gt "$present" || echo "$name $fixed"
        done
}

# A point release may have replaced a security update. apt's own choice is then right, unless it belongs to another release.
apt_find() {
    # shellcheck disable=SC1091 # provided by the machine
    release=$(. "$root/etc/os-release" && echo "${VERSION_CODENAME:-}")
    lists=$(apt_lists)
    includes "$lists" '^security' || fail $is_unmanaged "apt has no security repository for its release${release:+ $release}"
    output=$(apt-get -s dist-upgrade 2>&1) || [ -n "$damage" ] || fail $has_failed "apt cannot plan an upgrade: $(last_error)"
    upgrades=$(apt_changes | awk 'NF == 3 && $1 != "pryvd" { print $1, $2 }')
    fixes=$(apt_fixes)
    # shellcheck disable=SC2046 # one word for each package
    versions=$([ -z "$fixes" ] || apt_versions "$lists" $(echo "$fixes" | cut -d ' ' -f 1) | cut -d ' ' -f 1,2)
    updates=$(echo "$fixes" | while read -r name fixed; do
        chosen=$(echo "$upgrades" | awk -v name="$name" '$1 == name { print $2 }')
        [ -n "$chosen" ] || continue
        echo "$versions" | grep -Fxq "$name $chosen" || chosen=$fixed
        echo "$name=$chosen"
    done)
}

apt_omissions() {
    planned=$(echo "$updates" | cut -d = -f 1; echo "$changed")
    omit "$(echo "$fixes" | cut -d ' ' -f 1 | grep -Fxv "$planned")" \
        "apt keeps the security update back, because of a hold, a pin or a conflict"
    others=$(echo "$upgrades" | cut -d ' ' -f 1 | grep -Fxv "$planned")
    [ -n "$others" ] || return 0
    # shellcheck disable=SC2086 # one word for each package
    vendors=$(apt_versions "$(apt_vendor_lists)" $others | cut -d ' ' -f 1,2 | grep -Fx "$upgrades" | cut -d ' ' -f 1)
    omit "$({ common "$others" "$engines"; echo "$vendors"; } | grep . | sort -u)" \
        "the update is in no security repository, so it must be installed by hand"
}

# Removes the kernels that 'apt autoremove' would, which spares the running one and the newest ones.
apt_remove_old_kernels() {
    unused=$(apt-get -s autoremove 2>/dev/null | awk '$1 == "Remv" { print $2 }')
    old=$(kernels | while read -r kernel; do
        version=$(without_flavour "$kernel")
        [ "$version" = "$(without_flavour "$(uname -r)")" ] ||
            echo "$unused" | awk -v version="-$version-" 'index($0 "-", version)'
    done)
    # shellcheck disable=SC2086 # one word for each package
    [ -z "$old" ] || { when_free apt-get -qy remove $old; echo "$output"; }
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
    foreign=$(apt_changes | cut -d ' ' -f 1,2 | grep -Fxv "$(apt_versions "$lists" $changed | cut -d ' ' -f 1,2)" | head -n 1)
    [ -z "$foreign" ] || refusal="they need $foreign, which is not part of $release"
}

apt_wait() { when_free apt-get -q check || :; }

# apt marks the packages that a command names as installed by hand, which would keep autoremove from removing them.
apt_install() {
    automatic=$(apt-mark showauto | grep -Fx "$(echo "$updates" | cut -d = -f 1)")
    # shellcheck disable=SC2086 # one word for each package
    when_free apt-get -qy --only-upgrade --no-remove -o Dpkg::Options::=--force-confold install $updates || return
    # shellcheck disable=SC2086 # one word for each package
    [ -z "$automatic" ] || apt-mark auto $automatic >/dev/null || :
}

dnf_refresh() {
    output=$(dnf -y --refresh makecache 2>&1) || fail $has_failed "the package lists could not be downloaded: $(last_error)"
    omit "$(echo "$output" | sed -n 's/^Ignoring repositories: //p')" "the package lists could not be downloaded"
}

dnf_owns() { rpm --root "$root/" -qf "$1" >/dev/null 2>&1; }

dnf_owners() { rpm --root "$root/" -qf --qf 'owner %{NAME}\n' "$@" 2>/dev/null | sed -n 's/^owner //p'; }

dnf_files() { rpm --root "$root/" -ql "$@"; }

# All kernels have the same name.
dnf_successors() { :; }

# An interrupted transaction leaves both versions of a package installed.
dnf_audit() {
    damaged=$(dnf -q check --duplicates 2>&1 | awk '/ is a duplicate with / { sub(/-[^-]*-[^-]*$/, "", $1); print $1 }' | sort -u)
    damage=${damaged:+"the installation of $(echo "$damaged" | some) has not finished"}
}

dnf_repair() {
    repair_command='dnf remove --duplicates'
    dnf -y remove --duplicates </dev/null
}

# dnf knows a security update only from an advisory, and some repositories publish none.
dnf_omissions() {
    others=$(dnf -qy --exclude=pryvd check-update 2>/dev/null | awk '
        /^Obsoleting/ { exit } /^[^ ]+\.[a-z0-9_]+( |$)/ { name = $1; sub(/\.[^.]*$/, "", name) } name && NF > 1 { print name, $NF; name = "" }')
    for repository in $(echo "$others" | cut -d ' ' -f 2 | sort -u); do
        [ -n "$(dnf -qy --repo="$repository" updateinfo list --all 2>/dev/null)" ] ||
            omit "$(echo "$others" | awk -v repository="$repository" '$2 == repository { print $1 }')" \
                "the repository $repository has no security advisories, so the update must be installed by hand"
    done
}

# dnf removes old kernels by itself.
dnf_remove_old_kernels() { :; }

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

# This only takes the lock of transactions, because the database exists.
dnf_wait() { when_free rpm --root "$root/" --initdb || :; }

# rpm keeps changed configuration files.
dnf_install() { output=$(dnf -y --exclude=pryvd upgrade --security 2>&1 </dev/null); }

# An installation that is still running looks unfinished too, so damage counts only if it outlasts a wait for the lock.
audit() {
    damage=''
    while seen=$damage && { "${manager}_audit"; [ -n "$damage" ]; } && [ "$damage" != "$seen" ]; do
        "${manager}_wait"
    done
}

# owners FILES
owners() {
    # shellcheck disable=SC2046 # one word for each file
    set -- $(echo "$1" | sed -nE "s/(;[0-9a-f]+|\.dpkg-new)?( \(deleted\))?\$//; s|^$root/|/|p" | sort -u)
    [ $# = 0 ] || "${manager}_owners" "$@" | sort -u
}

boot_files() { find "$root/boot" -maxdepth 1 -type f -printf '%p %C@\n' 2>/dev/null; }

# Runs a command, and asks for a reboot if it changes what the machine boots, such as a kernel or the microcode in an initramfs.
noting_boot_changes() {
    before=$(boot_files)
    "$@"
    code=$?
    ! boot_files | grep -Fxvq "$before" || : >>"$root/run/reboot-required"
    return $code
}

# Prints the releases of the installed kernels, the newest last.
kernels() { find "$root/boot" -maxdepth 1 -type f -name 'vmlinuz-[1-9]*' 2>/dev/null | sed 's|.*/vmlinuz-||' | sort -V; }

without_flavour() { echo "$1" | sed 's/-[a-z].*//'; }

# A kernel's file may be replaced without a new release number, so its time counts. The first process also dates a container's boot.
report_kernel() {
    newest=$(kernels | tail -n 1)
    [ -n "$newest" ] || return 0
    ticks=$(sed 's/.*) //' "$root/proc/1/stat" | cut -d ' ' -f 20)
    boot_time=$(($(awk '$1 == "btime" { print $2 }' "$root/proc/stat") + ticks / $(getconf CLK_TCK)))
    running=$(without_flavour "$(uname -r)")
    if [ "$(stat -c %Z "$root/boot/vmlinuz-$newest")" -gt $boot_time ]; then
        echo "reboot the kernel $newest was installed after the last boot"
    elif ! printf '%s\n' "$(without_flavour "$newest")" "$running" | sort -CV; then
        echo "unbooted the machine has booted the kernel $(uname -r), although $newest is installed"
    fi
}

# Prints the path of one file in the folder of each process.
of_all_processes() { find /proc -maxdepth 1 -name '[0-9]*' 2>/dev/null | sed "s|\$|/$1|"; }

# Prints the processes that hold the sockets whose inodes are the input. systemd holds a socket on behalf of its service.
holders() {
    inodes=$(tr '\n' ' ')
    [ -n "$inodes" ] || return 0
    of_all_processes fd | xargs sh -c 'exec find "$@" -lname "socket:*" -printf "%l%h\n"' find 2>/dev/null |
        awk -F '[^0-9]+' -v inodes=" $inodes" 'index(inodes, " " $2 " ") && $3 != 1 { print $3 }'
}

# Prints the inodes of the Unix sockets that listen at a path.
sockets_at() {
    awk -v name="/${1##*/}" '$4 == "00010000" && index($8, name) { print $7, $8 }' /proc/net/unix | while read -r inode path; do
        [ "$(readlink -m "$path")" != "$(readlink -m "$1")" ] || echo "$inode"
    done
}

# The engine consists of the server of its socket, the parents of the containers, and any name server on their gateways.
engine_processes() {
    for pid in ${CONTAINER_PIDS:-}; do awk '$1 == "PPid:" && $2 > 1 { print $2 }' "/proc/$pid/status" 2>/dev/null; done
    {
        [ -z "${ENGINE_SOCKET:-}" ] || sockets_at "$ENGINE_SOCKET"
        for pid in ${CONTAINER_PIDS:-}; do cat "/proc/$pid/net/route" 2>/dev/null; done |
            awk 'FILENAME == "-" && $2 == "00000000" && $3 != $2 { is_server[$3 ":0035"] = 1 } $2 in is_server { print $10 }' - /proc/net/udp
    } | holders
}

# These cannot restart without the instances: pryvd, the engine, and systemd with the bus through which the guard reaches it.
essential_processes() {
    # shellcheck disable=SC2086 # one word for each process
    printf '%s\n' 1 $PPID ${DAEMON_PID:-} $engine_pids
    sockets_at /run/dbus/system_bus_socket | holders
}

# Prints the packages whose update will need a reboot, as far as the machine can tell before the installation.
essential_packages() {
    owners "$(essential_processes | sed 's|.*|/proc/&/maps|' | xargs grep -sh ' r-xp ' | awk '{ print $6 }')"
    for name in $(owners "$(kernels | sed "s|^|$root/boot/vmlinuz-|")"); do
        echo "$name"
        "${manager}_successors" "$name"
    done
}

# Prints 'PID FILE' for the deleted code in the memory of all processes.
deleted_code() {
    of_all_processes maps | xargs grep -sH ' r-xp .* (deleted)$' |
        awk '{ split($1, path, "/"); sub(/(;[0-9a-f]+|\.dpkg-new)$/, "", $6); print path[3], $6 }' | sort -u
}

# Programs also run code from temporary files. A library's file may have its version in its name, and then has no successor.
was_replaced() {
    folder=${1%/*}
    case $1 in "$root"/*) ;; *) return 1 ;; esac
    { [ -e "$1" ] || includes "$1" '\.so(\.|$)'; } && [ ! -k "$folder" ] && "${manager}_owns" "${folder#"$root"}"
}

report_processes() {
    code=$(deleted_code)
    files=$(echo "$code" | cut -d ' ' -f 2 | sort -u | while read -r file; do ! was_replaced "$file" || echo "$file"; done)
    [ -n "$files" ] || return 0
    essential=$(essential_processes)
    # shellcheck disable=SC2086 # one word for each package
    engine_files=$([ -z "$engines" ] || "${manager}_files" $engines)
    for pid in $(printf '%s\n' "$files" "$code" | awk 'NF == 1 { is_replaced[$1] = 1 } NF == 2 && $2 in is_replaced { print $1 }' | sort -u); do
        program=$(readlink "/proc/$pid/exe") || continue
        program=${program% (deleted)}
        echo "replaced $pid"
        if includes "$essential" "^$pid\$" || echo "$engine_files" | grep -Fxq "${program#"$root"}"; then
            echo "reboot ${program##*/} uses a file that an update has replaced"
        fi
    done
}

if command -v apt-get >/dev/null; then
    manager=apt
elif command -v dnf >/dev/null; then
    manager=dnf
else
    fail $is_unmanaged "it has neither apt nor dnf"
fi

engine_pids=$(engine_processes | sort -u)
engines=$(owners "$(for pid in $engine_pids; do readlink "/proc/$pid/exe"; done)")

[ "$action" = list ] || "${manager}_wait"
[ "$action" != refresh ] || "${manager}_refresh"
audit
if [ -n "$damage" ] && includes "$action" '^install'; then
    [ "$action" = install-drained ] || ! common "$damaged" "$engines" || exit $needs_drain
    noting_boot_changes "${manager}_repair"
    audit
fi

updates='' changed='' refusal=''
"${manager}_find"
[ -z "$updates" ] || "${manager}_simulate"
! includes "$changed" '^pryvd$' || refusal="they need another version of pryvd"

if [ "$action" = list ] || [ "$action" = refresh ]; then
    for update in $updates; do echo "update ${update%%=*}"; done
    if [ -z "$refusal" ] && [ -n "$changed" ] && common "$changed" "$(essential_packages)" >/dev/null; then echo drain; fi
    [ -z "$damage" ] || echo "damaged $damage"
    [ ! -e "$root/run/reboot-required" ] || echo reboot
    "${manager}_omissions"
    report_kernel
    report_processes
    exit 0
fi

# Only a newer version of the damaged package may still help.
if [ -n "$damage" ] && ! { [ -n "$damaged" ] && echo "$changed" | cut -d : -f 1 | grep -Fxq "$damaged"; }; then
    fail $has_failed "$damage, and the repair has failed. Run '$repair_command' on that machine, and fix what it reports"
fi

[ -z "$refusal" ] || fail $has_failed "the updates are not installed: $refusal"
[ -n "$updates" ] || exit 0
[ "$action" = install-drained ] || ! common "$changed" "$engines" || exit $needs_drain
[ -n "$damage" ] || "${manager}_remove_old_kernels"
noting_boot_changes "${manager}_install"
code=$?
echo "$output"
[ $code = 0 ] || fail $has_failed "$(echo "$output" | grep -m 1 -A 1 '^dpkg: error' | tr -d '\r\n')$(last_error | sed 's/^/ /')"
audit
[ -z "$damage" ] || fail $has_failed "$damage"
