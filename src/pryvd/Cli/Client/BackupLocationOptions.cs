using System.CommandLine;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Backup;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// Determines the backup location, either from the cluster's settings or from the command line after the cluster was lost. In the
/// second case no daemon is contacted, and restic's own variables (RESTIC_PASSWORD, AWS_ACCESS_KEY_ID, ...) apply.
/// </summary>
internal sealed class BackupLocationOptions
{
    private const string LocationVariable = "PRYVD_BACKUP_PLACE";

    private static readonly string[] KeyVariables =
    [
        Repository.KeyVariable,
        Repository.KeyVariable + "_FILE",
        Repository.KeyVariable + "_COMMAND",
    ];

    public Option<string> Location { get; } =
        new("--place") { Description = $"Backup location, for use without a cluster ({LocationVariable})", HelpName = "PLACE" };

    public Option<string> KeyFile { get; } =
        new("--key-file")
        {
            Description = "With --place: a file with the key that 'backup setup' printed (RESTIC_PASSWORD); - for standard input",
            HelpName = "FILE",
        };

    /// <summary>
    /// Returns the location from the command line or the environment, or null if the cluster's setting applies.
    /// </summary>
    public string? ExplicitLocation(Call call) =>
        call.Value(Location) ?? (call.Terminal.Environment(LocationVariable) is { Length: > 0 } named ? named : null);

    /// <summary>Returns the name under which the cluster's backups are stored, or null if no cluster is contacted.</summary>
    public async Task<string?> ClusterAsync(Call call) =>
        ExplicitLocation(call) is null
        && await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))
            is { ClusterId.Length: > 0 } status
            ? BackupLocations.NameOf(status.Cluster, status.ClusterId)
            : null;

    /// <summary>
    /// Omits other clusters' backups if this cluster has a backup with the same name. Clusters that share a repository may use
    /// the same instance names.
    /// </summary>
    public async Task<IReadOnlyList<StoredBackup>> OwnAsync(Call call, IReadOnlyList<StoredBackup> copies)
    {
        var own = await ClusterAsync(call);
        var saved = copies.Where(copy => copy.Cluster == own).Select(copy => copy.Subject).ToHashSet(StringComparer.Ordinal);
        return [.. copies.Where(copy => copy.Cluster == own || !saved.Contains(copy.Subject))];
    }

    /// <summary>Opens the repository's catalog with the command's timeout.</summary>
    public static BackupCatalog CatalogOf(Call call, Repository repository) =>
        call.Timeout is { } timeout ? new BackupCatalog(repository) { OpenTimeout = timeout } : new BackupCatalog(repository);

    /// <param name="mayRunOnNode">False if the command writes files on this machine.</param>
    /// <exception cref="RunOnNodeException">The cluster's backups are in a folder on the nodes.</exception>
    public async Task<Repository> OpenAsync(Call call, bool mayRunOnNode = true)
    {
        if (ExplicitLocation(call) is { } named)
        {
            var environment = new Dictionary<string, string>(StringComparer.Ordinal);
            if (call.Value(KeyFile) is { } file)
            {
                environment[Repository.KeyVariable] = await BoundedText.Secret(file, "key", call.Terminal, call.Stop);
            }

            return environment.Count > 0 || Array.Exists(KeyVariables, name => call.Terminal.Environment(name) is { Length: > 0 })
                ? BackupLocations.Open(named, environment, rate: 0) with
                {
                    InheritsEnvironment = true,
                }
                : throw CliException.Usage(
                    "The key is required to open the backups.",
                    "pass a file that contains it with --key-file"
                );
        }

        var settings = await ReadSettings(call, reveal: true);
        var location = settings.GetValueOrDefault(BackupSettings.ToKey)
            ?? throw CliException.Failed(
                "The cluster has no backup location yet.",
                "set one with 'pryvd backup setup'; for the backups of another cluster add --place"
            );
        if (mayRunOnNode)
        {
            RequireLocalAccess(call, location);
        }

        return await OpenAsync(
            call,
            location,
            Environment(settings),
            ". If this machine has that folder at another path, pass the path with --place, and a file with the key with --key-file"
        );
    }

    /// <summary>
    /// Requires the command to run on a node if the backup location is a folder on the nodes and the CLI runs on another machine.
    /// </summary>
    /// <exception cref="RunOnNodeException">The command must run on a node.</exception>
    public static void RequireLocalAccess(Call call, string location)
    {
        if (call.Daemon.Address is not { } connected)
        {
            return;
        }

        if (BackupLocations.NodeOf(location) is { } node)
        {
            var contexts = ContextFile.Read(call.Terminal);
            var login = contexts.NodesOf(call.ContextName ?? contexts.Current).Logins.GetValueOrDefault(node);
            throw new RunOnNodeException(ContextAddress.Parse(login ?? "") ?? connected);
        }

        if (location.StartsWith('/') && SharedFolder.FingerprintOf(location) is null)
        {
            throw new RunOnNodeException(connected);
        }
    }

    /// <summary>Opens a backup location of the cluster, which may be a folder on another node.</summary>
    /// <param name="hint">Additional advice for the case that this machine does not have the folder.</param>
    /// <exception cref="CliException">The location is a folder that this machine cannot reach.</exception>
    public static async Task<Repository> OpenAsync(
        Call call,
        string location,
        IReadOnlyDictionary<string, string> environment,
        string hint = ""
    )
    {
        var self = BackupLocations.NodeOf(location) is null
            ? null
            : (await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))).Node;
        if (
            call.Daemon.Host is { } host
            && (
                (location.StartsWith('/') && SharedFolder.FingerprintOf(location) is null)
                || BackupLocations.FolderOn(location, self) is not null
            )
        )
        {
            throw CliException.Usage(
                $"The backups are in {location}, a folder on the nodes, but this command is running on another machine.",
                $"run the command on a node, such as {host}{hint}"
            );
        }

        return BackupLocations.Open(
            location,
            environment,
            rate: 0,
            self,
            $"{string.Join(' ', GuardLauncher.OwnCommand)} stream --socket {call.Daemon.Socket}"
        );
    }

    /// <summary>Returns the cluster's backup settings by key, without JSON quotes.</summary>
    public static async Task<IReadOnlyDictionary<string, string>> ReadSettings(Call call, bool reveal)
    {
        var reply = await Pages.All(
            call,
            new ListVarsRequest
            {
                Scope = ScopeText.Default,
                Prefix = BackupSettings.Prefix,
                Reveal = reveal,
            }
        );
        return reply.Vars.ToDictionary(item => item.Key, item => ExtraVar.Unquote(item.Json), StringComparer.Ordinal);
    }

    private static Dictionary<string, string> Environment(IReadOnlyDictionary<string, string> settings) =>
        settings
            .Where(item =>
                item.Key == BackupSettings.PasswordKey
                || item.Key.StartsWith(BackupSettings.EnvironmentPrefix, StringComparison.Ordinal)
            )
            .ToDictionary(
                item =>
                    item.Key == BackupSettings.PasswordKey
                        ? Repository.KeyVariable
                        : item.Key[BackupSettings.EnvironmentPrefix.Length..],
                item => item.Value,
                StringComparer.Ordinal
            );
}
