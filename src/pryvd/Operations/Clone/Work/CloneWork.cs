using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>The work of nodes that only clones and rehearsals need. The data is fetched and installed as for a restore.</summary>
internal sealed class CloneWork(AgentContext context)
{
    private const int MaxOutputLines = 20;
    private const int MaxErrorBytes = 2_000;
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromHours(12);

    /// <summary>Selects sockets, pipes that are shared with the original, and files with the ids of its processes.</summary>
    private static readonly string[] RuntimeFiles = (
        "( -type s -o -type p -links +1 "
        + "-o -type f -size -2048c ( -name *.pid -o -name *.sock.lock -o -name .s.PGSQL.*.lock ) )"
    ).Split(' ');

    public IEnumerable<WorkKind> Kinds => [new(JobWork.Snapshot, SnapshotAsync), new(JobWork.CopyOutput, CopyOutputAsync)];

    /// <summary>
    /// Deletes the files through which a clone would reach the running original. A program that finds a live process id in its
    /// PID file refuses to start, or even stops that process.
    /// </summary>
    public Task RemoveRuntimeFilesAsync(string folder, CancellationToken cancel) =>
        RunAsync(["/usr/bin/find", folder, "-xdev", .. RuntimeFiles, "-delete"], cancel);

    /// <returns>The id of the snapshot in the catalogue of copies.</returns>
    private async Task<string> SnapshotAsync(WorkRequest request, CancellationToken cancel)
    {
        var (state, paths) = (context.Session.Store.Read().State, context.Self.Paths);
        var assignment = RequireLocal(request.Work.Command);
        if (HomeFolders.FindDataError(assignment, paths.Home(assignment.Instance)) is { } lost)
        {
            throw new WorkException(lost);
        }

        var folder = paths.Staging(assignment.Instance, request.Job.Id);
        await Task.Run(() => CopyStore.Delete(folder), cancel);
        var pauseLimit = StandbySchedule.MaxHold(state, isRunning: StandbySchedule.StoppedAtMs(state, assignment) is null);
        var pauseMs = ((int)pauseLimit.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        await RunAsync(
            [.. GuardLauncher.OwnCommand, HomeSnapshot.Verb, paths.Data, $"{assignment.Instance}", folder, pauseMs],
            cancel
        );
        return CopyCatalog
            .Create(context.Session)
            .Scan()
            .FirstOrDefault(copy =>
                copy.Role == CopyRole.Staging && copy.Job == request.Job.Id && copy.Instance == assignment.Instance
            )
            ?.Id
            ?? throw new WorkException($"the snapshot {folder} has disappeared");
    }

    /// <summary>
    /// Copies the last output of the release hook, and after a failure also of the programs, to the job's output.
    /// </summary>
    private async Task<string> CopyOutputAsync(WorkRequest request, CancellationToken cancel)
    {
        var instance = RequireLocal(request.Work.Command);
        var programs = RehearsalJob.HasFailed(request.Job) ? PartAssignments.For(instance).Select(part => part.Instance) : [];
        using var output = new CopyProgress(context.Self.Paths.LogsOf(JobWork.RunOf(request.Job.Id)), TimeProvider.System);
        foreach (var program in programs.Append(instance.Instance with { Part = HookNames.Release }))
        {
            var reader = new LogReader(context.Self.Paths.LogsOf(program), TimeProvider.System);
            await foreach (var batch in reader.ReadAsync(MaxOutputLines, follow: false, after: null, cancel))
            {
                // An earlier rehearsal of the component wrote to the same files.
                foreach (var line in batch.Lines.Where(line => line.TimeMs >= request.Job.StartedMs && line.Stream != "pryvd"))
                {
                    output.Report($"{program}: {line.Text.ToStringUtf8()}");
                }
            }
        }

        return "";
    }

    private Assignment RequireLocal(string name) =>
        context
            .Session.Store.Read()
            .State.Running.Assignments.On(context.Self.Node)
            .FirstOrDefault(item => $"{item.Instance}" == name)
        ?? throw new WorkException($"{name} is no longer on {context.Self.Name}");

    private async Task RunAsync(string[] command, CancellationToken cancel)
    {
        var outcome = await new BoundedCommand(command, GuardLauncher.OwnEnvironment.ToDictionary(), "/")
        {
            Driver = context.Driver,
            Timeout = CommandTimeout,
            MaxOutput = MaxErrorBytes,
            IncludesStderr = true,
        }.RunAsync(cancel);
        if (outcome.ExitCode != 0)
        {
            throw new WorkException(outcome.LastLine.Length > 0 ? outcome.LastLine : $"{command[0]} did not finish");
        }
    }
}
