using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>Locates rsync, which is used to copy the data folders of instances.</summary>
internal static partial class Rsync
{
    public const string SearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private static readonly Version ClearsTrailingZerosSince = new(3, 3);

    /// <summary>
    /// Caches the version check for each rsync path. The executable's modification time is stored to detect a package upgrade or
    /// downgrade.
    /// </summary>
    private static readonly ConcurrentDictionary<string, (DateTime Modified, bool IsSafe)> _known = new(StringComparer.Ordinal);

    /// <exception cref="IOException">Rsync is not installed.</exception>
    public static string Find(string node) =>
        SearchPath.Split(':').Select(folder => $"{folder}/rsync").FirstOrDefault(File.Exists)
        ?? throw new IOException(
            $"rsync, which copies the data, is missing on node {node}; install it on that node (apt install rsync)"
        );

    /// <summary>
    /// Whether <c>--sparse --inplace</c> is safe on existing files. Before 3.3.0, rsync leaves the old bytes where a file now ends
    /// in zeros, and reports success. An unknown version counts as unsafe.
    /// </summary>
    public static async Task<bool> CanUpdateSparselyAsync(string program, CancellationToken cancel)
    {
        var modified = File.GetLastWriteTimeUtc(program);
        if (_known.TryGetValue(program, out var known) && known.Modified == modified)
        {
            return known.IsSafe;
        }

        var command = new BoundedCommand([program, "--version"], new Dictionary<string, string> { ["PATH"] = SearchPath }, "/")
        {
            Timeout = TimeSpan.FromSeconds(30),
            MaxOutput = 16 << 10,
        };
        var end = await command.RunAsync(cancel);
        var isSafe =
            Version.TryParse(VersionLine().Match(end.Output).Groups[1].Value, out var version)
            && version >= ClearsTrailingZerosSince;
        if (end.ExitCode == 0)
        {
            _known[program] = (modified, isSafe);
        }

        return isSafe;
    }

    [GeneratedRegex(@"^rsync\s+version v?(\d+\.\d+)")]
    private static partial Regex VersionLine();
}
