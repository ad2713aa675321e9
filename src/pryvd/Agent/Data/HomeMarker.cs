using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Rows;

namespace Pryvd.Agent.Data;

/// <summary>
/// The marker file that identifies which instance a data folder belongs to. The file is stored inside the folder, so it is
/// missing if a disk is not mounted or the folder was emptied.
/// </summary>
/// <param name="Generation">Generation of the assignment under which the folder was created.</param>
/// <param name="Job">Id of the job that moved the data to this node, or 0. A folder with a lower job id contains older
/// data.</param>
/// <param name="KeptUntil">When the old folder on the source node of a move will be deleted. Null for the active data
/// folder.</param>
internal sealed partial record HomeMarker(
    string ClusterId,
    string Instance,
    long Generation,
    DateTimeOffset MadeAt,
    long Job = 0,
    DateTimeOffset? KeptUntil = null
)
{
    public const string FileName = ".pryvd-home";

    /// <summary>
    /// Placeholder generation for a data folder that is filled before the instance is assigned. The value is the highest
    /// possible, so the folder counts as newer than any purge of the component. The first assignment replaces the value.
    /// </summary>
    public const long NoAssignmentYet = long.MaxValue;

    private const int MaxBytes = 4_096;

    /// <summary>
    /// The folder's owner before the 'user' key was added to the component file. Null if the key is not set or has always been
    /// set.
    /// </summary>
    public Owner? Before { get; init; }

    /// <summary>
    /// Whether the files in the folder are also owned by the component's Unix user. Versions up to 0.3 changed only the owner of
    /// the folder.
    /// </summary>
    public bool IsGiven { get; init; }

    /// <summary>
    /// Describes the operation that is still copying data into the folder, or null if the data is complete. The instance does not
    /// start until the data is complete.
    /// </summary>
    public string? FilledBy { get; init; }

    /// <summary>
    /// Whether the instance was restarted on another node without this data. If so, its last writes may exist only in this
    /// folder.
    /// </summary>
    public bool IsLeft { get; init; }

    /// <summary>
    /// The data of users who were removed up to this log position has been deleted from this folder. Compare with
    /// <see cref="Model.Users.UserTombstone.RemovedAt"/>. Empty if unknown, as in markers written by version 0.3.
    /// </summary>
    public string Left
    {
        get => field ?? "";
        init;
    }

    /// <summary>
    /// Whether the data was restored from an earlier copy and may therefore include users who have since been removed.
    /// </summary>
    public bool IsReturned { get; init; }

    /// <summary>
    /// The last component version that had a 'release' hook and was started on this data, as COMPONENT:VERSION. Null if there was
    /// none, or if an older pryvd version wrote the marker.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Released { get; init; }

    /// <summary>
    /// A log position used to detect reused user names. If a user was created at or before this position (see
    /// <see cref="Model.Users.User.CreatedAt"/>), the data under that name in this folder belongs to that user. Empty if unknown.
    /// </summary>
    public string Given
    {
        get => field ?? "";
        init;
    }

    /// <summary>When an operator replaced the instance's data with this data. Null if the data was never replaced.</summary>
    public DateTimeOffset? ReplacedAt { get; init; }

    /// <summary>
    /// A timestamp that identifies the data set. The value is preserved when the data is copied or moved, and changes when an
    /// operator replaces the data.
    /// </summary>
    [JsonIgnore]
    public DateTimeOffset Lineage => ReplacedAt ?? MadeAt;

    /// <summary>
    /// Whether this marker belongs to the data folder that the assignment requires, rather than to an outdated copy of the
    /// folder.
    /// </summary>
    public bool IsHomeOf(Assignment assignment) =>
        Generation == NoAssignmentYet || CopyPolicy.MayStartFromHome(assignment, Job, Generation);

    /// <summary>
    /// Marks the data as restored if the node restarted from an older disk image and the instance has not served requests since.
    /// </summary>
    /// <param name="disk">Null if the node never restarted from an older disk image.</param>
    public HomeMarker AdjustForOldDisk(OldDisk? disk) =>
        disk is not null && Generation < disk.Since.Value && UserTombstoneRow.IsBefore(Given, disk.Since)
            ? this with
            {
                IsReturned = true,
            }
            : this;

    /// <summary>Returns null if the folder has no marker.</summary>
    /// <exception cref="IOException">The file exists but is not a readable marker.</exception>
    public static HomeMarker? Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (FileStat.FromPath(path) is null)
        {
            return null;
        }

        try
        {
            // Read defensively, because the instance can replace the marker with any kind of file.
            return
                RegularFile.Read(path, MaxBytes) is { } content
                && JsonSerializer.Deserialize(content, MarkerFormat.Default.HomeMarker)
                    is { ClusterId: not null, Instance: not null } marker
                ? marker
                : throw Damaged(path, "it is not a valid marker");
        }
        catch (JsonException damage)
        {
            throw Damaged(path, damage.Message);
        }
    }

    /// <summary>Returns null if the marker is missing or unreadable.</summary>
    public static HomeMarker? TryRead(string folder)
    {
        try
        {
            return Read(folder);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public static HomeMarker Create(string clusterId, Assignment assignment, DateTimeOffset now) =>
        new(clusterId, assignment.Instance.ToString(), assignment.Generation, now, assignment.HomeJob);

    /// <summary>
    /// Creates the marker for restored data. The marker preserves the age of the data and the record of which removed users were
    /// already deleted.
    /// </summary>
    /// <param name="copied">The marker found in the restored data, or null.</param>
    public static HomeMarker ForRestoredCopy(string clusterId, Assignment assignment, DateTimeOffset now, HomeMarker? copied) =>
        Create(clusterId, assignment, copied?.MadeAt ?? now) with
        {
            Left = copied?.Left ?? "",
            Given = copied?.Given ?? "",
            Released = copied?.Released,
            IsReturned = true,
            ReplacedAt = now,
        };

    public static void Write(string folder, string clusterId, Assignment assignment, DateTimeOffset now) =>
        Create(clusterId, assignment, now).Write(folder);

    public void Write(string folder) =>
        DurableFile.Write(
            Path.Combine(folder, FileName),
            JsonSerializer.SerializeToUtf8Bytes(this, MarkerFormat.Default.HomeMarker),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead
        );

    private static IOException Damaged(string path, string reason) =>
        new(
            $"The marker {path} cannot be read: {reason}. If the data next to it is intact, delete the marker and restore it from a backup; the instance does not start until then."
        );

    /// <summary>Numeric user id and group id.</summary>
    internal sealed record Owner(uint User, uint Group);

    [JsonSerializable(typeof(HomeMarker))]
    private sealed partial class MarkerFormat : JsonSerializerContext;
}
