using System.Text.Json.Serialization;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// A file next to an unused data folder that says how long to keep the folder. If the folder has a marker file, the expiry time
/// goes there instead.
/// </summary>
/// <param name="Inode">The folder's inode number, so that the record does not apply to a later folder with the same name.</param>
internal sealed partial record RetentionRecord(ulong Inode, RetentionTerms Terms)
{
    public const string Kind = "retention";

    public static string PathOf(string folder) => RecordFile.Beside(folder, Kind);

    /// <summary>Reads a folder's retention terms. Returns null if the folder has no valid record.</summary>
    public static RetentionTerms? Read(string folder, ulong inode)
    {
        var record = RecordFile.Read(PathOf(folder), RetentionFormat.Default.RetentionRecord);
        return record?.Inode == inode ? record.Terms : null;
    }

    public void Write(string folder) => RecordFile.Write(PathOf(folder), this, RetentionFormat.Default.RetentionRecord);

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
