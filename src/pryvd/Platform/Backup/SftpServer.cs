namespace Pryvd.Backup;

/// <summary>OpenSSH's sftp-server, with which a node serves a backup folder to the other nodes.</summary>
internal static class SftpServer
{
    private static readonly string[] Candidates =
    [
        "/usr/lib/openssh/sftp-server",
        "/usr/libexec/openssh/sftp-server",
        "/usr/lib/ssh/sftp-server",
        "/usr/libexec/ssh/sftp-server",
    ];

    /// <summary>Path of sftp-server, or null if it is not installed.</summary>
    public static string? Path => Array.Find(Candidates, File.Exists);

    public static string MissingMessage(string node) =>
        $"sftp-server, which serves the backups to other nodes, is missing on node {node}; install its package there (apt install openssh-sftp-server).";
}
