using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Membership;

/// <summary>The repository from which a lost cluster is restored, and the backups that are used.</summary>
/// <param name="Settings">The cluster variables that open the repository. The location contains no password.</param>
internal sealed record LostClusterBackups(
    BackupCatalog Catalog,
    IReadOnlyDictionary<string, string> Settings,
    StoredBackup State,
    IReadOnlyList<StoredBackup> All,
    RestoreQuery Query
)
{
    /// <param name="self">The name of this node.</param>
    /// <exception cref="ResticException">The repository cannot be read.</exception>
    public static async Task<LostClusterBackups> OpenAsync(
        RestoreClusterRequest request,
        string self,
        DateTimeOffset now,
        CancellationToken cancel
    )
    {
        var settings = SettingsOf(request, self);
        var location = settings[BackupSettings.ToKey];
        var environment = settings
            .Where(item => item.Key != BackupSettings.ToKey)
            .ToDictionary(item => BackupSettings.VariableOf(item.Key), item => item.Value, StringComparer.Ordinal);

        // A lost node may have left a lock, and a drill must not write one.
        var repository = BackupLocations.Open(location, environment, rate: 0, self) with
        {
            Options = ["--no-lock", "--no-cache"],
        };
        var catalog = new BackupCatalog(repository);
        var label = BackupLocations.NameOf(request.Cluster, request.ClusterId);
        var query = new RestoreQuery(now.ToUnixTimeMilliseconds(), request.AtMs == 0 ? null : request.AtMs);
        var all = (await catalog.ListAsync(cancel)).Where(backup => backup.Cluster == label).ToList();
        var limit = request.AtMs == 0 ? "" : " up to that time";
        var states = all.FindAll(backup => backup.Subject == StoredBackup.ClusterSubject);
        var state = CopyPolicy.ChooseForRestore(states, label, onNodes: [], query).Backup
            ?? throw Errors.NotFound($"{location} has no backup of the state of cluster {label}{limit}.");
        return new LostClusterBackups(catalog, settings, state, all, query);
    }

    /// <summary>Returns the backup for each instance.</summary>
    /// <param name="saved">The content of <see cref="State"/>, which knows the data that restores have replaced.</param>
    public List<StoredBackup> ChooseInstances(ClusterState saved, Action<string> reportWarning)
    {
        var chosen = new List<StoredBackup>();
        var all = ProjectLives.Mark(All, State.Cluster, ProjectLives.CurrentIn(saved.Running));
        foreach (var series in all.GroupBy(backup => backup.Subject))
        {
            if (!InstanceId.TryParse(series.Key, out var instance))
            {
                continue;
            }

            var query = Query with
            {
                ReplacedMs = [BackupJob.SourceAssignment(saved, instance)?.History.ReplacedMs ?? 0],
                LastRestore = RestoreJob.RestoredFrom(saved, instance),
            };
            var choice = CopyPolicy.ChooseForRestore([.. series], State.Cluster, onNodes: [], query);
            if (choice.Backup is { } backup)
            {
                chosen.Add(backup);
                choice.Codes.ToList().ForEach(code => reportWarning(RestoreCodes.Explain(code, series.Key)));
            }
            else if (choice.Codes.Contains(RestoreCodes.Inconsistent))
            {
                reportWarning(RestoreCodes.Explain(RestoreCodes.Inconsistent, series.Key));
            }

            if (
                series.Any(item =>
                    item.IsOfOtherLife
                    && item.Time > State.Time
                    && item.Time.ToUnixTimeMilliseconds() <= (Query.AtMs ?? long.MaxValue)
                )
            )
            {
                reportWarning(
                    $"{instance.Component} was purged and created again after the state was saved. The earlier project returns; "
                        + $"'{Suggestion.BackupList.For(instance)}' also shows the backups of the later one."
                );
            }
        }

        return chosen;
    }

    /// <summary>Returns the components that have backups, but were created after the state was saved.</summary>
    public IReadOnlyList<string> FindUnknown(ClusterState saved, IEnumerable<StoredBackup> chosen) =>
        [
            .. chosen
                .Where(backup => backup.Time > State.Time)
                .Select(backup => backup.Subject.Split('/')[0])
                .Except(saved.Running.Components.Keys),
        ];

    private static Dictionary<string, string> SettingsOf(RestoreClusterRequest request, string self)
    {
        var settings = request.Repository.Where(item => BackupSettings.OpensRepository(item.Key)).ToDictionary();
        if (!settings.TryGetValue(BackupSettings.ToKey, out var location) || !settings.ContainsKey(BackupSettings.PasswordKey))
        {
            throw Errors.Invalid($"A restore needs {BackupSettings.ToKey} and {BackupSettings.PasswordKey}.");
        }

        if (BackupLocations.Validate(location) is { } error)
        {
            throw Errors.Invalid(error);
        }

        if (BackupSettings.NodeOf(location) is { } node && node != self)
        {
            throw Errors.Invalid($"The backups are in a folder on {node}, so the restore must begin on that machine.");
        }

        var masked = BackupSettings.MaskPasswords(location);
        if (masked != location)
        {
            settings[BackupSettings.ToKey] = masked;
            settings[BackupSettings.EnvironmentPrefix + Repository.LocationVariable] = location;
        }

        return settings;
    }
}
