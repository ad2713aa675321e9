using System.Text.Json.Serialization;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>The last damage that was found in a standby or its home. The record outlasts the standby, which a move deletes.</summary>
/// <param name="Finding">A description for operators.</param>
internal sealed partial record DamageRecord(string Finding, long TimeMs)
{
    public const string Kind = "damage";

    /// <summary>Returns the record if it is from the last day. An older one is deleted.</summary>
    public static DamageRecord? ReadRecent(StandbyFolder folder, long nowMs)
    {
        var record = RecordFile.Read(PathOf(folder), DamageFormat.Default.DamageRecord);
        if (record is null || Math.Abs(nowMs - record.TimeMs) < CopyPolicy.DefaultRetentionMs)
        {
            return record;
        }

        File.Delete(PathOf(folder));
        return null;
    }

    public void Write(StandbyFolder folder) => RecordFile.Write(PathOf(folder), this, DamageFormat.Default.DamageRecord);

    private static string PathOf(StandbyFolder folder) => RecordFile.Beside(folder.Path, Kind);

    [JsonSerializable(typeof(DamageRecord))]
    private sealed partial class DamageFormat : JsonSerializerContext;
}
