using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Sends an instance's data folder to the node that the instance is moving to.</summary>
internal static class HomeStream
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The RPC stream that sends what has changed in the instance's data folder since the data was last copied to the target
    /// node.
    /// </summary>
    public static readonly StreamKind Snapshot = new(SnapshotRounds.Stream, WhenStoppedAsync);

    private static BoundedCommand SendSnapshot(StreamRequest request, string home)
    {
        var job = request.Job;
        var state = SourceStates.CreateForMove(
            request.Context.Self.Paths,
            MoveJob.InstanceOf(job),
            job.Id,
            job.Get(MoveJob.Verify)
        );
        return SnapshotProcess.Own.SendForMove(home, state, MoveJob.IsFinalPass(job), job.Get(MoveJob.Limit) ?? 0);
    }

    /// <summary>
    /// Builds the command that sends the data. For the last copy pass, first waits until the instance has stopped, because the
    /// target node requests that pass early to save time.
    /// </summary>
    private static async Task<BoundedCommand> WhenStoppedAsync(StreamRequest request, CancellationToken cancel)
    {
        var home = HomeOf(request);
        if (MoveJob.IsFinalPass(request.Job))
        {
            await UntilStoppedAsync(request, cancel);
        }

        return await Task.Run(() => SendSnapshot(request, home), cancel);
    }

    public static string HomeOf(StreamRequest request)
    {
        var self = request.Context.Self;
        var instance = MoveJob.MovedInstance(request.State, request.Job, self.Node, request.Caller)
            ?? throw Errors.Conflict(
                $"Job {request.Job.Id} does not move a project from node {self.Name} to node {request.Caller}."
            );
        var home = self.Paths.Home(instance);
        if (MountedHome.FindSourceError(home) is { } mounted)
        {
            throw Errors.Conflict($"{instance} stays on node {self.Name}: {mounted}.");
        }

        if (request.State.Running.Assignments.Find(instance) is not { } assignment)
        {
            throw Errors.Conflict($"{instance} no longer exists.");
        }

        if (HomeFolders.FindDataError(assignment, home) is { } lost)
        {
            throw Errors.Conflict($"The data of {instance} is not on node {self.Name}: {lost}");
        }

        return home;
    }

    public static async Task UntilStoppedAsync(StreamRequest request, CancellationToken cancel)
    {
        var instance = MoveJob.InstanceOf(request.Job);
        var grace = request.State.Running.Assignments.Find(instance)?.Spec.MaxStopMs ?? 0;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(TimeSpan.FromMilliseconds(grace) + Margin);
        while (
            IsWanted(request, instance)
            || request.Context.ExecSessions.AnyIn(instance)
            || (await request.Context.Driver.ListAsync(deadline.Token)).Any(run =>
                run.Instance.Parent == instance && run.End is null
            )
        )
        {
            await Task.Delay(PollInterval, TimeProvider.System, deadline.Token);
        }
    }

    private static bool IsWanted(StreamRequest request, InstanceId instance) =>
        request.Context.Session.Store.Read().State.Running.Assignments.Find(instance) is { Wanted: true };
}
