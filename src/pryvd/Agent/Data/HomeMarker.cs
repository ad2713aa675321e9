using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Rows;

namespace Pryvd.Agent.Data;

/// <summary>
/// The file in an instance's data folder that identifies its owner (invariant 11). It is stored inside the folder, so it is
/// missing if a disk is not mounted or the folder was emptied.
/// </summary>
/// <param name="Generation">Generation of the assignment under which the home was created.</param>
/// <param name="Job">Id of the job that moved the data here, or 0. Of two copies, the one with the lower id is older.</param>
/// <param name="KeptUntil">When a copy left behind by a move will be deleted. Null for a home.</param>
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
    /// The generation of a home that is filled before it has an assignment. It is newer than any purge, and is replaced by the
    /// generation of the first assignment.
    /// </summary>
    public const long NoAssignmentYet = long.MaxValue;

    private const int MaxBytes = 4_096;

    /// <summary>
    /// The folder's owner before the component named a user. Null if the component names no user, or always did.
    /// </summary>
    public Owner? Before { get; init; }

    /// <summary>
    /// Whether the folder's contents were also changed to the component's user. Until 0.3 only the folder itself was.
    /// </summary>
    public bool IsGiven { get; init; }

    /// <summary>
    /// Describes the operation that is still filling the home, or null if the data is complete. The instance is assigned here but
    /// does not start.
    /// </summary>
    public string? FilledBy { get; init; }

    /// <summary>
    /// Whether the instance continued elsewhere without this data, so that its last writes may exist only here.
    /// </summary>
    public bool IsLeft { get; init; }

    /// <summary>
    /// Log position up to which the data of removed users has been deleted from this home, comparable to
    /// <see cref="Model.Users.UserTombstone.RemovedAt"/>. Empty if unknown, as in markers of 0.3.
    /// </summary>
    public string Left
    {
        get => field ?? "";
        init;
    }

    /// <summary>Whether the data was restored from a copy and may include users who were removed since.</summary>
    public bool IsReturned { get; init; }

    /// <summary>
    /// Users created up to this log position (see <see cref="Model.Users.User.CreatedAt"/>) own the data stored under their names in
    /// this home. Empty if unknown.
    /// </summary>
    public string Given
    {
        get => field ?? "";
        init;
    }

    /// <summary>When an operator replaced the instance's data with this data. Null if the data was never replaced.</summary>
    public DateTimeOffset? ReplacedAt { get; init; }

    /// <summary>
    /// Identifies the data's history. It is the same for all copies across moves, and changes when the data is replaced.
    /// </summary>
    [JsonIgnore]
    public DateTimeOffset Lineage => ReplacedAt ?? MadeAt;

    /// <summary>Whether this is the home that the assignment requires, rather than an older copy.</summary>
    public bool IsHomeOf(Assignment assignment) =>
        Generation == NoAssignmentYet || CopyPolicy.MayStartFromHome(assignment, Job, Generation);

    /// <summary>
    /// Adjusts the marker for a node that restarted with an older disk: a home that has not served since then is treated as a
    /// restored copy.
    /// </summary>
    /// <param name="disk">Null if the node never restarted with an older disk.</param>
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
            // The instance can replace the marker with any kind of file.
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
    /// Creates the marker for a copy that becomes the home. It keeps the copy's age and its record of which removed users were
    /// already deleted.
    /// </summary>
    /// <param name="copied">The copy's own marker, or null.</param>
    public static HomeMarker ForRestoredCopy(string clusterId, Assignment assignment, DateTimeOffset now, HomeMarker? copied) =>
        Create(clusterId, assignment, copied?.MadeAt ?? now) with
        {
            Left = copied?.Left ?? "",
            Given = copied?.Given ?? "",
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
