using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Users;

namespace Pryvd.Backup;

/// <summary>One backup in a repository.</summary>
/// <param name="Id">The full restic snapshot id.</param>
/// <param name="Subject">What was backed up: an instance such as <c>core/1</c>, a user such as <c>user/core/ana</c>, or
/// <see cref="ClusterSubject"/>.</param>
/// <param name="Cluster">Name and id of the cluster that created the backup.</param>
/// <param name="Generation">
/// The instance's generation at the time of the backup. The generation increases when the instance is reassigned.
/// </param>
/// <param name="Size">Disk usage in bytes, excluding the holes of sparse files, or null if not recorded.</param>
public sealed record StoredBackup(
    string Id,
    string Subject,
    string Cluster,
    string Node,
    long Generation,
    DateTimeOffset Time,
    long? Size
)
{
    /// <summary>The name under which backups of the cluster's state and artifacts are stored.</summary>
    public const string ClusterSubject = "cluster";

    /// <summary>The file in a cluster backup that <c>pryvd snapshot restore</c> accepts.</summary>
    public const string StateFile = "state.snapshot";

    /// <summary>
    /// Prefix for restic's host field in incomplete backups. It keeps restic and older pryvd versions from grouping them with
    /// complete backups.
    /// </summary>
    public const string IncompletePrefix = "incomplete:";

    /// <summary>The fraction that <see cref="Time"/> lacks, because users name whole seconds. It orders the backups of one second.</summary>
    public int Millisecond { get; init; }

    /// <summary>
    /// Whether unreadable files are missing from the backup. Such a backup is restored only when requested by id.
    /// </summary>
    public bool IsIncomplete { get; init; }

    /// <summary>Tag of a backup whose files are all from the same point in time.</summary>
    public const string PointInTimeTag = ConsistencyTag + "one";

    /// <summary>Tag of a backup whose files were read one by one while they were being modified.</summary>
    public const string TornTag = ConsistencyTag + "none";

    private const string ConsistencyTag = "moment:";

    /// <summary>
    /// Whether all files in the backup are from the same point in time. Null for backups from releases that did not record this.
    /// </summary>
    public bool? IsPointInTime { get; init; }

    /// <summary>Whether a failed backup has left these files. They are restored only by their id, and count as no backup.</summary>
    internal bool IsSalvage => IsIncomplete || IsPointInTime == false;

    /// <summary>Whether a later backup says that this one was an attempt whose files may have changed while they were read.</summary>
    internal bool IsDiscarded { get; init; }

    /// <summary>The <see cref="ArchivedLog.Series"/> that continues this backup, or empty.</summary>
    public string Series { get; init; } = "";

    /// <summary>When the database began to write this backup. Only set with <see cref="Series"/>.</summary>
    public DateTimeOffset Started { get; init; }

    /// <summary>The position in bytes from which this backup needs the archived log. Null if the backup does not say.</summary>
    public long? LogFrom { get; init; }

    /// <summary>Whether the archived log continues beyond <see cref="LogUntil"/>, after a gap.</summary>
    public bool HasLogGap { get; init; }

    /// <summary>The latest time to which the archived log can bring this backup, or null.</summary>
    public DateTimeOffset? LogUntil { get; init; }

    /// <summary>Until when nothing was committed after <see cref="LogUntil"/>. Only the database's node knows; see <see cref="IdleLogs"/>.</summary>
    public DateTimeOffset? IdleUntil { get; init; }

    /// <summary>Tag of a backup of the cluster state that a deploy has caused.</summary>
    public const string AfterDeployTag = "after-deploy";

    public bool IsAfterDeploy { get; init; }

    /// <summary>Tag of the backups that are made every few minutes; see <see cref="FrequentRetention"/>.</summary>
    public const string FrequentTag = "frequent";

    public bool IsFrequent { get; init; }

    /// <summary>The <see cref="DeployedVersion"/> that wrote the data, or 0 if it was not recorded.</summary>
    public long Version { get; init; }

    /// <summary>The later versions that have written to the archived log.</summary>
    public IReadOnlyList<DeployedVersion> LogVersions { get; init; } = [];

    /// <summary>The <see cref="ProjectLives">life</see> of the component, or null if the release did not record it.</summary>
    internal long? Life { get; init; }

    /// <summary>Whether the backup belongs to another project that had the same name. Only a cluster knows that.</summary>
    internal bool IsOfOtherLife { get; init; }

    /// <summary>When this data took the place of the instance's earlier data, as in a restore. 0 if it never did.</summary>
    internal long ReplacedMs { get; init; }

    /// <summary>Number of segments in user/COMPONENT/NAME.</summary>
    private const int UserPathSegments = 3;

    private const string ClusterTag = "cluster:";
    private const string NodeTag = "node:";
    private const string GenerationTag = "generation:";
    private const string SizeTag = "size:";
    private const string ProjectTag = "project:";
    private const string LifeTag = "life:";
    private const string ReplacedTag = "replaced-data-at:";
    private const string DiscardTag = "discards:";

    /// <summary>
    /// Whether this is a backup of the given subject, or of an instance of the given component. Empty matches all.
    /// </summary>
    public bool IsOf(string name) =>
        name.Length == 0 || Subject == name || Subject.StartsWith($"{name}/", StringComparison.Ordinal);

    /// <summary>The project of a backed-up instance. Empty for other backups, and if it is not known.</summary>
    public string Project { get; init; } = "";

    /// <summary>Like <see cref="IsOf"/>, but 'shop' and 'shop/db' also select the backups of the project's database.</summary>
    public bool IsSelectedBy(string name)
    {
        if (IsOf(name))
        {
            return true;
        }

        // Old backups do not name their project, but only a generated component archives a log.
        var project = Project.Length == 0 && Series.Length > 0 ? MemberNames.ProjectOf(Component) : Project;
        return name.Split('/') is [var named, var service]
            ? named == project && MemberNames.Create(project, service) == Component
            : name == project;
    }

    /// <summary>Returns the backup with the project that its component belongs to now, unless the backup names one.</summary>
    public StoredBackup WithProject(ComponentTables running) =>
        Project.Length == 0 && InstanceId.TryParse(Subject, out _) && Model.Projects.Project.Find(running, Component) is { } found
            ? this with
            {
                Project = found.Name,
            }
            : this;

    private string Component => Subject.Split('/')[0];

    public string ShortId => Id[..Math.Min(8, Id.Length)];

    /// <summary>
    /// Returns the value for restic's host field, which restic uses to find the previous backup of the same data. The value
    /// appears on restic's command line, which all local users can see. A user's name is therefore replaced by its HMAC, computed
    /// with the backup key. The real name is stored in the backup's path, which is encrypted.
    /// </summary>
    public static string HostOf(string subject, string key) =>
        !IsUser(subject)
            ? subject
            : UserEvent.Subject
                + Convert.ToHexStringLower(
                    HMACSHA256.HashData(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(subject)).AsSpan(0, 16)
                );

    /// <summary>Returns the tags that restic stores with a backup.</summary>
    public static IReadOnlyList<string> TagsOf(string cluster, string node, long generation) =>
        [ClusterTag + cluster, NodeTag + node, string.Create(CultureInfo.InvariantCulture, $"{GenerationTag}{generation}")];

    /// <summary>Returns the component of an instance or user, or null for the cluster state.</summary>
    internal static string? ComponentOf(string subject) =>
        subject.Split('/') switch
        {
            ["user", var component, _] => component,
            [var component, _] => component,
            _ => null,
        };

    public static string ProjectTagOf(string project) => ProjectTag + project;

    internal static string LifeTagOf(long life) => string.Create(CultureInfo.InvariantCulture, $"{LifeTag}{life}");

    internal static string ReplacedTagOf(long ms) => string.Create(CultureInfo.InvariantCulture, $"{ReplacedTag}{ms}");

    internal static string DiscardTagOf(long timeMs) => string.Create(CultureInfo.InvariantCulture, $"{DiscardTag}{timeMs}");

    public static string SizeTagOf(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{SizeTag}{bytes}");

    /// <summary>Returns the tag that selects the backups of one cluster.</summary>
    public static string TagOf(string cluster) => ClusterTag + cluster;

    /// <summary>
    /// Parses the output of <c>restic snapshots --json</c>, newest first. Skips snapshots that other programs store in the same
    /// repository.
    /// </summary>
    /// <exception cref="ResticException">The output is not a snapshot list.</exception>
    public static IReadOnlyList<StoredBackup> ReadAll(string json)
    {
        var tagged = ReadList(json, item => Read(item) is { } backup ? new TaggedBackup(backup, TagsIn(item)) : null);
        var (backups, logs) = (MarkDiscarded(tagged), ReadLogs(json));
        return
        [
            .. backups
                .Select(backup =>
                    backup with
                    {
                        LogUntil = ArchivedLog.EndFor(logs, backups, backup),
                        HasLogGap = ArchivedLog.HasGapAfter(logs, backup),
                        LogVersions = ArchivedLog.VersionsAfter(logs, backup),
                    }
                )
                .OrderByDescending(copy => (copy.Time, copy.Millisecond)),
        ];
    }

    /// <inheritdoc cref="ReadAll"/>
    public static IReadOnlyList<ArchivedLog> ReadLogs(string json) => ReadList(json, item => Tag(
                TagsIn(item),
                ArchivedLog.SeriesTag
            )
                is { } series
            && Tag(TagsIn(item), ArchivedLog.BatchTag) is { } batch
                ? new ArchivedLog(
                    item.GetProperty("id").GetString()!,
                    series,
                    batch,
                    item.GetProperty("time").GetDateTimeOffset()
                )
                {
                    Version = DeployedVersion.Parse(Tag(TagsIn(item), DeployedVersion.TagPrefix)),
                    EndsBatch = TagsIn(item).Contains(ArchivedLog.EndTag),
                    Wal = WalCoverage.Parse(Tag(TagsIn(item), ArchivedLog.WalTag)),
                }
                : null);

    private static List<StoredBackup> MarkDiscarded(List<TaggedBackup> all)
    {
        var discarded = (
            from later in all
            from tag in later.Tags
            where tag.StartsWith(DiscardTag, StringComparison.Ordinal)
            select (later.Backup.Cluster, later.Backup.Subject, tag)
        ).ToHashSet();
        return all.ConvertAll(item =>
        {
            var backup = item.Backup;
            var tag = DiscardTagOf(backup.Time.ToUnixTimeMilliseconds() + backup.Millisecond);
            return !backup.IsIncomplete && discarded.Contains((backup.Cluster, backup.Subject, tag))
                ? backup with
                {
                    IsDiscarded = true,
                    IsPointInTime = false,
                }
                : backup;
        });
    }

    private static List<string> TagsIn(JsonElement item) =>
        item.TryGetProperty("tags", out var tags) && tags.ValueKind == JsonValueKind.Array
            ? [.. tags.EnumerateArray().Select(tag => tag.GetString()!)]
            : [];

    private static List<T> ReadList<T>(string json, Func<JsonElement, T?> read)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return [.. document.RootElement.EnumerateArray().Select(read).OfType<T>()];
        }
        catch (Exception failure)
            when (failure is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new ResticException($"restic did not return a valid list of backups: {failure.Message}");
        }
    }

    private static StoredBackup? Read(JsonElement item)
    {
        var tags = TagsIn(item);
        var time = item.GetProperty("time").GetDateTimeOffset();
        return Tag(tags, ClusterTag) is not { } cluster
            ? null
            : new StoredBackup(
                item.GetProperty("id").GetString()!,
                SubjectOf(item),
                cluster,
                Tag(tags, NodeTag) ?? "",
                Number(tags, GenerationTag) ?? 0,
                time.AddMilliseconds(-time.Millisecond),
                Number(tags, SizeTag)
            )
            {
                Millisecond = time.Millisecond,
                IsAfterDeploy = tags.Contains(AfterDeployTag),
                IsFrequent = tags.Contains(FrequentTag),
                Version = DeployedVersion.Parse(Tag(tags, DeployedVersion.TagPrefix))?.Number ?? 0,
                Project = Tag(tags, ProjectTag) ?? "",
                Life = Number(tags, LifeTag),
                ReplacedMs = Number(tags, ReplacedTag) ?? 0,
                Series = Tag(tags, ArchivedLog.SeriesTag) ?? "",
                LogFrom = Number(tags, ArchivedLog.FromTag),
                Started = Number(tags, ArchivedLog.StartTag) is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : default,
                IsIncomplete = item.GetProperty("hostname").GetString()!.StartsWith(IncompletePrefix, StringComparison.Ordinal),
                IsPointInTime = Tag(tags, ConsistencyTag) is { } consistency
                    ? ConsistencyTag + consistency == PointInTimeTag
                    : null,
            };
    }

    private static string SubjectOf(JsonElement item) =>
        item.GetProperty("hostname").GetString()!.Replace(IncompletePrefix, "", StringComparison.Ordinal) is var host
        && !IsUser(host)
            ? host
            : string.Join('/', item.GetProperty("paths")[0].GetString()!.Split('/').TakeLast(UserPathSegments));

    private static bool IsUser(string subject) => subject.StartsWith(UserEvent.Subject, StringComparison.Ordinal);

    private static long? Number(IEnumerable<string> tags, string name) =>
        long.TryParse(Tag(tags, name), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? Tag(IEnumerable<string> tags, string name) =>
        tags.FirstOrDefault(tag => tag.StartsWith(name, StringComparison.Ordinal))?[name.Length..];

    private sealed record TaggedBackup(StoredBackup Backup, List<string> Tags);
}
