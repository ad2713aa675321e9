using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Serves the folder that holds the cluster's backups to all other nodes. The sftp server sees only that folder and, read-only,
/// the machine's executables. The folder's content is encrypted, and all nodes have the key.
/// </summary>
internal static class StoreStream
{
    // Runs in its own mount namespace, so that nothing stays mounted. The script enters the folder first, because the folder may
    // be below /mnt.
    private const string Jail = $"""
        cd "$1"
        mount -t tmpfs -o mode=755,size=1m pryvd /mnt
        mkdir /mnt/usr /mnt/etc /mnt/dev /mnt{Places.InsideStore}
        mount --bind . /mnt{Places.InsideStore}
        : >/mnt/dev/null
        mount --bind /dev/null /mnt/dev/null
        mount --bind /usr /mnt/usr
        mount -o remount,bind,ro /mnt/usr
        for link in /lib /lib64; do [ ! -L "$link" ] || cp -P "$link" /mnt/; done
        echo root:x:0:0:root:/:/bin/false >/mnt/etc/passwd
        exec chroot /mnt "$2" -d {Places.InsideStore}
        """;

    private static readonly string[] Servers = ["/usr/lib/openssh/sftp-server", "/usr/libexec/openssh/sftp-server", "/usr/lib/ssh/sftp-server"];
    private static readonly TimeSpan Longest = TimeSpan.FromDays(20);

    /// <summary>Path of sftp-server, or null if it is not installed.</summary>
    public static string? Server => Array.Find(Servers, File.Exists);

    public static readonly StreamKind Kind = new(Places.StoreStream, (ask, _) => Task.FromResult(Compose(ask))) { IsForJobs = false };

    public static string Missing(string node) =>
        $"sftp-server, which serves the backups to other nodes, is missing on node {node}; install its package there (apt install openssh-sftp-server).";

    private static BoundedCommand Compose(StreamAsk ask)
    {
        var self = ask.Parts.Self.Name;
        if (Places.FolderOn(BackupSettings.Of(ask.State.Vars).To, self) is not { } folder)
        {
            throw Errors.Conflict($"The cluster's backups are not on node {self}.");
        }

        var server = Server ?? throw Errors.Conflict(Missing(self));
        return new BoundedCommand(["/usr/bin/unshare", "--mount", "/bin/sh", "-ec", Jail, "sh", folder, server], new Dictionary<string, string> { ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin" }, "/") { Timeout = Longest };
    }
}
