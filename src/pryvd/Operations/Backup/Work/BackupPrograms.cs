using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Runs backup requests in separate processes, which get the repository's credentials in their environment.</summary>
/// <param name="parts">The context of the node's agent.</param>
/// <param name="processes">Starts processes that outlive the daemon.</param>
internal sealed class BackupPrograms(AgentParts parts, JobProcess processes)
{
    private ClusterState State => parts.Session.Store.Read().State;

    /// <summary>
    /// Returns the assignment from which an instance is backed up or to which it is restored, or null if that is not on this
    /// node.
    /// </summary>
    public Assignment? FindHeld(string name) =>
        InstanceId.TryParse(name, out var instance) && BackupJob.HeldBy(State, instance) is { } held && held.Node == parts.Self.Node ? held : null;

    /// <summary>Like <see cref="FindHeld"/>, but throws instead of returning null.</summary>
    /// <exception cref="WorkException">The instance is not on this node.</exception>
    public Assignment Held(string name) => FindHeld(name) ?? throw new WorkException($"{name} is no longer on {parts.Self.Name}");

    /// <summary>Creates a request to back up paths.</summary>
    /// <param name="subject">The subject, as shown by <c>backup list</c>.</param>
    /// <param name="generation">The instance's generation.</param>
    /// <param name="paths">Paths relative to the working directory of the process.</param>
    public BackupOrder Saving(string subject, long generation, params string[] paths) => new()
    {
        Action = BackupOrder.Save, Subject = subject, Paths = paths, Tags = SavedCopy.TagsOf(Places.NameOf(State.Cluster!), parts.Self.Name, generation),
    };

    /// <summary>Defines a kind of work that runs a backup process.</summary>
    public WorkKind KindOf(string action, Func<WorkAsk, CancellationToken, Task<string>> work) => new(action, work) { After = processes.ForgetAsync };

    /// <summary>Runs a backup request for a job, in a process that outlives this daemon.</summary>
    /// <param name="prepare">Prepares the data and returns the request.</param>
    /// <param name="cancel">Stops the process.</param>
    /// <returns>A description of the result for operators.</returns>
    public async Task<string> RunAsync(WorkAsk ask, Func<CancellationToken, Task<SaveOrder>> prepare, CancellationToken cancel)
    {
        var end = await processes.RunAsync(ask, async plain =>
        {
            var ready = await prepare(cancel);
            var (command, environment) = await OfAsync(ready.Order, cancel);
            return plain with
            {
                Command = command,
                Environment = plain.Environment.Concat(environment).Concat(ready.Around is null ? [] : [ready.Around.ToVariable()]).DistinctBy(item => item.Key).ToDictionary(StringComparer.Ordinal),
                WorkingDirectory = ready.Folder,
            };
        }, cancel);
        var said = end.ExitCode is null ? "" : await LastLine.OfAsync(parts.Self.Paths.LogsOf(JobWork.RunOf(ask.Job.Id)), ask.Over);
        if (said.Length == 0)
        {
            return JobProcess.Told(end);
        }

        return end.ExitCode == 0 ? said : throw new WorkException(said);
    }

    /// <summary>Returns the command and environment that run a backup request.</summary>
    /// <exception cref="WorkException">No backup repository is set.</exception>
    public async Task<(IReadOnlyList<string> Command, IReadOnlyDictionary<string, string> Environment)> OfAsync(BackupOrder order, CancellationToken cancel)
    {
        var repository = await OpenAsync(cancel);
        var environment = new Dictionary<string, string>(repository.Environment, StringComparer.Ordinal) { [BackupOrder.Variable] = (order with { Options = repository.Options, TimeMs = parts.Session.Time.NowMs }).ToJson() };
        return ([.. GuardLauncher.OwnProgram, BackupOrder.Verb], environment);
    }

    /// <summary>Returns the backup repository with its decrypted credentials.</summary>
    /// <exception cref="WorkException">No backup repository is set.</exception>
    public async Task<Repository> OpenAsync(CancellationToken cancel)
    {
        var vars = State.Vars;
        var settings = BackupSettings.Of(vars);
        if (settings.To.Length == 0)
        {
            throw new WorkException("no backup repository is configured; set one with 'pryvd backup setup'");
        }

        var environment = new Dictionary<string, string>(GuardLauncher.OwnEnvironment, StringComparer.Ordinal);
        foreach (var (name, item) in BackupSettings.Environment(vars))
        {
            environment[name] = ExtraVar.Bare(item.IsSecret ? await parts.Secrets.OpenAsync(item, cancel) : item.Json);
        }

        return Places.Open(settings.To, environment, settings.Rate, parts.Self.Name, $"{string.Join(' ', GuardLauncher.OwnProgram)} stream --socket {parts.Self.Socket}");
    }
}

/// <summary>A restic operation that is ready to run for a job.</summary>
/// <param name="Folder">The working directory of the process.</param>
internal sealed record SaveOrder(string Folder, BackupOrder Order)
{
    /// <summary>The hooks that run before and after the operation, or null.</summary>
    public SaveHooks? Around { get; init; }
}
