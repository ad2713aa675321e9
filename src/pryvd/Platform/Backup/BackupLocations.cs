using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Translates a configured backup location into the settings that restic needs to reach it.</summary>
public static class BackupLocations
{
    /// <summary>Name of the node-to-node stream that gives access to a backup folder on one node.</summary>
    public const string StoreStream = "store";

    /// <summary>The path of the backup folder as other nodes see it over SFTP.</summary>
    public const string InsideStore = "/backups";

    /// <param name="to">A folder, NODE:FOLDER, or a restic repository string. A password in it may be masked.</param>
    /// <param name="environment">
    /// Environment variables with the repository's key and credentials. <see cref="Repository.LocationVariable"/> holds the
    /// location including its password.
    /// </param>
    /// <param name="rate">Bandwidth limit in bytes per second, or 0 for none.</param>
    /// <param name="self">Name of this node, or null outside a cluster.</param>
    /// <param name="streamCommand">The command that connects to another node (<c>pryvd stream</c>), without arguments.</param>
    public static Repository Open(
        string to,
        IReadOnlyDictionary<string, string> environment,
        long rate,
        string? self = null,
        string streamCommand = ""
    )
    {
        var kibibytes = Math.Max(1, rate >> 10).ToString(CultureInfo.InvariantCulture);
        List<string> options = rate == 0 ? [] : ["--limit-upload", kibibytes, "--limit-download", kibibytes];
        var location =
            environment.GetValueOrDefault(Repository.LocationVariable) is { } unmasked
            && BackupSettings.MaskPasswords(unmasked) == to
                ? unmasked
                : to;
        if (NodeOf(to) is { } node)
        {
            location = FolderOn(to, self) ?? $"sftp:{node}:{InsideStore}";
            if (node != self)
            {
                options.AddRange([
                    "-o",
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"sftp.command={streamCommand} {node} {StoreStream} {Random.Shared.Next()}"
                    ),
                ]);
            }
        }

        var name = BackupSettings.MaskPasswords(to);
        return new Repository(
            name,
            new Dictionary<string, string>(environment, StringComparer.Ordinal)
            {
                [Repository.LocationVariable] = location,
                [Repository.NameVariable] = name,
            },
            options
        );
    }

    /// <summary>Returns an error message if the location is invalid, otherwise null.</summary>
    public static string? Validate(string to) =>
        to.StartsWith('/')
        || NodeOf(to) is not null
        || (to.Contains(':', StringComparison.Ordinal) && BackupSettings.Schemes.Contains(to.Split(':')[0]))
            ? null
            : $"'{Clip.To(BackupSettings.MaskPasswords(to), 200)}' is not a valid backup location: use the absolute "
                + "path of a folder that all nodes mount, NODE:/FOLDER for a folder on one node, or a restic repository "
                + "such as s3:https://s3.example/bucket.";

    /// <summary>Whether the location is a bucket or a server outside the cluster.</summary>
    public static bool IsRemote(string to) =>
        to.Split(':') is [not "local" and var scheme, _, ..] && BackupSettings.Schemes.Contains(scheme);

    /// <summary>Whether nodes test the location by opening it. They recognize a shared folder by its content instead.</summary>
    public static bool IsProbed(string to) => NodeOf(to) is not null || IsRemote(to);

    /// <inheritdoc cref="BackupSettings.NodeOf"/>
    public static string? NodeOf(string to) => BackupSettings.NodeOf(to);

    /// <summary>Returns the folder if the location is on this node, otherwise null.</summary>
    public static string? FolderOn(string to, string? self) =>
        NodeOf(to) is { } node && node == self ? to[(node.Length + 1)..] : null;

    /// <summary>Returns the label of a cluster's backups: its name and the start of its id. A drill reads those of the original.</summary>
    public static string NameOf(ClusterInfo cluster) =>
        cluster.Restoration is { IsDrill: true } drill ? drill.DrillOf : NameOf(cluster.Name, cluster.Id);

    public static string NameOf(string cluster, string id) => $"{cluster}-{id[..Math.Min(8, id.Length)]}";
}
