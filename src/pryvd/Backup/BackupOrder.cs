using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Backup;

/// <summary>
/// What a process of its own does with restic. The guard runs it, so it outlives the daemon that began it. The order is in its environment, because it
/// may name a user, and everybody on the machine sees command lines.
/// </summary>
public sealed partial record BackupOrder
{
    /// <summary>The command that carries out an order; people do not see it.</summary>
    public const string Verb = "backup-work";

    public const string Variable = "PRYVD_BACKUP_ORDER";

    /// <summary>Saves <see cref="Paths"/>.</summary>
    public const string Save = "save";

    /// <summary>Brings <see cref="Copy"/> into <see cref="Target"/>, which is emptied before.</summary>
    public const string Fetch = "fetch";

    /// <summary>Deletes what <see cref="Keep"/> does not keep.</summary>
    public const string Tidy = "tidy";

    /// <summary>Deletes all backups of <see cref="Subject"/>, and says until when there are those of <see cref="Paths"/>.</summary>
    public const string Forget = "forget";

    public required string Action { get; init; }

    /// <summary>Further arguments for restic.</summary>
    public IReadOnlyList<string> Options { get; init; } = [];

    /// <summary>What is saved: an instance, a user or the cluster.</summary>
    public string Subject { get; init; } = "";

    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>Relative to the folder in which the process runs.</summary>
    public IReadOnlyList<string> Paths { get; init; } = [];

    /// <summary>Where there may be a copy of the folder, of one moment; empty where nothing writes to it.</summary>
    public string Beside { get; init; } = "";

    /// <summary>The file with <see cref="Moments.SavedBefore"/>.</summary>
    public string Before { get; init; } = "";

    /// <summary>Whether something may write to <see cref="Paths"/> while they are saved as they lie there.</summary>
    public bool IsWritten { get; init; }

    public string Copy { get; init; } = "";

    /// <summary>Absolute path.</summary>
    public string Target { get; init; } = "";

    /// <summary>Such as <c>daily=7</c>.</summary>
    public string Keep { get; init; } = "";

    /// <summary>When backups are made, which decides when old ones are deleted.</summary>
    public string Schedule { get; init; } = "";

    /// <summary>The instances that the cluster has. Null in orders of a daemon before 0.5.</summary>
    public BackupSubjects? Subjects { get; init; }

    /// <summary>The cluster's time when the process was started, in milliseconds since 1970; 0 where nobody said it.</summary>
    public long TimeMs { get; init; }

    public string ToJson() => JsonSerializer.Serialize(this, OrderFormat.Default.BackupOrder);

    /// <exception cref="JsonException">It is none.</exception>
    public static BackupOrder Parse(string json) => JsonSerializer.Deserialize(json, OrderFormat.Default.BackupOrder) ?? throw new JsonException("The order is empty.");

    [JsonSerializable(typeof(BackupOrder))]
    private sealed partial class OrderFormat : JsonSerializerContext;
}
