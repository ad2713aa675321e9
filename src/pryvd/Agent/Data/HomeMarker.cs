using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Rows;

namespace Pryvd.Agent.Data;

/// <summary>
/// The file in an instance's data folder that names its owner (invariant 11). It lies in the folder itself, so it is missing when a disk is not
/// mounted or the folder was emptied.
/// </summary>
/// <param name="Generation">Generation of the order under which it was made.</param>
/// <param name="Job">The job that moved it here; 0 for none. Of two copies the one with the lower number is the older one.</param>
/// <param name="KeptUntil">When a copy is deleted that was left behind by a move; null for a home.</param>
internal sealed partial record HomeMarker(string ClusterId, string Instance, long Generation, DateTimeOffset MadeAt, long Job = 0, DateTimeOffset? KeptUntil = null)
{
    public const string FileName = ".pryvd-home";

    /// <summary>Generation of a home that is filled before there is an order. It is newer than all that was purged, and gets that of its first order.</summary>
    public const long NoOrderYet = long.MaxValue;

    private const int MaxBytes = 4_096;

    /// <summary>Who had the folder before the component named a user; null when it named none, or always did.</summary>
    public Owner? Before { get; init; }

    /// <summary>Whether all that is in the folder was given to that user, too. Until 0.3 only the folder itself was.</summary>
    public bool IsGiven { get; init; }

    /// <summary>What still fills the home, in words for people; null when all its data is there. The instance belongs here, but nothing starts.</summary>
    public string? FilledBy { get; init; }

    /// <summary>Whether the instance went on elsewhere without this data, so that what it wrote last may be here alone.</summary>
    public bool IsLeft { get; init; }

    /// <summary>Who left the instance until this point of the log has nothing here, as <see cref="Model.Users.FormerUser.Left"/>; empty when that is not known, as in markers of 0.3.</summary>
    public string Left { get => field ?? ""; init; }

    /// <summary>Whether the data came back from a copy, and may have people who have left since.</summary>
    public bool IsReturned { get; init; }

    /// <summary>Whoever got a name until this point of the log, as <see cref="Model.Users.User.Given"/>, has what is here under it; empty when that is not known.</summary>
    public string Given { get => field ?? ""; init; }

    /// <summary>When somebody gave the instance this data in place of other; null where it has gone on with what it had.</summary>
    public DateTimeOffset? ReplacedAt { get; init; }

    /// <summary>The same for all copies of data that has only gone on, wherever it went. After a decision on other data it is another one.</summary>
    [JsonIgnore]
    public DateTimeOffset Line => ReplacedAt ?? MadeAt;

    /// <summary>Whether it is the home that an order wants, and not an older copy.</summary>
    public bool IsHomeOf(Assignment order) => Generation == NoOrderYet || CopyPolicy.MayStartFromHome(order, Job, Generation);

    /// <summary>The marker as it counts on a node that came back with an older disk: a home that has not served since then is a copy that came back.</summary>
    /// <param name="disk">Null where the node never did.</param>
    public HomeMarker On(OldDisk? disk) => disk is not null && Generation < disk.Since.Value && FormerUserRow.IsBefore(Given, disk.Since) ? this with { IsReturned = true } : this;

    /// <summary>Null when there is none.</summary>
    /// <exception cref="IOException">The file is there but cannot be read as a marker.</exception>
    public static HomeMarker? Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (FileFacts.OfPath(path) is null)
        {
            return null;
        }

        try
        {
            // The instance can put anything in its place.
            return PlainFile.Read(path, MaxBytes) is { } content && JsonSerializer.Deserialize(content, MarkerFormat.Default.HomeMarker) is { ClusterId: not null, Instance: not null } marker
                ? marker
                : throw Damaged(path, "it is no marker");
        }
        catch (JsonException damage)
        {
            throw Damaged(path, damage.Message);
        }
    }

    /// <summary>Null also where it cannot be read.</summary>
    public static HomeMarker? TryRead(string folder)
    {
        try
        {
            return Read(folder);
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public static HomeMarker Of(string clusterId, Assignment order, DateTimeOffset now) => new(clusterId, order.Instance.ToString(), order.Generation, now, order.HomeJob);

    /// <summary>Of a copy that becomes the home. Its data is as old as it was, and whoever had left before the copy was made is not in it.</summary>
    /// <param name="copied">The marker that the copy has; null for none.</param>
    public static HomeMarker OfReturned(string clusterId, Assignment order, DateTimeOffset now, HomeMarker? copied) =>
        Of(clusterId, order, copied?.MadeAt ?? now) with { Left = copied?.Left ?? "", Given = copied?.Given ?? "", IsReturned = true, ReplacedAt = now };

    public static void Write(string folder, string clusterId, Assignment order, DateTimeOffset now) => Of(clusterId, order, now).Write(folder);

    public void Write(string folder) => DurableFile.Write(
        Path.Combine(folder, FileName),
        JsonSerializer.SerializeToUtf8Bytes(this, MarkerFormat.Default.HomeMarker),
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);

    private static IOException Damaged(string path, string why) =>
        new($"The marker {path} cannot be read: {why}. If the data beside it is whole, delete the marker and restore it from a backup; nothing is started on it until then.");

    /// <summary>Numbers of a user and a group.</summary>
    internal sealed record Owner(uint User, uint Group);

    [JsonSerializable(typeof(HomeMarker))]
    private sealed partial class MarkerFormat : JsonSerializerContext;
}
