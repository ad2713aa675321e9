using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Runs backup requests in separate processes, which get the repository's credentials in their environment.</summary>
internal sealed class BackupProcessRunner(AgentContext context)
{
    private static readonly TimeSpan MaxRunTime = TimeSpan.FromDays(20);

    /// <summary>The signal also reaches restic, which before 0.17 removes its lock only on SIGINT.</summary>
    private readonly JobProcess _processes = new(context.Driver, context.Work, context.Self.Paths, context.Self.Name)
    {
        Stop = new("SIGINT", 30_000),
    };

    /// <inheritdoc cref="BackupTaskSpec.SafetyFolder"/>
    public string SafetyFolder => $"{context.Self.Paths.Data}/damaged-backups";

    private ClusterState State => context.Session.Store.Read().State;

    /// <summary>
    /// Returns the assignment to use for backing up or restoring an instance, or null if the assignment is not on this node.
    /// </summary>
    public Assignment? FindLocalAssignment(string name) =>
        InstanceId.TryParse(name, out var instance)
        && BackupJob.SourceAssignment(State, instance) is { } assignment
        && assignment.Node == context.Self.Node
            ? assignment
            : null;

    /// <summary>Like <see cref="FindLocalAssignment"/>, but throws instead of returning null.</summary>
    /// <exception cref="WorkException">The instance is not on this node.</exception>
    public Assignment RequireLocalAssignment(string name) =>
        FindLocalAssignment(name) ?? throw new WorkException($"{name} is no longer on {context.Self.Name}");

