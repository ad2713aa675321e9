using System.CommandLine;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class BackupSetup
{
    private const int KeyBytes = 32;

    /// <summary>The value of <c>--keep</c> that retains all backups.</summary>
    private const string All = "all";

    /// <summary>The value of <c>--schedule</c> that disables automatic backups.</summary>
    private const string None = "none";

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(45);

    public static Verb Create(GlobalOptions globals)
    {
        var location = new Argument<string?>("LOCATION")
        {
            Description =
                "A folder that all nodes mount, NODE:/FOLDER for a folder on one node, or a restic repository [default: the current location]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var schedule = new Option<string>("--schedule")
        {
            Description =
                "When automatic backups run: a five-field cron expression, in UTC; 'none' for never [default for a new "
                + $"location: {BackupSettings.DefaultSchedule}]",
            HelpName = "CRON",
        };
        var keep = new Option<string>("--keep")
        {
            Description =
                $"How many backups are kept of each instance; 'all' for all of them [default for a new location: {BackupSettings.DefaultKeep}]",
            HelpName = "'daily=7 weekly=4'",
        };
        var rate = new Option<string>("--rate") { Description = "Bandwidth limit in bytes per second", HelpName = "SIZE" };
        var keyFile = new Option<string>("--key-file")
        {
            Description = "File with the key of the existing backups at LOCATION; - for standard input",
            HelpName = "FILE",
        };
        var credentials = new Option<string[]>("--env")
        {
            Description = "Secret environment variables for restic, such as AWS_ACCESS_KEY_ID=@FILE; may be repeated",
            HelpName = "NAME=VALUE",
            Validators = { result => Flags.CheckPairs(result) },
        };
        var appendOnly = new Option<bool>("--append-only")
        {
            Description = "The server lets the nodes delete nothing, and 'backup prune' cleans up there; --keep turns this off",
        };
        var sftp = new SftpSetup();
        return new Verb(
            "setup",
            "Set the location, schedule and retention of backups. Creates the backup key, prints it once and adds it to the recovery file",
            "pryvd backup setup /mnt/backups",
            "pryvd backup setup /mnt/backups --schedule '0 * * * *' --keep 'daily=7 weekly=4 monthly=12'",
            "pryvd backup setup s3:https://s3.example/bucket --env AWS_ACCESS_KEY_ID=@id --env AWS_SECRET_ACCESS_KEY=@secret",
            "pryvd backup setup sftp:ana@backups.example:prod",
            "pryvd backup setup --rate 20MiB"
        )
        {
            location,
            schedule,
            keep,
            rate,
            keyFile,
            credentials,
            sftp.KeyFile,
            sftp.Fingerprint,
            appendOnly,
        }.WithAction(globals, async call =>
        {
            var current = await BackupLocationOptions.ReadSettings(call, reveal: true);
            var to = call.Optional(location)
                ?? current.GetValueOrDefault(BackupSettings.ToKey)
                ?? throw CliException.Usage("Specify a backup location.", "pryvd backup setup /mnt/backups");
            if (BackupLocations.Validate(to) is { } error)
            {
                throw CliException.Usage(error);
            }

            if (call.Value(appendOnly) && call.Value(keep) is not null)
            {
                throw CliException.Usage(
                    "With --append-only, the cluster deletes nothing.",
                    "pass --keep to 'pryvd backup prune'"
                );
            }

            call.AffectsRecoveryFile = true;
            await BackupLocationOptions.RequireLocalAccessAsync(call, to);
            var shown = BackupSettings.MaskPasswords(to);
            var isSame = shown == BackupSettings.MaskPasswords(current.GetValueOrDefault(BackupSettings.ToKey) ?? "");
            var storedKey = isSame ? current.GetValueOrDefault(BackupSettings.PasswordKey) : null;
            var existingKey = call.Value(keyFile) is { } file
                ? await BoundedText.Secret(file, "key", call.Terminal, call.Stop)
                : storedKey;
            var key = existingKey ?? Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(KeyBytes));
            var environment = (
                await VarText.Read(call.Value(credentials) ?? [], VarText.ValueMode.Text, call.Terminal, call.Stop)
            ).ToDictionary(item => item.Key, item => ExtraVar.Unquote(item.Json), StringComparer.Ordinal);
            if (shown != to)
            {
                // The backup location is stored in a non-secret variable with the password masked. The full location is stored
                // separately as a secret.
                environment[Repository.LocationVariable] = to;
            }

            var ssh = await sftp.PrepareAsync(call, to, isNamed: call.Optional(location) is not null, current);
            if (ssh is not null)
            {
                (environment[SftpLocation.KeyVariable], environment[SftpLocation.HostKeyVariable]) = (ssh.Key, ssh.HostKey);
            }

            var (retention, scheduled) = (RetentionOf(call.Value(keep), current), ScheduleOf(call.Value(schedule), current));
            var settings = Settings(
                    (BackupSettings.ToKey, shown != current.GetValueOrDefault(BackupSettings.ToKey) ? shown : null),
                    (
                        BackupSettings.ScheduleKey,
                        scheduled.Length > 0 && scheduled != current.GetValueOrDefault(BackupSettings.ScheduleKey)
                            ? scheduled
                            : null
                    ),
                    (BackupSettings.KeepKey, retention.Length > 0 ? retention : null),
                    (BackupSettings.RateKey, call.Value(rate))
                )
                .Concat(environment.Select(item => Secret(BackupSettings.EnvironmentPrefix + item.Key, item.Value)))
                .Append(Secret(BackupSettings.PasswordKey, key))
                .ToList();
            var wasAppendOnly = current.GetValueOrDefault(SettingRule.AppendOnly.Key) == "1";
            var isAppendOnly = call.Value(appendOnly) || (wasAppendOnly && isSame && call.Value(keep) is null);
            if (isAppendOnly != wasAppendOnly)
            {
                settings.Add(new VarAssignment { Key = SettingRule.AppendOnly.Key, Json = isAppendOnly ? "1" : "0" });
            }

            var repository = await OpenAsync(call, shown, key, environment, current);
            var createdFolder =
                repository.Environment[Repository.LocationVariable] is ['/', ..] folder && !Directory.Exists(folder)
                    ? folder
                    : null;
            await RequireServerAsync(call, to);
            var configurator = new BackupConfigurator(call, current);
            var isNew = await configurator.SetAsync(repository, settings, ssh);
            var shared =
                to.StartsWith('/') && SharedFolder.FingerprintOf(to) is { } fingerprint
                    ? await call.Read(options =>
                        call.Daemon.Backups.FindPlaceAsync(new FindPlaceRequest { Folder = to, Mark = fingerprint }, options)
                    )
                    : new FindPlaceReply();
            foreach (
                var (unsetKey, _) in new[] { (BackupSettings.KeepKey, retention), (BackupSettings.ScheduleKey, scheduled) }.Where(
                    item => item.Item2.Length == 0 && current.ContainsKey(item.Item1)
                )
            )
            {
                await call.Write(
                    (id, options) =>
                        call.Daemon.Vars.DeleteVarAsync(
                            new DeleteVarRequest
                            {
                                Scope = ScopeText.Default,
                                Key = unsetKey,
                                RequestId = id,
                            },
                            options
                        )
                );
            }

            Print(
                call,
                shown,
                existingKey is null ? key : null,
                isNew,
                shared,
                isAppendOnly ? null : retention,
                scheduled,
                configurator.Remarks
            );
            if (createdFolder is not null)
            {
                Report.Note(
                    call.Terminal,
                    $"the folder {createdFolder} did not exist and was created. If the name is wrong, or a disk should "
                        + "be mounted there, delete it and run the command again."
                );
            }

            RequireShared(call, to, shared);
            await RequireOpenAsync(call, shown);
        });
    }

    /// <summary>
    /// Rejects a folder on one node as the backup location if no SFTP server is installed. The other nodes need SFTP to store
    /// their backups in that folder.
    /// </summary>
    private static async Task RequireServerAsync(Call call, string to)
    {
        if (
            BackupLocations.NodeOf(to) is { } node
            && SftpServer.Path is null
            && (await call.Read(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), options))).Nodes.Count > 1
        )
        {
            throw CliException.Failed(SftpServer.MissingMessage(node));
        }
    }

    /// <summary>
    /// Unless the backup location is a shared folder, checks that every node can open it. Called after the backup key
    /// is printed, because the user needs the key even if the check fails.
    /// </summary>
    private static async Task RequireOpenAsync(Call call, string to)
    {
        if (!BackupLocations.IsProbed(to))
        {
            return;
        }

        var probe = await call.Once(
            options => call.Daemon.Backups.FindPlaceAsync(new FindPlaceRequest { Folder = to }, options),
            ProbeTimeout
        );

        if (probe.Unknown.Count > 0)
        {
            Report.Note(
                call.Terminal,
                $"{Lines.Names(probe.Unknown)} could not test {to}; run the command again when all nodes are reachable and upgraded."
            );
        }

        if (probe.Problems.Count > 0)
        {
            throw CliException.Failed(
                string.Join(
                    '\n',
                    probe
                        .Problems.GroupBy(item => item.Value, item => item.Key)
                        .Select(same => $"Instances on {Lines.Names([.. same])} cannot be backed up to {to}: {same.Key}")
                ),
                "fix the problem and run the command again"
            );
        }
    }

    /// <summary>
    /// Fails if any node cannot see the shared backup folder. Called after the backup key is printed, because the user needs the
    /// key even if the check fails.
    /// </summary>
    private static void RequireShared(Call call, string to, FindPlaceReply shared)
    {
        if (shared.Unknown.Count > 0)
        {
            Report.Note(
                call.Terminal,
                $"{Lines.Names(shared.Unknown)} could not be checked for {to}; run the command again when all nodes are reachable."
            );
        }

        if (shared.Missing.Count > 0)
        {
            throw CliException.Failed(
                $"{Lines.Names(shared.Missing)} {(shared.Missing.Count == 1 ? "does" : "do")} not have the backups in "
                    + $"{to}, so instances there cannot be backed up. All nodes must mount the same shared folder.",
                $"mount the folder on those nodes and run the command again; or store all backups on one node, as in 'pryvd backup setup n1:{to}'"
            );
        }
    }

    private static async Task<Repository> OpenAsync(
        Call call,
        string to,
        string key,
        IReadOnlyDictionary<string, string> credentials,
        IReadOnlyDictionary<string, string> current
    )
    {
        var environment = new Dictionary<string, string>(credentials, StringComparer.Ordinal) { [Repository.KeyVariable] = key };
        foreach (
            var (name, value) in current.Where(item =>
                item.Key.StartsWith(BackupSettings.EnvironmentPrefix, StringComparison.Ordinal)
            )
        )
        {
            environment.TryAdd(name[BackupSettings.EnvironmentPrefix.Length..], value);
        }

        var repository = await BackupLocationOptions.OpenAsync(call, to, environment);

        // If the new backup folder is on another node, the user must run this command on that node.
        return
            repository.Environment[Repository.LocationVariable].StartsWith("sftp:", StringComparison.Ordinal)
            && BackupLocations.NodeOf(to) is { } node
            && to != current.GetValueOrDefault(BackupSettings.ToKey)
            ? throw CliException.Usage($"The folder is on {node}.", "run this command on that node")
            : repository;
    }

    private static IEnumerable<VarAssignment> Settings(params ReadOnlySpan<(string Key, string? Value)> items)
    {
        var settings = new List<VarAssignment>();
        foreach (var (key, value) in items)
        {
            if (value is not null)
            {
                var json = JsonValue.Create(value).ToJsonString();
                settings.Add(
                    BackupSettings.Validate(key, json) is { } error
                        ? throw CliException.Usage($"{error}.")
                        : new VarAssignment { Key = key, Json = json }
                );
            }
        }

        return settings;
    }

    private static VarAssignment Secret(string key, string value) =>
        new()
        {
            Key = key,
            Json = JsonValue.Create(value).ToJsonString(),
            Secret = true,
        };

    /// <summary>
    /// Returns the retention policy to use. The default policy is not applied if backups are already configured without one.
    /// </summary>
    /// <returns>The retention policy, or an empty string to retain all backups.</returns>
    private static string RetentionOf(string? option, IReadOnlyDictionary<string, string> current) =>
        option == All
            ? ""
            : option
                ?? current.GetValueOrDefault(BackupSettings.KeepKey)
                ?? (current.ContainsKey(BackupSettings.ToKey) ? "" : BackupSettings.DefaultKeep);

    /// <summary>
    /// Returns the backup schedule to use. The default schedule is not applied if backups are already configured without one.
    /// </summary>
    /// <returns>The schedule, or an empty string if automatic backups are disabled.</returns>
    private static string ScheduleOf(string? option, IReadOnlyDictionary<string, string> current) =>
        option == None
            ? ""
            : option
                ?? current.GetValueOrDefault(BackupSettings.ScheduleKey)
                ?? (current.ContainsKey(BackupSettings.ToKey) ? "" : BackupSettings.DefaultSchedule);

    /// <param name="retention">Null for an append-only repository.</param>
    private static string DescribeRetention(string? retention) =>
        retention switch
        {
            null => "The cluster deletes no backups. Run 'pryvd backup prune' every hour on the backup server.",
            "" => "All backups are kept forever, including the data of deleted users. --keep sets a retention "
                + "policy, and 'pryvd backup forget' deletes individual backups.",
            _ => $"Each instance's backups are retained according to the policy '{retention}'. The data of deleted "
                + "users remains in backups until the backups expire: 'pryvd user erase' shows the date.",
        };

    private static void Print(
        Call call,
        string to,
        string? newKey,
        bool isNew,
        FindPlaceReply shared,
        string? retention,
        string scheduled,
        IReadOnlyList<string> remarks
    )
    {
        var location = Visible.Sanitize(to);
        var json = new JsonObject
        {
            ["place"] = to,
            ["key"] = newKey,
            ["new"] = isNew,
            ["missing_on"] = JsonText.Array(shared.Missing, node => JsonValue.Create(node)),
        };
        string[] lines = newKey is null
            ? [$"Backups are stored in {location}."]
            :
            [
                $"Backups are stored in {location}. Their encryption key is",
                $"  {newKey}",
                "The cluster stores the key encrypted. Also keep the key in a safe place outside the cluster: if the "
                    + "cluster is lost, the backups cannot be read without the key.",
            ];
        (json["keep"], json["schedule"]) = (retention?.Length > 0 ? retention : null, scheduled.Length > 0 ? scheduled : null);
        var when = scheduled switch
        {
            "" =>
                "There are no scheduled backups, and frequent ones are kept for a day: run 'pryvd backup create', or set a --schedule.",
            BackupSettings.DefaultSchedule =>
                "Most projects are backed up every four minutes, and all data each night at 3:00 UTC; --schedule changes the time, and 'pryvd backup create' starts a backup now.",
            _ => $"All data is backed up on the schedule '{scheduled}', in UTC; 'pryvd backup create' saves it now.",
        };
        call.Output.Print(json, [.. lines, when, .. remarks, DescribeRetention(retention)]);
    }
}
