using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// A file that stores the retention settings of a data folder that is no longer in use. The file is stored next to the folder. If
/// the folder has a marker file, the expiry time is stored in the marker file instead, because version 0.4 reads it from there.
/// </summary>
/// <param name="Inode">The folder's inode number, so that the record does not apply to a later folder with the same name.</param>
internal sealed partial record RetentionRecord(ulong Inode, RetentionTerms Terms)
{
    private const string Suffix = "~retention";

    private const int MaxBytes = 1_024;

    /// <summary>
    /// Returns the path of a folder's retention record. The name starts with a dot, so that shell patterns for the folder do not
    /// match the record.
    /// </summary>
    public static string PathOf(string folder) => $"{Path.GetDirectoryName(folder)}/.{Path.GetFileName(folder)}{Suffix}";

    /// <summary>Returns a component's retention records whose data folders no longer exist.</summary>
    public static IEnumerable<string> Stale(string componentFolder) =>
        Directory
            .GetFiles(componentFolder, $".*{Suffix}")
            .Where(file => !Path.Exists(Path.Combine(componentFolder, Path.GetFileName(file)[1..^Suffix.Length])));

    /// <summary>Reads a folder's retention terms. Returns null if the folder has no valid record.</summary>
    public static RetentionTerms? Read(string folder, ulong inode)
    {
        if (!File.Exists(PathOf(folder)) || RegularFile.Read(PathOf(folder), MaxBytes) is not { } json)
        {
            return null;
        }

        try
        {
            var record = JsonSerializer.Deserialize(json, RetentionFormat.Default.RetentionRecord);
            return record?.Inode == inode ? record.Terms : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public void Write(string folder) =>
        DurableFile.Write(
            PathOf(folder),
            JsonSerializer.SerializeToUtf8Bytes(this, RetentionFormat.Default.RetentionRecord),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );

    [JsonSourceGenerationOptions(UseStringEnumConverter = true)]
    [JsonSerializable(typeof(RetentionRecord))]
    private sealed partial class RetentionFormat : JsonSerializerContext;
}

/// <summary>
/// How long a retired data folder is retained, and why. The properties have the same meaning as in <see cref="DataCopy"/>.
/// </summary>
internal sealed record RetentionTerms(CopyReason Reason, long? ExpiresMs, long TimeMs = 0, bool AwaitsHealth = false)
{
    public static RetentionTerms From(DataCopy copy) => new(copy.Reason, copy.ExpiresMs, copy.TimeMs, copy.AwaitsHealth);
}
