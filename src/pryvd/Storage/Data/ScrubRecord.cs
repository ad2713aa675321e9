using System.Text.Json.Serialization;

namespace Pryvd.Agent.Data;

/// <summary>The progress of the scrubs of a standby. A scrub reads the standby first, and then the home.</summary>
/// <param name="VerifiedMs">When the last complete scrub began, or when the first copy was read back.</param>
/// <param name="StartedMs">When the current scrub began, or 0 if none is running.</param>
/// <param name="HasDiverged">The home differs from its hashes, so the next sync must not overwrite the present copy.</param>
/// <param name="AfterRestore">How many more scrubs may follow a restore. All but the last repair the home.</param>
internal sealed partial record ScrubRecord(
    long VerifiedMs = 0,
    long StartedMs = 0,
    long StandbyPosition = 0,
    long HomePosition = 0,
    bool HasDiverged = false,
    int AfterRestore = 0
)
{
    /// <summary>A range that the service writes during a repair gets further attempts.</summary>
    public const int MaxAfterRestore = 4;

    public static ScrubRecord Read(StandbyFolder folder) =>
        RecordFile.Read(PathOf(folder), ScrubFormat.Default.ScrubRecord) ?? new();

    public void Write(StandbyFolder folder) => RecordFile.Write(PathOf(folder), this, ScrubFormat.Default.ScrubRecord);

    private static string PathOf(StandbyFolder folder) => $"{folder.Work}/scrub";

    [JsonSerializable(typeof(ScrubRecord))]
    private sealed partial class ScrubFormat : JsonSerializerContext;
}
