using Pryvd.Guard;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Keeps a node's data on another disk, by binding a folder of that disk to the usual data folder. Every unit and command then
/// finds the data where it always is. The services require the mount through their StateDirectory, so they do not start
/// without the disk.
/// </summary>
internal static class DataDiskSetup
{
    private const string DataFolder = GuardOptions.DefaultDataDir;
    private const string Unit = "var-lib-pryvd.mount";

    /// <summary>File systems that lose data at a reboot, or lack Unix owners, reliable locks or durable renames.</summary>
    private static readonly string[] UnsuitableFileSystems =
    [
        "tmpfs",
        "ramfs",
        "nfs",
        "nfs4",
        "cifs",
        "smb3",
        "vfat",
        "exfat",
        "ntfs",
        "ntfs3",
        "fuseblk",
    ];

    /// <summary>Returns the read-only script that prints the facts about the data folder, for <see cref="MachineSurvey"/>.</summary>
    /// <param name="disk">The mount point of the data disk, or an empty string. It needs no quoting.</param>
    public static string SurveyScript(string disk) =>
        $$"""
            data={{DataFolder}} disk={{disk}}
            has_unit() { [ -n "$(systemctl show -p FragmentPath --value -- "$(systemd-escape -p --suffix=mount "$1")" 2>/dev/null)" ]; }
            in_fstab() { findmnt --fstab --mountpoint "$1" >/dev/null 2>&1; }
            folder=${disk:-$data}
            [ -d "$folder" ] || folder=/var/lib
            echo "data_folder=$folder"
            echo "free_kib=$(df -Pk "$folder" | { read -r _; read -r _ _ _ free _; echo "$free"; })"
            echo "file_system=$(findmnt -no FSTYPE -T "$folder" | tail -n 1)"
            echo "mount_options=$(findmnt -no OPTIONS -T "$folder" | tail -n 1)"
            if [ -z "$disk" ]; then
              if ! mountpoint -q $data && { in_fstab $data || has_unit $data; }; then echo data_disk=missing; fi
            elif [ "$disk/pryvd" -ef $data ]; then echo data_disk=in_use
            elif ! mountpoint -q "$disk"; then echo data_disk=not_mounted
            elif mountpoint -q $data || in_fstab $data || [ -L $data ]; then echo data_disk=other
            elif [ -e $data/identity/cluster.json ] || [ -n "$(ls $data/homes 2>/dev/null)" ]; then echo data_disk=hides_data
            elif [ -n "$(ls -A "$disk/pryvd" 2>/dev/null)" ]; then echo data_disk=has_data
            elif in_fstab "$disk" || has_unit "$disk" || [ "$(findmnt -no FSTYPE "$disk")" = zfs ]; then echo data_disk=new
            else echo data_disk=temporary
            fi
            echo "disk=$disk"
            """;

    public static IEnumerable<string> Problems(MachineSurvey machine)
    {
        var disk = machine.DataDisk;
        var problem = machine.DataDiskState switch
        {
            "missing" =>
                $"a disk is configured for {DataFolder}, but is not mounted. Attach it, and run 'systemctl start {Unit}'.",
            "not_mounted" => $"no disk is mounted at {disk}. Format the disk, mount it with a line in /etc/fstab, and give "
                + "that folder to --data-disk.",
            "temporary" => $"{disk} would not be mounted after a reboot. Add it to /etc/fstab.",
            "other" => $"{DataFolder} already leads to another disk. Omit --data-disk, or remove that mount or link.",
            "hides_data" => $"{DataFolder} has data, which the disk would hide. Omit --data-disk, or move that folder away.",
            "has_data" => $"{disk}/pryvd has the data of an earlier node. Move that folder away, or choose another disk.",
            _ => null,
        };
        if (problem is not null)
        {
            yield return problem;
        }
        else if (UnsuitableFileSystems.Contains(machine.FileSystem))
        {
            yield return $"{machine.DataFolder} is on {machine.FileSystem}, which cannot keep a node's data safe. Name a disk "
                + "with ext4, XFS, Btrfs or ZFS with --data-disk.";
        }
        else if (machine.MountOptions.FirstOrDefault(option => option is "ro" or "noexec") is { } option)
        {
            yield return $"{machine.DataFolder} is mounted with the option '{option}', but a node writes there and runs "
                + "programs from there. Remove the option, or name another disk with --data-disk.";
        }
    }

    public static bool IsDue(MachineSurvey machine) => machine.DataDiskState == "new";

    /// <summary>
    /// The unit asserts the disk's mount, because systemd would otherwise create a missing source folder on the system disk.
    /// Without default dependencies, a missing disk does not stop the boot.
    /// </summary>
    public static Task MountAsync(RemoteMachine machine, string disk) =>
        machine.RunAsync(
            "mount the data disk",
            $"""
            systemctl stop pryvd.service pryvd-guard.service 2>/dev/null || true
            install -d -m 711 {disk}/pryvd {DataFolder}
            cat >/etc/systemd/system/{Unit} <<'UNIT'
            [Unit]
            Description=Data folder of pryvd on {disk}
            DefaultDependencies=no
            RequiresMountsFor={disk}
            AssertPathIsMountPoint={disk}
            After=local-fs.target
            Conflicts=umount.target
            Before=umount.target

            [Mount]
            What={disk}/pryvd
            Where={DataFolder}
            Type=none
            Options=bind
            UNIT
            sync /etc/systemd/system/{Unit} /etc/systemd/system {disk}
            systemctl daemon-reload
            systemctl start {Unit}
            """
        );
}
