using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// The tasks that a node runs to clone a component or to test an update on a clone. Fetching and installing the data is not
/// included, because it uses the same tasks as a restore.
/// </summary>
internal sealed class CloneWork(AgentContext context)
{
    private const int MaxOutputLines = 20;
    private const int MaxErrorBytes = 2_000;
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromHours(12);

    /// <summary>
    /// Arguments for 'find' that match files used only by running processes: sockets, hard-linked named pipes, PID files and lock
    /// files.
    /// </summary>
    private static readonly string[] RuntimeFiles = (
        "( -type s -o -type p -links +1 "
        + "-o -type f -size -2048c ( -name *.pid -o -name *.sock.lock -o -name .s.PGSQL.*.lock ) )"
    ).Split(' ');

    public IEnumerable<WorkKind> Kinds => [new(JobWork.Snapshot, SnapshotAsync), new(JobWork.CopyOutput, CopyOutputAsync)];

    /// <summary>
    /// Deletes the sockets, pipes and PID files through which a cloned instance could reach the running original instance. A
    /// program that finds the id of a running process in its PID file may refuse to start, or even stop that process.
    /// </summary>
    public Task RemoveRuntimeFilesAsync(string folder, CancellationToken cancel) =>
        RunAsync(["/usr/bin/find", folder, "-xdev", .. RuntimeFiles, "-delete"], cancel);

    /// <summary>
    /// Makes the absolute links that lead into the original's homes lead into the clone's. Without isolation, the clone would write
    /// into the original through them, as PostgreSQL does through the link of a tablespace.
    /// </summary>
    public Task RedirectLinksAsync(string folder, string original, string clone, CancellationToken cancel) =>
        RunAsync(RedirectLinksCommand(folder, original, $"{context.Self.Paths.Homes}/{clone}"), cancel);

    /// <summary>The node that wrote a link may have another data folder, so only the end of the path to the homes is compared.</summary>
    internal static string[] RedirectLinksCommand(string folder, string original, string cloneHomes)
    {
        const string script = """
            from=$1 to=$2
            shift 2
            for link; do
              target=$(readlink "$link") owner=$(stat -c %u:%g "$link")
              ln -sfn "$to/${target#*"$from"}" "$link"
              chown -h "$owner" "$link"
            done
            """;
        var from = $"/homes/{original}/";
        return
        [
            "/usr/bin/find",
            folder,
            "-xdev",
            "-lname",
            $"/*{from}*",
            "-exec",
            "/bin/sh",
            "-ec",
            script,
            "sh",
            from,
            cloneHomes,
            "{}",
            "+",
        ];
    }

    private async Task<string> SnapshotAsync(WorkRequest request, CancellationToken cancel)
    {
        var (state, paths) = (context.Session.Store.Read().State, context.Self.Paths);
        var assignment = RequireLocal(request.Work.Arguments.Instances.Single());
        if (HomeFolders.FindDataError(assignment, paths.Home(assignment.Instance)) is { } lost)
        {
            throw new WorkException(lost);
        }

        var folder = paths.Staging(assignment.Instance, request.Job.Id);
        await Task.Run(() => CopyStore.Delete(folder), cancel);
        var pauseLimit = StandbySchedule.MaxHold(state, isRunning: true);
        var pauseMs = ((int)pauseLimit.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        await RunAsync([.. OwnProgram.Command, HomeSnapshot.Verb, paths.Data, $"{assignment.Instance}", folder, pauseMs], cancel);
        var snapshot = CopyCatalog
            .Create(context.Session)
            .Scan()
            .FirstOrDefault(copy =>
                copy.Role == CopyRole.Staging && copy.Job == request.Job.Id && copy.Instance == assignment.Instance
            )
            ?.Id
            ?? throw new WorkException($"the snapshot {folder} has disappeared");
        request.Output = new() { Snapshot = snapshot };
        return "";
    }

    /// <summary>
    /// Copies the last log lines of the release hook to the job's output. After a failure, also copies the last log lines of the
    /// instance's programs.
    /// </summary>
    private async Task<string> CopyOutputAsync(WorkRequest request, CancellationToken cancel)
    {
        var instance = RequireLocal(request.Work.Arguments.Instances.Single());
        var programs = RehearsalJob.HasFailed(request.Job) ? PartAssignments.For(instance).Select(part => part.Instance) : [];
        using var output = new CopyProgress(context.Self.Paths.LogsOf(JobWork.RunOf(request.Job.Id)), TimeProvider.System);
        if (CloneDiskGuard.FindObstacle(context, instance.Instance) is { } shortage)
        {
            output.Report(shortage);
        }

        foreach (var program in programs.Append(instance.Instance with { Part = HookNames.Release }))
        {
            var reader = new LogReader(context.Self.Paths.LogsOf(program), TimeProvider.System);
            await foreach (var batch in reader.ReadAsync(MaxOutputLines, follow: false, after: null, cancel))
            {
                // Skip older lines, because an earlier trial update of the component wrote to the same log files.
                foreach (var line in batch.Lines.Where(line => line.TimeMs >= request.Job.StartedMs && line.Stream != "pryvd"))
                {
                    output.Report($"{program}: {line.Text.ToStringUtf8()}");
                }
            }
        }

        return "";
    }

    private Assignment RequireLocal(InstanceId instance) =>
        context
            .Session.Store.Read()
            .State.Running.Assignments.On(context.Self.Node)
            .FirstOrDefault(item => item.Instance == instance)
        ?? throw new WorkException($"{instance} is no longer on {context.Self.Name}");

    private async Task RunAsync(string[] command, CancellationToken cancel)
    {
        var outcome = await new BoundedCommand(command, OwnProgram.Variables.ToDictionary(), "/")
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
