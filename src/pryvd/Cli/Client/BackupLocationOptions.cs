using System.CommandLine;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// Determines the backup location. It normally comes from the cluster's settings, but it can be given on the command line if the
/// cluster was lost. In that case no daemon is contacted, and restic's own environment variables (RESTIC_PASSWORD,
/// AWS_ACCESS_KEY_ID, ...) apply.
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
        new("--place")
        {
            Description = $"Backup location; use it when no cluster is available ({LocationVariable})",
            HelpName = "LOCATION",
        };

    public Option<string> KeyFile { get; } =
        new("--key-file")
        {
            Description = "With --place: a file with the key that 'backup setup' printed (RESTIC_PASSWORD); - for standard input",
            HelpName = "FILE",
        };

    /// <summary>
    /// Returns the backup location given on the command line or in the environment, or null to use the cluster's setting.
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

    /// <summary>Opens the repository's catalog with the command's timeout.</summary>
    public static IBackupCatalog CatalogOf(Call call, Repository repository) =>
        call.Terminal.OpenBackups(repository, call.Timeout);

    /// <param name="mayRunOnNode">
    /// Whether the command may be run on a cluster node instead of this machine. False if the command writes files on this
    /// machine.
    /// </param>
    /// <exception cref="RunOnNodeException">The cluster's backups are in a folder on the nodes, or this machine has no
    /// restic.</exception>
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
                "set one with 'pryvd backup setup', or add --place to use the backups of another cluster"
            );
        if (call.Daemon.Address is not { } connected)
        {
            return await OpenAsync(call, location, Environment(settings));
        }

        if (mayRunOnNode && (IsOnlyOnNodes(location) || !HasRestic()))
        {
            throw new RunOnNodeException(connected);
        }

        return IsOnlyOnNodes(location)
            ? RepositoryOverSsh.Open(location, Environment(settings), connected, await NodeNameAsync(call), call.Terminal)
            : await OpenAsync(call, location, Environment(settings));
    }

    /// <summary>
    /// Throws if the backups are in a folder on the nodes and the CLI runs on another machine. The command must then run on a
    /// node that has the folder.
    /// </summary>
    /// <exception cref="RunOnNodeException">The command must run on a node.</exception>
    /// <exception cref="CliException">The node with the folder cannot be reached.</exception>
    public static async Task RequireLocalAccessAsync(Call call, string location)
    {
        if (call.Daemon.Address is not { } connected || !IsOnlyOnNodes(location))
        {
            return;
        }

        if (BackupLocations.NodeOf(location) is not { } node || node == await NodeNameAsync(call))
        {
            throw new RunOnNodeException(connected);
        }

        var contexts = ContextFile.Read(call.Terminal);
        var name = call.ContextName ?? contexts.Current;
        var connector = new ContextConnector(call.Terminal, name, contexts.Find(name), call.Timeout, call.Stop);
        var owner = connector.Find(contexts.NodesOf(name), node)
            ?? throw CliException.Failed(
                $"The folder is on {node}, but no node with that name can be reached with ssh.",
                $"check the name with 'pryvd node list', or run the command on {node}"
            );
        throw new RunOnNodeException(owner);
    }

    /// <summary>Opens a backup location of the cluster. If it is a folder on the nodes, this machine must be a node.</summary>
    public static async Task<Repository> OpenAsync(Call call, string location, IReadOnlyDictionary<string, string> environment) =>
        BackupLocations.Open(
            location,
            environment,
            rate: 0,
            BackupLocations.NodeOf(location) is null ? null : await NodeNameAsync(call),
            $"{string.Join(' ', OwnProgram.Command)} stream --socket {call.Daemon.Socket}"
        );

    /// <summary>Whether the location is a folder on the nodes that this machine does not mount.</summary>
    private static bool IsOnlyOnNodes(string location) =>
        BackupLocations.NodeOf(location) is not null
        || (location.StartsWith('/') && SharedFolder.FingerprintOf(location) is null);

    /// <summary>Searches the PATH of this process, because that is where restic is started from.</summary>
    private static bool HasRestic() =>
        (System.Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Any(folder => File.Exists(Path.Combine(folder, OperatingSystem.IsWindows() ? "restic.exe" : "restic")));

    private static async Task<string> NodeNameAsync(Call call) =>
        (await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))).Node;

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
