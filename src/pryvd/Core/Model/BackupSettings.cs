using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Model;

/// <summary>The repository, schedule and retention of backups, stored in the cluster variables <c>pryvd.backup.*</c>.</summary>
public sealed partial record BackupSettings
{
    public const string Prefix = Settings.Prefix + "backup.";

    public const string ToKey = Prefix + "to";

    /// <summary>The setting that holds the repository's encryption password.</summary>
    public const string PasswordKey = Prefix + "password";

    public const string ScheduleKey = Prefix + "schedule";

    public const string KeepKey = Prefix + "keep";

    public const string RateKey = Prefix + "rate";

    /// <summary>Prefix of extra environment variables for restic, such as the credentials of a bucket.</summary>
    public const string EnvironmentPrefix = Prefix + "env.";

    /// <summary>The key under which the cluster state stores the time of the last scheduled backup.</summary>
    public const string Scheduled = "schedule";

    /// <summary>The key of the time at which the repository was last found to differ from the cluster's records.</summary>
    internal const string CorrectedKey = "pryvd.repository.corrected";

    /// <summary>The key of the time at which backups were last found to have vanished.</summary>
    internal const string LostKey = "pryvd.repository.lost";

    /// <summary>The key of the time at which a user was last removed, which the next backup of the state must know.</summary>
    internal const string UserRemovedKey = "pryvd.users.removed";

    /// <summary>
    /// The message for a backup whose files changed while they were read. It is for display only; to detect this case, check the
    /// result code.
    /// </summary>
    public const string Inconsistent = "not a point-in-time copy, so it may be inconsistent";

    /// <summary>
    /// Default retention policy of a new repository. It also determines how long the data of deleted users remains in backups.
    /// </summary>
    public const string DefaultKeep = "last=10 daily=7 weekly=4 monthly=6";

    /// <summary>Default backup schedule of a new repository, so that backups run even if the operator sets no schedule.</summary>
    public const string DefaultSchedule = "0 3 * * *";

    /// <summary>
    /// The URL schemes that restic supports for repositories. Any other text before the colon is treated as a node name.
    /// </summary>
    public static readonly IReadOnlyList<string> Schemes =
    [
        "local",
        "sftp",
        "s3",
        "rest",
        "b2",
        "azure",
        "gs",
        "swift",
        "rclone",
    ];

    private const int MaxCharacters = 2_000;

    private static readonly string[] Keys = [ToKey, PasswordKey, ScheduleKey, KeepKey, RateKey];

    private static readonly string[] RetentionPeriods = ["last", "hourly", "daily", "weekly", "monthly", "yearly"];

    /// <summary>
    /// A folder, NODE:FOLDER, or a restic repository URL without its password. Empty if backups are not configured.
    /// </summary>
    public required string To { get; init; }

    /// <summary>Cluster time at which the backup repository was configured.</summary>
    public long RepositorySetMs { get; init; }

    /// <summary>A five-field cron expression in UTC, or empty for no schedule.</summary>
    public required string Schedule { get; init; }

    /// <summary>Cluster time at which the schedule was set.</summary>
    public required long ScheduleSetMs { get; init; }

    /// <summary>The retention policy, such as <c>daily=7 weekly=4</c>, or empty to keep all backups.</summary>
    public required string Keep { get; init; }

    /// <summary>Whether the server lets the nodes delete nothing, so that 'backup prune' cleans up from another machine.</summary>
    public bool IsAppendOnly { get; init; }

    /// <summary>Bandwidth limit for uploads and downloads in bytes per second, or 0 for no limit.</summary>
    public required long Rate { get; init; }

    /// <summary>The key in <see cref="ClusterState.Backups"/> for the time of the data in a subject's last backup.</summary>
    public static string DataKeyOf(string subject) => $"data-of/{subject}";

    public static BackupSettings From(VarTable vars) =>
        new()
        {
            To = Text(vars, ToKey),
            RepositorySetMs = Find(vars, ToKey)?.TimeMs ?? 0,
            Schedule = Text(vars, ScheduleKey),
            ScheduleSetMs = Find(vars, ScheduleKey)?.TimeMs ?? 0,
            Keep = SettingRule.AppendOnly.Read(vars) == 0 ? Text(vars, KeepKey) : "",
            IsAppendOnly = SettingRule.AppendOnly.Read(vars) != 0,
            Rate = Quantities.TryBytes(Text(vars, RateKey), out var rate) ? rate : 0,
        };

