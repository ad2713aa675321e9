using System.CommandLine;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Recovery;

/// <summary>The options of 'cluster restore' that select the keys and the backups.</summary>
internal sealed class RestoreOptions
{
    public Option<bool> Drill { get; } =
        new("--drill") { Description = "Rehearse on spare machines: the components are isolated, and the backups are only read" };

    public Option<string> File { get; } =
        new("--recovery-file")
        {
            Description = "A copy of the recovery file [default: the one on this computer]",
            HelpName = "FILE",
        };

    public Option<string> At { get; } =
        new("--at") { Description = "Use the newest backups up to this time, such as '2026-05-01 12:00'", HelpName = "TIME" };

    public Option<string> Location { get; } =
        new("--place") { Description = "Where the backups are now [default: as in the recovery file]", HelpName = "LOCATION" };

    public Option<string> KeyFile { get; } =
        new("--key-file")
        {
            Description =
                "File with the key that 'backup setup' printed; - for standard input [default: as in the recovery file]",
            HelpName = "FILE",
        };

    public Option<string[]> Credentials { get; } =
        new("--env")
        {
            Description = "Credentials of the repository that have changed, such as AWS_ACCESS_KEY_ID=@FILE; may be repeated",
            HelpName = "NAME=VALUE",
            Validators = { result => Flags.CheckPairs(result) },
        };

    public Option<bool> WithoutMovedUsers { get; } = RestoreFlow.WithoutMovedUsers();

    /// <summary>Reads the recovery file of the cluster with this context name.</summary>
    public async Task<RecoveryFile> ReadFileAsync(Call call, string name)
    {
        var contexts = ContextFile.Read(call.Terminal);
        var knownId = contexts.NodesOf(name).ClusterId;
        var file = await RecoveryFile.ReadAsync(call.Value(File) ?? FindFile(contexts.Folder, name, knownId), call.Stop);
        return knownId.Length == 0 || knownId == file.ClusterId
            ? file
            : throw new CliException(
                ExitCode.Conflict,
                $"The context {name} belongs to another cluster than the recovery file of {file.Cluster} ({file.ClusterId}).",
                $"choose another name, or run 'pryvd context remove {name}'"
            );
    }

    public async Task<RestoreClusterRequest> CreateRequestAsync(Call call, RecoveryFile file)
    {
        var request = new RestoreClusterRequest
        {
            Cluster = file.Cluster,
            ClusterId = file.ClusterId,
            RecoveryKey = file.Key,
            Repository = { file.Settings },
            AtMs = call.Value(At) is { } time ? Math.Max(1, BackupChoice.ParseTime(call, time).ToUnixTimeMilliseconds()) : 0,
            Drill = call.Value(Drill),
            WithoutMovedUsers = call.Value(WithoutMovedUsers),
        };
        var settings = request.Repository;
        if (call.Value(Location) is { } location)
        {
            settings[BackupSettings.ToKey] = BackupLocations.Validate(location) is { } error
                ? throw CliException.Usage(error)
                : location;
        }

        if (call.Value(KeyFile) is { } keyFile)
        {
            settings[BackupSettings.PasswordKey] = await BoundedText.Secret(keyFile, "key", call.Terminal, call.Stop);
        }

        foreach (var item in await VarText.Read(call.Value(Credentials) ?? [], VarText.ValueMode.Text, call.Terminal, call.Stop))
        {
            settings[BackupSettings.EnvironmentPrefix + item.Key] = ExtraVar.Unquote(item.Json);
        }

        return settings.ContainsKey(BackupSettings.ToKey) && settings.ContainsKey(BackupSettings.PasswordKey)
            ? request
            : throw CliException.Usage(
                $"The recovery file of {file.Cluster} does not have the location and the key of the backups.",
                "if the cluster still runs, 'pryvd cluster recovery-file' adds them; otherwise pass --place and --key-file"
            );
    }

    private static string FindFile(string folder, string name, string knownId) =>
        RecoveryFile.Find(folder, knownId.Length > 0 ? "" : name, knownId) switch
        {
            [var only] => only,
            [] => throw new CliException(
                ExitCode.NotFound,
                $"There is no recovery file of {name} in {folder}.",
                "pass your copy of the file, or the recovery key, with --recovery-file"
            ),
            var several => throw CliException.Usage(
                $"Several clusters were named {name}: {Lines.Names(several)}.",
                "select one with --recovery-file"
            ),
        };
}
