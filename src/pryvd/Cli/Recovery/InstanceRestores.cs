using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using SpecJson = Pryvd.Model.Components.SpecJson;

namespace Pryvd.Cli.Recovery;

/// <summary>
/// Restores the instances that a restored cluster lists as pending, and waits until the components are healthy. A failure of one
/// component does not hold up the others.
/// </summary>
/// <param name="report">Prints a line of progress about an instance.</param>
internal sealed class InstanceRestores(Call call, bool mayLeave, Action<string, string> report)
{
    private const string Pending = "pending";
    private const int MaxParallelJobs = 16;
    private const int MinCrashes = 5;

    /// <summary>The request also waits until the instance is assigned to a new node.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(3);

    private readonly Dictionary<string, string> _outcomes = new(StringComparer.Ordinal);

    /// <returns>The outcome, and a sentence for each problem.</returns>
    public async Task<(GetRestoreReply Restore, IReadOnlyList<string> Problems)> RunAsync()
    {
        foreach (var instance in (await ReadAsync()).Instances.Where(instance => instance is { State: Pending, Job: > 0 }))
        {
            report(instance.Instance, $"waiting for job {instance.Job}");
            await new JobFollow(call, instance.Job, isQuiet: true).Run();
        }

        foreach (var batch in (await ReadAsync()).Instances.Where(instance => instance.State == Pending).Chunk(MaxParallelJobs))
        {
            await RestoreAsync(batch);
        }

        await call.Read(options => call.Daemon.Restores.FinishRestoreAsync(new FinishRestoreRequest(), options));
        var restore = await ReadAsync();
        List<string> problems =
        [
            .. restore.Instances.Select(ProblemOf).OfType<string>(),
            .. RestoreFindings.DescribeOutdated(restore),
        ];
        foreach (var (project, clone) in restore.Clones)
        {
            if (await StartCloneAsync(project, clone) is { } problem)
            {
                problems.Add($"The drill could not start {project}: {Sentence.WithPeriod(problem)}");
            }
        }

        var unhealthy = await WaitUntilHealthyAsync(restore, instance => FindBadBackup(restore, instance) is not null);
        if (unhealthy is not null && await FindCrashingDatabasesAsync(restore) is [_, ..] crashing)
        {
            // A job sees whether a base backup starts, and tries the one before, only if the component is not stopped.
            await RestoreAsync(crashing);
            Array.ForEach(crashing, database => report(database.Instance, _outcomes[database.Instance]));
            unhealthy = await WaitUntilHealthyAsync(restore, canRepair: _ => false);
        }

        if (unhealthy is not null)
        {
            problems.Add(unhealthy);
        }

        return (restore, problems);
    }

    private async Task RestoreAsync(RestoredInstance[] instances)
    {
        var jobs = new List<(string Instance, long Id)>();
        foreach (var instance in instances)
        {
            var request = new RestoreBackupRequest
            {
                Instance = instance.Instance,
                Copy = instance.Backup,
                MayLeave = mayLeave,
                Cause = "cluster restore",
            };
            try
            {
                var reply = await call.Once(options => call.Daemon.Backups.RestoreBackupAsync(request, options), RequestTimeout);
                jobs.Add((instance.Instance, reply.Versions[0]));
                var writer = instance.Version > 0 ? $"version {instance.Version} of {instance.Project}" : "an unrecorded version";
                report(
                    instance.Instance,
                    $"job {reply.Versions[0]} restores the backup of {call.Output.Time(instance.BackupMs)}, written by {writer}"
                );
            }
            catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
            {
                _outcomes[instance.Instance] = failure.Status.Detail;
            }
        }

        foreach (var (instance, id) in jobs)
        {
            var job = await new JobFollow(call, id, isQuiet: true).Run();
            _outcomes[instance] = job.Message;
            report(instance, $"job {id} is {job.State}");
        }
    }

    /// <returns>The reason of a failure, or null.</returns>
    private async Task<string?> StartCloneAsync(string project, string clone)
    {
        var existing = (await Pages.All(call, new ListComponentsRequest())).Components.FirstOrDefault(item => item.Name == clone);
        if (existing is not null && SpecJson.Read(existing.SpecJson).Cloned?.Of == project)
        {
            return null;
        }

        try
        {
            var request = new CreateCloneRequest { Component = project, Name = clone };
            var reply = await call.Write(request, options => call.Daemon.Data.CreateCloneAsync(request, options));
            report(project, $"job {reply.Versions[0]} starts it as the isolated clone {clone}");
            var job = await new JobFollow(call, reply.Versions[0], isQuiet: true).Run();
            return job.State == "done" ? null : job.Message;
        }
        catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
        {
            return failure.Status.Detail;
        }
    }

    private async Task<RestoredInstance[]> FindCrashingDatabasesAsync(GetRestoreReply restore) =>
        [
            .. (await Pages.All(call, new ListComponentsRequest()))
                .Components.SelectMany(component => component.Instances)
                .Select(instance => FindBadBackup(restore, instance))
                .OfType<RestoredInstance>()
                .Distinct(),
        ];

    /// <summary>Returns null unless this command has restored the instance from an archive, and it does not start.</summary>
    private RestoredInstance? FindBadBackup(GetRestoreReply restore, Instance instance) =>
        instance.Role != "follower" && KeepsCrashing(instance) && _outcomes.ContainsKey(LostData.SubjectOf(instance))
            ? restore.Instances.FirstOrDefault(item =>
                item.Instance == LostData.SubjectOf(instance) && RecoveryPoint.Parse(item.Backup).UntilMs is not null
            )
            : null;

    /// <summary>An instance in a crash loop is shown as starting during each attempt.</summary>
    private static bool KeepsCrashing(Instance instance) =>
        instance is { State: ComponentFormatter.CrashLoop } or { State: "starting", Restarts.Count: >= MinCrashes };

    /// <returns>The reason of a failure, or null.</returns>
    private async Task<string?> WaitUntilHealthyAsync(GetRestoreReply restore, Func<Instance, bool> canRepair)
    {
        var lost = restore
            .Instances.Where(instance => instance.State == "no_backup")
            .Select(instance => instance.Instance.Split('/')[0]);
        var components = (await Pages.All(call, new ListComponentsRequest())).Components;
        var started = components.Where(component => !component.Stopped).Select(component => component.Name).Except(lost);
        try
        {
            var wait = new HealthyWait(call) { Done = "The components were started", CanRepair = canRepair };
            await wait.Run(started.ToDictionary(name => name, _ => 0L));
            return null;
        }
        catch (CliException failure)
        {
            return failure.Message;
        }
    }

    private string? ProblemOf(RestoredInstance instance)
    {
        var name = instance.Instance;
        return instance.State switch
        {
            Pending =>
                $"{name} is not restored, so its component stays stopped: {Sentence.WithPeriod(_outcomes.GetValueOrDefault(name, ""))}",
            "no_backup" => $"{name} has no backup. '{Suggestion.ForgetData.For(name)}' starts it with an empty folder.",
            "removed" => $"{name} is not restored, because the cluster no longer has this instance. Its backups still exist.",
            _ => null,
        };
    }

    private Task<GetRestoreReply> ReadAsync() =>
        call.Read(options => call.Daemon.Restores.GetRestoreAsync(new GetRestoreRequest(), options));
}
