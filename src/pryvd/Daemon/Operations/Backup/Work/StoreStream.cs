using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Serves the cluster's backup folder to all other nodes over SFTP. The SFTP server can access only the backup folder and,
/// read-only, the machine's executables. The backups are encrypted with a key that all nodes share.
/// </summary>
internal static class StoreStream
{
    // The script that restricts the SFTP server's view of the file system. It runs in its own mount namespace, so that its mounts
    // disappear when it exits. It changes into the backup folder first, because that folder may be below /mnt.
    private const string Jail = $"""
        cd "$1"
        mount -t tmpfs -o mode=755,size=1m pryvd /mnt
        mkdir /mnt/usr /mnt/etc /mnt/dev /mnt{BackupLocations.InsideStore}
        mount --bind . /mnt{BackupLocations.InsideStore}
        : >/mnt/dev/null
        mount --bind /dev/null /mnt/dev/null
        mount --bind /usr /mnt/usr
        mount -o remount,bind,ro /mnt/usr
        for link in /lib /lib64; do [ ! -L "$link" ] || cp -P "$link" /mnt/; done
        echo root:x:0:0:root:/:/bin/false >/mnt/etc/passwd
        exec chroot /mnt "$2" -d {BackupLocations.InsideStore}
        """;

    private static readonly TimeSpan SessionTimeout = TimeSpan.FromDays(20);

    public static readonly StreamKind Kind = new(BackupLocations.StoreStream, (request, _) => Task.FromResult(Compose(request)))
    {
        IsForJobs = false,
    };

    private static BoundedCommand Compose(StreamRequest request)
    {
        var self = request.Context.Self.Name;
        if (BackupLocations.FolderOn(BackupSettings.From(request.State.Vars).To, self) is not { } folder)
        {
            throw Errors.Conflict($"Node {self} does not store the cluster's backups.");
        }

        var server = SftpServer.Path ?? throw Errors.Conflict(SftpServer.MissingMessage(self));
        return new BoundedCommand(
            ["/usr/bin/unshare", "--mount", "/bin/sh", "-ec", Jail, "sh", folder, server],
            new Dictionary<string, string> { ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin" },
            "/"
        )
        {
            Timeout = SessionTimeout,
        };
    }
}