    /// <summary>Creates a request to back up paths.</summary>
    /// <param name="subject">The name of the backed-up item, as shown by <c>backup list</c>.</param>
    /// <param name="generation">The generation (fencing token) of the instance's assignment.</param>
    /// <param name="paths">Paths relative to the working directory of the process.</param>
    public BackupTaskSpec CreateSaveRequest(string subject, long generation, params string[] paths)
    {
        var state = State;
        string[] life = JobComponents.OfBackup(subject) is { } component
            ? [StoredBackup.LifeTagOf(state.Running.EmptyFrom(component))]
            : [];
        return new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = subject,
            Paths = paths,
            Tags = [.. StoredBackup.TagsOf(BackupLocations.NameOf(state.Cluster!), context.Self.Name, generation), .. life],
        };
    }

    /// <summary>Creates a request to back up the working directory as the data of an instance.</summary>
    public BackupTaskSpec CreateSaveRequest(Assignment assignment)
    {
        var request = CreateSaveRequest($"{assignment.Instance.First}", assignment.Generation, ".");
        string[] version = DeployedVersion.Find(State.Running, assignment.Instance.Component) is { } found ? [found.Tag] : [];
        string[] replaced = assignment.History.ReplacedMs > 0 ? [StoredBackup.ReplacedTagOf(assignment.History.ReplacedMs)] : [];
        return request with
        {
            Tags = [.. request.Tags, .. version, .. replaced, StoredBackup.ProjectTagOf(assignment.Spec.ProjectName)],
            ParentFile = context.Self.Paths.LastBackupId(request.Subject),
        };
    }

    /// <summary>Defines a type of job step that runs a backup process.</summary>
    public WorkKind KindOf(string action, Func<WorkRequest, CancellationToken, Task<string>> work) =>
        new(action, work) { After = _processes.ForgetAsync };

    /// <summary>Runs a backup request for a job, in a process that outlives this daemon.</summary>
    /// <param name="prepare">Prepares the data for the backup and returns the backup request.</param>
    /// <param name="cancel">Stops the process.</param>
    /// <returns>A description of the result for operators.</returns>
    public async Task<string> RunAsync(
        WorkRequest request,
        Func<CancellationToken, Task<PreparedBackup>> prepare,
        CancellationToken cancel
    )
    {
        var exit = await _processes.RunAsync(
            request,
            async template =>
            {
                var prepared = await prepare(cancel);
                var (command, environment) = await BuildCommandAsync(
                    prepared.Request with
                    {
                        ReadsAllFiles = BackupJob.IsRepair(request.Job),
                        RepairsIndex = BackupJob.RepairsIndexNow(request.Job, State),
                        FindsChangedFiles = BackupJob.FindsChangedFiles(request.Job),
                        SafetyFolder = SafetyFolder,
                    },
                    cancel
                );
                return template with
                {
                    Command = command,
                    Environment = template
                        .Environment.Concat(environment)
                        .Concat(prepared.Hooks is null ? [] : [prepared.Hooks.ToVariable()])
                        .DistinctBy(item => item.Key)
                        .ToDictionary(StringComparer.Ordinal),
                    WorkingDirectory = prepared.Folder,
                };
            },
            cancel
        );
        var lastLine = exit.ExitCode is null
            ? ""
            : await LastLine.ReadAsync(context.Self.Paths.LogsOf(JobWork.RunOf(request.Job.Id)), request.Shutdown);
        if (lastLine.Length == 0)
        {
            return JobProcess.DescribeOrThrow(exit);
        }

        request.ResultCode = exit.ExitCode switch
        {
            BackupProcess.NoSpaceExitCode => WorkResult.NoSpace,
            BackupProcess.DamagedExitCode => WorkResult.DamagedRepository,
            BackupProcess.LeftToStandbyExitCode => WorkResult.LeftToStandby,
            BackupProcess.SampledExitCode => WorkResult.Sampled,
            _ => request.ResultCode,
        };
        return exit.ExitCode == 0 ? lastLine : throw new WorkException(lastLine);
    }

    /// <summary>Runs a backup request in a process that ends with this daemon. A killed process leaves its lock.</summary>
    /// <returns>A summary, or null if the files were unchanged and no backup was needed.</returns>
    /// <exception cref="BackupDeclinedException">See <see cref="BackupTaskSpec.RequiresCache"/>.</exception>
    public async Task<string?> RunAttachedAsync(PreparedBackup backup, CancellationToken cancel)
    {
        var (command, variables) = await BuildCommandAsync(backup.Request, cancel);
        var environment = new Dictionary<string, string>(variables, StringComparer.Ordinal)
        {
            ["PATH"] = HostCommand.SearchPath,
            ["HOME"] = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile),
        };
        if (backup.Hooks?.ToVariable() is var (name, value))
        {
            environment[name] = value;
        }

        var end = await new BoundedCommand(command, environment, backup.Folder)
        {
            Driver = context.Driver,
            Timeout = MaxRunTime,
            MaxOutput = 1 << 20,
            IncludesStderr = true,
        }.RunAsync(cancel);
        return end.ExitCode switch
        {
            0 => end.LastLine,
            BackupProcess.UnchangedExitCode => null,
            BackupProcess.DeclinedExitCode => throw new BackupDeclinedException(end.LastLine),
            _ => throw new WorkException(end.LastLine.Length > 0 ? end.LastLine : "its process was killed"),
        };
    }

    /// <summary>Returns the command and environment that run a backup request.</summary>
    /// <exception cref="WorkException">No backup repository is set.</exception>
    public async Task<(IReadOnlyList<string> Command, IReadOnlyDictionary<string, string> Environment)> BuildCommandAsync(
        BackupTaskSpec backupRequest,
        CancellationToken cancel
    )
    {
        var restoration = State.Cluster!.Restoration;
        var isFetch = backupRequest.Action == BackupTaskSpec.Fetch;
        if (restoration is { IsDrill: true } && !isFetch)
        {
            throw new WorkException("this cluster is a restore drill, which only reads the backups");
        }

        // A drill must not write a lock, and a restore must not wait for the lock of a lost node.
        var skipsLock = isFetch && restoration is { IsDrill: true } or { IsFinished: false };
        var repository = await OpenAsync(cancel);
        var environment = new Dictionary<string, string>(repository.Environment, StringComparer.Ordinal)
        {
            [BackupTaskSpec.Variable] = (
                backupRequest with
                {
                    Options = skipsLock ? [.. repository.Options, "--no-lock"] : repository.Options,
                    TimeMs = context.Session.Time.NowMs,
                }
            ).ToJson(),
        };
        return ([.. OwnProgram.Command, BackupTaskSpec.Verb], environment);
    }

    /// <summary>Returns the repository for a restic that the daemon starts itself. Restic keeps its cache below HOME.</summary>
    /// <exception cref="WorkException">No backup repository is set.</exception>
    public async Task<Repository> OpenForDaemonAsync(CancellationToken cancel)
    {
        var repository = await OpenAsync(cancel);
        var environment = repository.Environment.ToDictionary();
        environment["HOME"] = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        return repository with { Environment = environment };
    }

    /// <summary>Returns the backup repository with its decrypted credentials.</summary>
    /// <exception cref="WorkException">No backup repository is set.</exception>
    public async Task<Repository> OpenAsync(CancellationToken cancel)
    {
        var vars = State.Vars;
        var settings = BackupSettings.From(vars);
        if (settings.To.Length == 0)
        {
            throw new WorkException("no backup repository is configured; set one with 'pryvd backup setup'");
        }

        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal);
        foreach (var (name, item) in BackupSettings.Environment(vars))
        {
            environment[name] = ExtraVar.Unquote(item.IsSecret ? await context.Secrets.OpenAsync(item, cancel) : item.Json);
        }

        return BackupLocations.Open(
            settings.To,
            environment,
            settings.Rate,
            context.Self.Name,
            $"{string.Join(' ', OwnProgram.Command)} stream --socket {context.Self.Socket}"
        );
    }
}

/// <summary>An optional backup was not made, because it would have cost the instance too much.</summary>
internal sealed class BackupDeclinedException(string reason) : Exception(reason);

/// <summary>A restic operation that is ready to run for a job.</summary>
/// <param name="Folder">The working directory of the process.</param>
internal sealed record PreparedBackup(string Folder, BackupTaskSpec Request)
{
    /// <summary>The hooks to run before and after the backup, or null.</summary>
    public SaveHooks? Hooks { get; init; }
}
