using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Membership;

/// <summary>The repository from which a lost cluster is restored, and the backups that are used.</summary>
/// <param name="Settings">The cluster variables that open the repository. The location contains no password.</param>
internal sealed record LostClusterBackups(
    BackupCatalog Catalog,
    IReadOnlyDictionary<string, string> Settings,
    StoredBackup State,
    IReadOnlyList<StoredBackup> Instances,
    IReadOnlyList<string> Warnings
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
        var warnings = new List<string>();
        var newest = (await catalog.ListAsync(cancel))
            .Where(backup => backup.Cluster == label)
            .GroupBy(backup => backup.Subject)
            .Select(series => Choose([.. series], query, warnings))
            .OfType<StoredBackup>()
            .ToList();
        var limit = request.AtMs == 0 ? "" : " up to that time";
        var state = newest.Find(backup => backup.Subject == StoredBackup.ClusterSubject)
            ?? throw Errors.NotFound($"{location} has no backup of the state of cluster {label}{limit}.");
        return new LostClusterBackups(
            catalog,
            settings,
            state,
            newest.FindAll(backup => InstanceId.TryParse(backup.Subject, out _)),
            warnings
        );
    }

    /// <summary>Returns the components that have backups, but were created after the state was saved.</summary>
    public IReadOnlyList<string> FindUnknown(ClusterState saved) =>
        [
            .. Instances
                .Where(backup => backup.Time > State.Time)
                .Select(backup => backup.Subject.Split('/')[0])
                .Except(saved.Running.Components.Keys),
        ];

    private static StoredBackup? Choose(List<StoredBackup> series, RestoreQuery query, List<string> warnings)
    {
        var choice = CopyPolicy.ChooseForRestore(series, series[0].Cluster, onNodes: [], query);
        if (choice.Copy is not null && InstanceId.TryParse(series[0].Subject, out _))
        {
            warnings.AddRange(choice.Codes.Select(code => RestoreCodes.Explain(code, series[0].Subject)));
        }

        return choice.Backup;
    }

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
