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
/// <param name="Generation">The instance's generation (fencing token) when the folder was created.</param>
/// <param name="Job">
/// Id of the job that moved the data to this node, or 0. Of two folders of the same instance, the one with the lower job id has
/// the older data.
/// </param>
/// <param name="KeptUntil">
/// When this folder will be deleted, if the instance has moved to another node. Null while the folder is in use.
/// </param>
internal sealed partial record HomeMarker(
    string ClusterId,
    string Instance,
    long Generation,
    DateTimeOffset MadeAt,
    long Job = 0,
    DateTimeOffset? KeptUntil = null
)
{
    public const string FileName = HomePath.MarkerName;

    /// <summary>
    /// A placeholder generation number for a data folder that is filled before its instance is assigned to a node. The value is
    /// the highest possible, because purging a component deletes the folders with lower numbers. The real number replaces it when
    /// the instance is assigned.
    /// </summary>
    public const long NoAssignmentYet = long.MaxValue;

    private const int MaxBytes = 4_096;

    /// <summary>
    /// The folder's Unix owner before the 'user' key was added to the component file. Null if that key is not set, or was set
    /// from the start.
    /// </summary>
    public Owner? Before { get; init; }

    /// <summary>
    /// Whether the files in the folder belong to the component's Unix user. Otherwise only the folder
    /// itself may.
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
    /// The folder holds no data of users who were removed up to this Raft log position (see
    /// <see cref="Model.Users.UserTombstone.RemovedAt"/>). Empty if unknown.
    /// </summary>
    public string Left
    {
        get => field ?? "";
        init;
    }

    /// <summary>
    /// True if the data was restored from an older copy. It may then include users who have since been removed.
    /// </summary>
    public bool IsReturned { get; init; }

    /// <summary>
    /// The last version with a 'release' hook that ran on this data, as COMPONENT:VERSION. Null if there was none, or if an older
    /// pryvd wrote this file.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Released { get; init; }

    /// <summary>
    /// A Raft log position, used to detect reused user names. A user created at or before this position owns the data that this
    /// folder stores under the user's name (see <see cref="Model.Users.User.CreatedAt"/>). Empty if unknown.
    /// </summary>
    public string Given
    {
        get => field ?? "";
        init;
    }

    /// <summary>The time up to which an archived log was replayed on a backup. The data is then newer than its marker.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? ReplayedUntil { get; init; }

    /// <summary>The instance in another namespace from which this data was copied, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CopiedFrom { get; init; }

    /// <summary>Whether the 'anonymize' hook must still run on this data.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AwaitsAnonymizing { get; init; }

    /// <summary>When an operator replaced the instance's data with this data. Null if the data was never replaced.</summary>
    public DateTimeOffset? ReplacedAt { get; init; }

    /// <summary>
    /// A timestamp that serves as the id of the instance's data. The value stays the same when the data is copied or moved, and
    /// changes when an operator replaces the data.
    /// </summary>
    [JsonIgnore]
    public DateTimeOffset Lineage => ReplacedAt ?? MadeAt;

    /// <summary>Whether this marker file belongs to the instance's current data folder, and not to an outdated copy.</summary>
    public bool IsHomeOf(Assignment assignment) =>
        Generation == NoAssignmentYet || CopyPolicy.MayStartFromHome(assignment, Job, Generation);

    /// <summary>
    /// Marks the data as restored if the node's disk was reset to an older image and the instance has served no requests since.
    /// </summary>
    /// <param name="disk">Describes the restore of this node's disk from an older image, or null if that never happened.</param>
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

        // The instance can replace this file with anything, so it may not be a regular file.
        return Parse(RegularFile.Read(path, MaxBytes) ?? throw Damaged(path, "its content is not valid"), path);
    }

    /// <exception cref="IOException">The content is invalid.</exception>
    internal static HomeMarker Parse(byte[] content, string path = FileName)
    {
        try
        {
            return
                JsonSerializer.Deserialize(content, MarkerFormat.Default.HomeMarker)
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
    /// Creates the metadata file for a data folder that was restored from a copy. It keeps two facts from the copy's metadata:
    /// how old the data is, and which removed users have already been deleted from it.
    /// </summary>
    /// <param name="copied">The metadata file found in the restored data, or null.</param>
    public static HomeMarker ForRestoredCopy(string clusterId, Assignment assignment, DateTimeOffset now, HomeMarker? copied) =>
        Create(clusterId, assignment, copied?.MadeAt ?? now) with
        {
            Left = copied?.Left ?? "",
            Given = copied?.Given ?? "",
            ReplayedUntil = copied?.ReplayedUntil,
            Released = copied?.Released,
            CopiedFrom = copied?.CopiedFrom,
            AwaitsAnonymizing = copied?.AwaitsAnonymizing ?? false,
            IsReturned = true,
            ReplacedAt = now,
        };

    /// <summary>Passes on what a marker knows about removed users, when their data moves into another data folder.</summary>
    public static void CopyUserPositions(string from, string to)
    {
        if (Read(from) is { } source && Read(to) is { } target)
        {
            var updated = target with
            {
                Left = source.Left,
                Given = source.Given,
                IsReturned = source.IsReturned || target.IsReturned,
                ReplayedUntil = source.ReplayedUntil,
            };
            updated.Write(to);
        }
    }

    public static void Write(string folder, string clusterId, Assignment assignment, DateTimeOffset now) =>
        Create(clusterId, assignment, now).Write(folder);

    public void Write(string folder)
    {
        ClearNames(folder);
        DurableFile.Write(
            Path.Combine(folder, FileName),
            JsonSerializer.SerializeToUtf8Bytes(this, MarkerFormat.Default.HomeMarker),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead
        );
    }

    /// <summary>Renames the folders that a service has given the name of the marker or of its temporary file.</summary>
    public static void ClearNames(string folder)
    {
        foreach (var path in (string[])[$"{folder}/{FileName}", $"{folder}/{FileName}.tmp"])
        {
            if (FileStat.FromPath(path) is { IsFolder: true })
            {
                CopyStore.RenameToFree(path, $"{path}-");
            }
        }
    }

    private static IOException Damaged(string path, string reason) =>
        new(
            $"The marker file {path}, which identifies the data folder, cannot be read: {reason}. The project does not "
                + "start until the marker is repaired. If the data in the folder is intact, replace the marker with one from "
                + "a backup."
        );

    /// <summary>Numeric user id and group id.</summary>
    internal sealed record Owner(uint User, uint Group);

    [JsonSerializable(typeof(HomeMarker))]
    private sealed partial class MarkerFormat : JsonSerializerContext;
}
