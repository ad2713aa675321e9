using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Rows;

namespace Pryvd.Agent.Data;

/// <summary>
/// The marker file that identifies which instance a data folder belongs to. The file is stored inside the data folder. A missing
/// marker file therefore reveals that a disk is not mounted or that the folder was emptied.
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
    /// Placeholder generation for a data folder that receives its data before the instance is assigned. Purging a component
    /// deletes folders with older generations, so the highest possible value protects this folder. The first assignment replaces
    /// the placeholder with the real generation.
    /// </summary>
    public const long NoAssignmentYet = long.MaxValue;

    private const int MaxBytes = 4_096;

    /// <summary>
    /// The owner that the folder had before the 'user' key was added to the component file. Null if the component file has no
    /// 'user' key, or has had one from the beginning.
    /// </summary>
    public Owner? Before { get; init; }

    /// <summary>
    /// Whether the component's Unix user owns the files in the folder, and not only the folder itself. pryvd 0.3 and earlier
    /// changed only the owner of the folder.
    /// </summary>
    public bool IsGiven { get; init; }

    /// <summary>
    /// Describes the operation that is still copying data into the folder, or null if the data is complete. The instance does not
    /// start until the data is complete.
    /// </summary>
    public string? FilledBy { get; init; }

    /// <summary>
    /// Whether the instance was restarted on another node without the data in this folder. If so, the instance's last writes may
    /// exist only in this folder.
    /// </summary>
    public bool IsLeft { get; init; }

    /// <summary>
    /// The log position up to which user removals have been applied to this folder. The folder holds no data of users who were
    /// removed at or before this position (see <see cref="Model.Users.UserTombstone.RemovedAt"/>). Empty if unknown, as in marker
    /// files written by version 0.3.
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
    /// A log position used to detect that a removed user's name was given to a new user. If the current user with a name was
    /// created at or before this position, the folder's data under that name is theirs (see
    /// <see cref="Model.Users.User.CreatedAt"/>). Empty if unknown.
    /// </summary>
    public string Given
    {
        get => field ?? "";
        init;
    }

    /// <summary>When an operator replaced the instance's data with this data. Null if the data was never replaced.</summary>
    public DateTimeOffset? ReplacedAt { get; init; }

    /// <summary>
    /// A timestamp that serves as the id of the instance's data. The value stays the same when the data is copied or moved, and
    /// changes when an operator replaces the data.
    /// </summary>
    [JsonIgnore]
    public DateTimeOffset Lineage => ReplacedAt ?? MadeAt;

    /// <summary>
    /// Whether this marker file identifies the data folder that the assignment requires, rather than an outdated copy of the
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

    /// <summary>Reads the marker file that identifies a data folder. Returns null if the file does not exist.</summary>
    /// <exception cref="IOException">The marker file exists, but cannot be read or is invalid.</exception>
    public static HomeMarker? Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (FileStat.FromPath(path) is null)
        {
            return null;
        }

        try
        {
            // The marker file may not be a regular file, because the instance's programs can replace it with any kind of file.
            return
                RegularFile.Read(path, MaxBytes) is { } content
                && JsonSerializer.Deserialize(content, MarkerFormat.Default.HomeMarker)
                    is { ClusterId: not null, Instance: not null } marker
                ? marker
                : throw Damaged(path, "its content is not valid");
        }
        catch (JsonException damage)
        {
            throw Damaged(path, damage.Message);
        }
    }

    /// <summary>Reads the marker file that identifies a data folder. Returns null if the file is missing or unreadable.</summary>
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
    /// Creates the marker file for a data folder that was restored from a copy. The new marker keeps two facts from the copy's
    /// marker: how old the data is, and which removed users have already been deleted from it.
    /// </summary>
    /// <param name="copied">The marker file found in the restored data, or null.</param>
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
            $"The marker file {path}, which identifies the data folder, cannot be read: {reason}. The instance does not "
                + "start until the marker is repaired. If the data in the folder is intact, replace the marker with one from "
                + "a backup."
        );

    /// <summary>Numeric user id and group id.</summary>
    internal sealed record Owner(uint User, uint Group);

    [JsonSerializable(typeof(HomeMarker))]
    private sealed partial class MarkerFormat : JsonSerializerContext;
}
