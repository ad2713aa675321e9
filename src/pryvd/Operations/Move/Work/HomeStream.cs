using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Serves the home of an instance to the node that the instance is moving to.</summary>
internal static class HomeStream
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    /// <summary>Streams the data itself.</summary>
    public static readonly StreamKind Kind = new(HomeCopy.Module, (ask, cancel) => WhenStoppedAsync(ask, home => home.Data(Rsync.Find(ask.Parts.Self.Name), isLive: !MoveJob.IsLast(ask.Job)), cancel));

    /// <summary>Lists the change time of each file.</summary>
    public static readonly StreamKind Files = new(HomeCopy.Files, (ask, cancel) => WhenStoppedAsync(ask, home => home.Files(), cancel));

    /// <summary>Digests of file contents, by which the target verifies its copy.</summary>
    public static readonly StreamKind Digests =
        new(ContentCheck.Stream, (ask, cancel) => WhenStoppedAsync(ask, home => home.Digests(GuardLauncher.OwnProgram), cancel));

    /// <summary>Reports the disk usage of the home.</summary>
    public static readonly StreamKind Size = new(HomeCopy.Size, (ask, cancel) =>
    {
        _ = Rsync.Find(ask.Parts.Self.Name);
        return Task.Run(() => HomeOf(ask).Size(), cancel);
    });

    /// <summary>To save time, the final copy is requested while the instance is still stopping.</summary>
    private static async Task<BoundedCommand> WhenStoppedAsync(StreamAsk ask, Func<OfferedHome, BoundedCommand> compose, CancellationToken cancel)
    {
        var home = HomeOf(ask);
        if (MoveJob.IsLast(ask.Job))
        {
            await UntilStoppedAsync(ask, cancel);
        }

        return await Task.Run(() => compose(home), cancel);
    }

    private static OfferedHome HomeOf(StreamAsk ask)
    {
        var self = ask.Parts.Self;
        var instance = MoveJob.Moved(ask.State, ask.Job, self.Node, ask.Caller) ?? throw Errors.Conflict($"Job {ask.Job.Id} does not move an instance from node {self.Name} to node {ask.Caller}.");
        var home = self.Paths.Home(instance);
        return MountedHome.SourceProblem(home) is { } mounted ? throw Errors.Conflict($"{instance} stays on node {self.Name}: {mounted}.")
            : ask.State.Running.Assignments.Find(instance) is not { } held ? throw Errors.Conflict($"{instance} is not there any more.")
            : HomeFolders.Problem(held, home) is { } lost ? throw Errors.Conflict($"The data of {instance} is not on node {self.Name}: {lost}")
            : new OfferedHome(home, $"{self.Paths.Data}/rsync-home.conf");
    }

    private static async Task UntilStoppedAsync(StreamAsk ask, CancellationToken cancel)
    {
        var instance = MoveJob.InstanceOf(ask.Job);
        var grace = ask.State.Running.Assignments.Find(instance)?.Spec.LongestStopMs ?? 0;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(TimeSpan.FromMilliseconds(grace) + Margin);
        while (IsWanted(ask, instance) || ask.Parts.Programs.AreIn(instance) || (await ask.Parts.Driver.ListAsync(patience.Token)).Any(run => run.Instance.Whole == instance && run.End is null))
        {
            await Task.Delay(Pace, patience.Token);
        }
    }

    private static bool IsWanted(StreamAsk ask, InstanceId instance) =>
        ask.Parts.Session.Store.Read().State.Running.Assignments.Find(instance) is { Wanted: true };
}
