using System.Security.Cryptography;
using System.Text;
using Pryv.V1;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// A checkout's record of the files that were fetched from one project of one cluster. For any other project, those files are
/// ordinary local files.
/// </summary>
/// <param name="Owner">Identifies the cluster and the project.</param>
internal sealed record FetchRecord(string Owner)
{
    /// <summary>The folder beside the compose file. It is never sent.</summary>
    public const string FolderName = ".pryvd-fetched";

    public static async Task<FetchRecord> ForAsync(Call call, string project)
    {
        var status = await call.Read(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        return new(Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{status.ClusterId}/{project}")))[..16]);
    }

    /// <summary>Whether anything was ever fetched into the checkout of a folder.</summary>
    public static bool ExistsFor(string folder) =>
        AndAbove(folder).Any(above => Directory.Exists(Path.Combine(above, FolderName)));

    /// <summary>Returns a folder and all folders above it.</summary>
    public static IEnumerable<string> AndAbove(string folder)
    {
        for (var above = Path.TrimEndingDirectorySeparator(folder); above is not null; above = Path.GetDirectoryName(above))
        {
            yield return above;
        }
    }

    /// <summary>Returns the fingerprints of the fetched files in a mounted folder, by their paths within it.</summary>
    public Dictionary<string, string> Read(string folder)
    {
        if (AndAbove(folder).FirstOrDefault(above => File.Exists(FileOf(above))) is not { } checkout)
        {
            return [];
        }

        var prefix = KeyOf(checkout, folder);
        return ReadAll(checkout)
            .Where(entry => entry.Key.StartsWith($"{prefix}/", StringComparison.Ordinal))
            .ToDictionary(entry => entry.Key[prefix.Length..], entry => entry.Value);
    }

    /// <param name="paths">The local paths that were just fetched.</param>
    public void Add(string checkout, IEnumerable<string> paths)
    {
        var record = ReadAll(checkout);
        foreach (var path in paths)
        {
            record[KeyOf(checkout, path)] = LocalBundle.FingerprintOf(
                Directory.Exists(path) ? new DirectoryInfo(path) : new FileInfo(path)
            );
        }

        var folder = Directory.CreateDirectory(Path.Combine(checkout, FolderName)).FullName;
        File.WriteAllText(Path.Combine(folder, ".gitignore"), "*\n");
        var partial = Path.Combine(folder, Path.GetRandomFileName());
        File.WriteAllBytes(partial, StringMapJson.Format(record));
        File.Move(partial, FileOf(checkout), overwrite: true);
    }

    private static string KeyOf(string checkout, string path) =>
        ComposeFolder.ToComposePath(
            Path.TrimEndingDirectorySeparator(path)[checkout.TrimEnd(Path.DirectorySeparatorChar).Length..]
        );

    private string FileOf(string checkout) => Path.Combine(checkout, FolderName, $"{Owner}.json");

    private Dictionary<string, string> ReadAll(string checkout) =>
        (File.Exists(FileOf(checkout)) ? StringMapJson.Parse(File.ReadAllBytes(FileOf(checkout))) : null) ?? [];
}
