using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// A file beside a retired folder with what its marker cannot hold. It also gives an expiry to a folder without a marker.
/// Where there is a marker, the expiry is stored in the marker, because version 0.4 reads it from there.
/// </summary>
/// <param name="Inode">Of the folder. The record does not apply to a later folder of the same name.</param>
internal sealed partial record RetentionRecord(ulong Inode, RetentionTerms Terms)
{
    private const string Suffix = "~retention";

    private const int MaxBytes = 1_024;

    /// <summary>The leading dot keeps the file out of shell patterns that match the folder.</summary>
    public static string PathOf(string folder) => $"{Path.GetDirectoryName(folder)}/.{Path.GetFileName(folder)}{Suffix}";

    /// <summary>The records in the folder of a component whose own folder no longer exists.</summary>
    public static IEnumerable<string> Stale(string componentFolder) =>
        Directory
            .GetFiles(componentFolder, $".*{Suffix}")
            .Where(file => !Path.Exists(Path.Combine(componentFolder, Path.GetFileName(file)[1..^Suffix.Length])));

    /// <summary>Null if the folder has no valid record.</summary>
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

/// <summary>How long a retired folder is kept, and why. The properties are those of <see cref="DataCopy"/>.</summary>
internal sealed record RetentionTerms(CopyReason Reason, long? ExpiresMs, long TimeMs = 0, bool AwaitsHealth = false)
{
    public static RetentionTerms From(DataCopy copy) => new(copy.Reason, copy.ExpiresMs, copy.TimeMs, copy.AwaitsHealth);
}
