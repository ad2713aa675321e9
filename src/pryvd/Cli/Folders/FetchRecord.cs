using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Pryv.V1;
using Pryvd.Cli.Client;

namespace Pryvd.Cli.Folders;

/// <summary>
/// A checkout's record of the files that it has fetched from, or pushed to, one project of one cluster. For any other project,
/// those files are local files, which <see cref="PulledFiles"/> keeps out of namespaces.
/// </summary>
/// <param name="Checkout">The folder of the compose file.</param>
/// <param name="Owner">Identifies the cluster and the project.</param>
internal sealed partial record FetchRecord(string Checkout, string Owner)
{
    /// <summary>The folder beside the compose file. It is never sent.</summary>
    public const string FolderName = ".pryvd-fetched";

    private string FilePath => Path.Combine(Checkout, FolderName, $"{Owner}.json");

    /// <param name="elsewhere">The local folder, if it is not the one that the project mounts.</param>
    public static async Task<FetchRecord> ForAsync(Call call, string checkout, string project, string elsewhere = "")
    {
        var status = await call.Read(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{status.ClusterId}/{project}{elsewhere}"));
        return new(checkout, Convert.ToHexStringLower(hash)[..16]);
    }

    public static bool ExistsIn(string checkout) => Directory.Exists(Path.Combine(checkout, FolderName));

    /// <summary>Returns the checkout's records of all other projects, namespaces and clusters.</summary>
    public IEnumerable<FetchRecord> Others() =>
        Directory
            .EnumerateFiles(Path.Combine(Checkout, FolderName), "*.json")
            .Select(path => this with { Owner = Path.GetFileNameWithoutExtension(path) })
            .Where(other => other != this);

    public static string NewId() => RandomNumberGenerator.GetHexString(12, lowercase: true);

    /// <summary>Returns the files of a folder in the project's data, by their paths within it. The folder's own path is empty.</summary>
    public Dictionary<string, FetchedFile> Read(string folder) =>
        ReadAll()
            .Where(entry => $"{entry.Key}/".StartsWith($"{folder}/", StringComparison.Ordinal))
            .ToDictionary(entry => entry.Key[folder.Length..], entry => entry.Value);

    /// <param name="files">Null forgets a path.</param>
    public void Update(string folder, IEnumerable<(string Path, FetchedFile? File)> files)
    {
        var record = ReadAll();
        foreach (var (path, file) in files)
        {
            record.Remove(folder + path);
            if (file is not null)
            {
                record[folder + path] = file;
            }
        }

        var directory = Directory.CreateDirectory(Path.Combine(Checkout, FolderName)).FullName;
        File.WriteAllText(Path.Combine(directory, ".gitignore"), "*\n");
        var partial = Path.Combine(directory, Path.GetRandomFileName());
        File.WriteAllBytes(
            partial,
            JsonSerializer.SerializeToUtf8Bytes(record, RecordFormat.Default.DictionaryStringFetchedFile)
        );
        File.Move(partial, FilePath, overwrite: true);
    }

    private Dictionary<string, FetchedFile> ReadAll()
    {
        try
        {
            return (
                File.Exists(FilePath)
                    ? JsonSerializer.Deserialize(File.ReadAllBytes(FilePath), RecordFormat.Default.DictionaryStringFetchedFile)
                    : null
            ) ?? [];
        }
        catch (Exception failure) when (failure is JsonException or UnauthorizedAccessException)
        {
            // Without the record, a deploy would send old copies of files that the cluster has deleted.
            throw CliException.Failed(
                $"{FilePath} cannot be read: {failure.Message}",
                "delete it together with the fetched files, and run 'pryvd data pull'"
            );
        }
    }

    [JsonSourceGenerationOptions(
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
    )]
    [JsonSerializable(typeof(Dictionary<string, FetchedFile>))]
    private sealed partial class RecordFormat : JsonSerializerContext;
}

/// <param name="Id">Identifies the fetch, so that the cluster can record that an edit of it was sent.</param>
internal sealed record FetchedFile(string Fingerprint, string Id)
{
    /// <summary>What this checkout has sent since, so that it is no edit any more when another checkout sends the file.</summary>
    public string? SentAs { get; init; }

    /// <summary>What the cluster had recorded before that. A rollback returns to it.</summary>
    public string? SentOver { get; init; }

    /// <summary>Whether the content came to the cluster from a checkout, and so is not data that the project has written.</summary>
    public bool IsFromCheckout { get; init; }

    /// <summary>The owner in the cluster, which only root can give the local file.</summary>
    public int? User { get; init; }

    public int? Group { get; init; }
}