    /// <summary>Returns the node that hosts the repository folder, or null if all nodes access the repository directly.</summary>
    /// <param name="to">The backup location, as in <see cref="To"/>.</param>
    public static string? NodeOf(string to) =>
        to.Split(':', 2) is [var node, ['/', ..]] && Names.IsName(node) && !Schemes.Contains(node) ? node : null;

    /// <summary>Masks the passwords of all URLs in the text.</summary>
    public static string MaskPasswords(string text) => Password().Replace(text, "***");

    /// <summary>
    /// Returns true if the value is a repository URL with a plain-text password. This happens if the URL was set directly instead
    /// of with <c>backup setup</c>, which encrypts the password.
    /// </summary>
    public static bool HasPassword(string key, string json) => key == ToKey && MaskPasswords(json) != json;

    /// <summary>Returns true if the key is a backup setting.</summary>
    public static bool IsKey(string key) =>
        Keys.Contains(key)
        || (key.StartsWith(EnvironmentPrefix, StringComparison.Ordinal) && IsVariable(key[EnvironmentPrefix.Length..]));

    /// <summary>
    /// Returns the environment variables that restic needs to access the repository. Secret values are still encrypted.
    /// </summary>
    public static IEnumerable<(string Name, ExtraVar Value)> Environment(VarTable vars) =>
        vars.InScope(VarScope.Cluster)
            .Where(item => item.Name.Key == PasswordKey || item.Name.Key.StartsWith(EnvironmentPrefix, StringComparison.Ordinal))
            .Select(item => (VariableOf(item.Name.Key), item));

    /// <summary>Returns the environment variable of restic for the setting with the password or with a credential.</summary>
    public static string VariableOf(string key) => key == PasswordKey ? "RESTIC_PASSWORD" : key[EnvironmentPrefix.Length..];

    /// <summary>Whether the setting is the repository's location, its password or one of its credentials.</summary>
    public static bool OpensRepository(string key) =>
        key is ToKey or PasswordKey || (IsKey(key) && key.StartsWith(EnvironmentPrefix, StringComparison.Ordinal));

    /// <summary>Returns an error message, or null if the value is valid.</summary>
    public static string? Validate(string key, string json)
    {
        if (!json.StartsWith('"') || json.Length > MaxCharacters)
        {
            return $"{key} must be a string with at most {MaxCharacters} characters";
        }

        var text = ExtraVar.Unquote(json);
        return key switch
        {
            ScheduleKey when !IsSchedule(text) =>
                $"{key} must be a cron expression with five fields, in UTC, such as \"0 3 * * *\" for 3:00 every night",
            KeepKey when !IsRetention(text) =>
                $"{key} must specify how many backups are kept, such as \"daily=7 weekly=4\"; it knows {string.Join(", ", RetentionPeriods)}",
            RateKey when !Quantities.TryBytes(text, out var rate) || rate < 1_024 =>
                $"{key} must be a limit in bytes per second, such as \"20MiB\"",
            _ => text.Any(char.IsControl) || text.Length == 0 ? $"{key} must be a string without control characters" : null,
        };
    }

    /// <summary>Parses a retention policy into pairs, such as <c>daily</c> and 7.</summary>
    public static IEnumerable<(string Age, int Count)> ParseRetention(string keep) =>
        keep.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(rule => rule.Split('='))
            .Select(pair => (pair[0], int.Parse(pair[1], CultureInfo.InvariantCulture)));

    private static bool IsRetention(string text) =>
        text.Split(' ', StringSplitOptions.RemoveEmptyEntries) is { Length: > 0 } rules
        && rules.All(rule =>
            rule.Split('=') is [var age, var count]
            && RetentionPeriods.Contains(age)
            && int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number is > 0 and < 10_000
        );

    /// <summary>
    /// Checks only the basic cron syntax, so that all pryvd versions accept the same values. Only the leader fully parses the
    /// schedule.
    /// </summary>
    private static bool IsSchedule(string text) =>
        text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Length == 5
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is ' ' or '*' or '/' or ',' or '-' or '?' or '#');

    private static bool IsVariable(string name) => name.Length > 0 && name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_');

    private static ExtraVar? Find(VarTable vars, string key) => vars.Find(new VarName(VarScope.Cluster, key));

    private static string Text(VarTable vars, string key) =>
        Find(vars, key) is { IsSecret: false } item ? ExtraVar.Unquote(item.Json) : "";

    [GeneratedRegex(@"(?<=://[^/\s:@""]*:)[^/\s""]+(?=@)")]
    private static partial Regex Password();
}
