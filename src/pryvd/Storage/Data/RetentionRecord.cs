using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// A file next to an unused data folder that says how long to keep the folder. If the folder has a marker file, the expiry time
/// goes there instead, because version 0.4 reads it from there.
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

    /// <summary>Returns the files that set an expiry for data folders of the component that no longer exist.</summary>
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
/// How long a data folder that is no longer in use is kept, and why. See <see cref="DataCopy"/> for the meaning of each property.
/// </summary>
internal sealed record RetentionTerms(CopyReason Reason, long? ExpiresMs, long TimeMs = 0, bool AwaitsHealth = false)
{
    public static RetentionTerms From(DataCopy copy) => new(copy.Reason, copy.ExpiresMs, copy.TimeMs, copy.AwaitsHealth);
}
