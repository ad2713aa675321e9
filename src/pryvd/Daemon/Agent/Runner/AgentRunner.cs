using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Rpc;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Connects the agent's state machine (the core) to the outside world. A single loop feeds events to the core and starts the
/// actions that it requests.
/// </summary>
internal sealed class AgentRunner(
    AgentContext context,
    Func<CancellationToken, Task> operations,
    NodeMeter meter,
    TagPlugins plugins
)
{
    private const int InboxSize = 4_096;

    /// <summary>How many timeouts a stopping daemon waits for the leader, so that an election does not cost its leases.</summary>
    private const int StopReportAttempts = 3;

    /// <summary>Maximum number of events that the agent's state machine handles in one batch.</summary>
    private const int MaxBatchSize = 256;

    /// <summary>Timeout for a query to the agent's event loop, which normally responds quickly.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan DriverRetryDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MeasureInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PluginInterval = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Extra time for a machine shutdown, added to the longest stop grace period of any instance. The time is used to kill
    /// remaining processes and to send the last report to the leader.
    /// </summary>
    private static readonly TimeSpan ShutdownMargin = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Minimum time between two cluster state updates to the agent, unless the node's assigned instances have changed.
    /// </summary>
    private static readonly TimeSpan StateRefreshInterval = TimeSpan.FromMilliseconds(200);

    private readonly Channel<AgentEvent> _inbox = Channel.CreateBounded<AgentEvent>(
        new BoundedChannelOptions(InboxSize) { SingleReader = true }
    );
    private readonly CancellationTokenSource _stop = new();
    private AgentSelf _reportedSelf = context.Self;
    private readonly TaskCompletionSource _stopAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<TimeSpan> _shutdownStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _shutdownComplete = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<Action<AgentCore>> _queries = new();
    private readonly RemovalDetector _removal = new(context.Session);
    private readonly Traffic.ProxyWithdrawal _withdrawal = new(context);
    private EffectRunner? _effectRunner;
    private long _lastReport;
    private bool _holdsLeases;
    private volatile PluginResults? _plugins;

    public AgentContext Context => context;

    /// <summary>Null until the tag plugins have run.</summary>
    public IReadOnlyDictionary<string, string>? PluginTags => _plugins?.Items;

    /// <summary>
    /// Runs the event loop until this node stops taking part in the cluster. Instances keep running afterwards.
    /// </summary>
    public async Task RunAsync()
    {
        _ = context.Session.Ended.ContinueWith(_ => _stop.Cancel(), TaskScheduler.Default);
        try
        {
            await context.Storage.ConvertAllAsync(_stop.Token);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            return;
        }

        await using var effectRunner = new EffectRunner(context, PostAsync, _stop.Token);
        _effectRunner = effectRunner;
        context.RequestReport = () => _inbox.Writer.TryWrite(new AgentEvent.WorkChanged());
        context.Work.Changed += context.RequestReport;
        context.Network.TryReportIndex = index => _inbox.Writer.TryWrite(new AgentEvent.NetworkUpdated(index));
        context.SuspendForRemovedUsers = instance => _inbox.Writer.TryWrite(new AgentEvent.RemovedUsersFound(instance));
        Task RunWithRestart(string work, Func<Task> run) =>
            context.Session.Faults.RunWithRestartAsync(work, run, context.Session.Ended, _stop.Token);
        Task Repeat(PeriodicTask task) => context.Session.Faults.RunWithRestartAsync(task, context.Session.Ended, _stop.Token);
        var first = await Task.WhenAny(
            LoopAsync(effectRunner),
            FollowStateAsync(),
            _removal.RunAsync(_stop.Token),
            FollowDriverAsync(),
            Repeat(new PeriodicTask("collecting this node's resource usage", MeasureInterval, _ => MeasureAsync())),
            Repeat(new PeriodicTask("the tag plugins", PluginInterval, RunPluginsAsync)),
            Repeat(context.Probes.Periodic(context)),
            Repeat(new Traffic.ProxyGate(context, Networking.NetworkTools.For(context.Driver, context.Self.Paths.Data)).Periodic),
            Repeat(_withdrawal.Periodic),
            Repeat(new RecoveryPriority(context, Networking.NetworkTools.For(context.Driver, context.Self.Paths.Data)).Periodic),
            Repeat(new FailoverPreparer(context).Periodic),
            RunWithRestart("rendering the files of instances", effectRunner.ConfigureAsync),
            RunWithRestart("forwarding between containers", () => context.Network.Forwarder.RunAsync(PostAsync, _stop.Token)),
            Repeat(context.Storage.Periodic),
            RunWithRestart("deleting unused files", effectRunner.PruneAsync),
            RunWithRestart("reading the replication positions of replicas", () =>
                new PositionPoller(context, PostAsync).RunAsync(_stop.Token)
            ),
            RunWithRestart("prefetching artifacts", () => context.ReplicateArtifacts(_stop.Token)),
            operations(_stop.Token),
            effectRunner.Fault.Task
        );
        var ended = _stop.IsCancellationRequested || context.Session.Ended.IsCompleted;
        await _stop.CancelAsync();
        if (!ended)
        {
            await first;
        }
    }

    /// <summary>
    /// Asks the leader for extended leases that outlast a daemon restart. Returns when the leases are set, or after the timeout.
    /// </summary>
    public async Task PrepareStopAsync(TimeSpan timeout)
    {
        await _inbox.Writer.WriteAsync(new AgentEvent.StopPlanned());
        await Task.WhenAny(
            _stopAnswered.Task,
            context.Session.Ended,
            Task.Delay(timeout * StopReportAttempts, context.Session.Clock)
        );
        if (_effectRunner is { } effectRunner)
        {
            await Task.WhenAny(effectRunner.WhenDoneAsync(), Task.Delay(timeout, context.Session.Clock));
        }
    }

    /// <summary>
    /// Stops all instances for a machine shutdown, as their component files specify. Returns when the instances have stopped and
    /// the cluster has been notified, or after a timeout.
    /// </summary>
    /// <param name="extendTimeout">Called with the maximum time that the shutdown may take.</param>
    public async Task ShutDownMachineAsync(Action<TimeSpan> extendTimeout)
    {
        await _withdrawal.BeforeShutdownAsync(extendTimeout);
        await _inbox.Writer.WriteAsync(new AgentEvent.MachineShutdown());
        await Task.WhenAny(_shutdownStarted.Task, context.Session.Ended);
        if (_shutdownStarted.Task.IsCompletedSuccessfully)
        {
            var maxDuration = await _shutdownStarted.Task + ShutdownMargin;
            extendTimeout(maxDuration);
            await Task.WhenAny(_shutdownComplete.Task, context.Session.Ended, Task.Delay(maxDuration, context.Session.Clock));
        }
    }

    /// <summary>
    /// Applies an operator's decision about an instance whose data is missing. The instance then starts immediately.
    /// </summary>
    public async Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel)
    {
        var (instance, reply) = await DataDecisionHandler.RunAsync(context, request, cancel);

        // If the event queue is full, the event can be dropped, because the agent checks the folder again later anyway.
        _inbox.Writer.TryWrite(new AgentEvent.FolderChanged(instance));
        return reply;
    }

    /// <summary>Returns the status of each program in a component's instances on this node.</summary>
    public async Task<ReadPartsReply> ReadPartsAsync(string component, CancellationToken cancel)
    {
        // Queries run in order, so the logs are known when the second one returns.
        List<string> failedLogs = [];
        _queries.Enqueue(core => failedLogs = PartStates.FailedLogsOf(context, core.Failed, component));
        var reply = PartStates.ToProto(context, await QueryPartsAsync(component, cancel));
        reply.FailedLogs.Add(failedLogs);
        return reply;
    }

    /// <exception cref="Grpc.Core.RpcException">
    /// The requested program (part) is not on this node, or its instance is stopped.
    /// </exception>
    public async Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel)
    {
        _ = InstanceId.TryParseWithPart(request.Part, out var part);
        var runtime = (await QueryPartsAsync(part.Component, cancel)).FirstOrDefault(runtime => runtime.Instance == part)
            ?? throw Errors.Conflict($"{request.Part} is not on node {context.Self.Name} any more; try again.");
        if (runtime.Assignment is { IsStoppedPart: true } stopped)
        {
            throw Errors.Conflict($"{part} is stopped; 'pryvd start {part.Component}/{stopped.Service}' starts it.");
        }

        if (runtime.Assignment is { IsScheduledPart: true, Wanted: false })
        {
            throw Errors.Conflict($"{part} is between its scheduled runs; '{Suggestion.Trigger.For(part)}' runs it now.");
        }

        if (runtime is not { Assignment.Wanted: true })
        {
            throw Errors.Conflict(
                $"{part.Parent} is stopped, so its services cannot be restarted; '{Suggestion.Start.For(part.Component)}' starts it."
            );
        }

        await PostAsync(new AgentEvent.RestartRequested(part));
        return new RestartPartReply { Part = request.Part, Run = runtime.Current?.Run ?? runtime.LastEnd?.Run ?? 0 };
    }

    private async Task<IReadOnlyList<InstanceRuntime>> QueryPartsAsync(string component, CancellationToken cancel)
    {
        var answer = new TaskCompletionSource<IReadOnlyList<InstanceRuntime>>(TaskCreationOptions.RunContinuationsAsynchronously);
        _queries.Enqueue(core => answer.TrySetResult(core.PartsOf(component)));
        await PostAsync(new AgentEvent.Tick());
        return await answer.Task.WaitAsync(QueryTimeout, cancel);
    }

    public Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel) =>
        ConfigurationPreview.RunAsync(context, request, cancel);

    private ValueTask PostAsync(AgentEvent answer) => _inbox.Writer.WriteAsync(answer, _stop.Token);

    /// <summary>
    /// Runs the event loop on a dedicated thread, because the loop blocks on disk writes. On a small machine, the thread pool has
    /// only two threads, and they must stay free to handle the leader's replies.
    /// </summary>
    private Task LoopAsync(EffectRunner effectRunner) =>
        Task.Factory.StartNew(() => Loop(effectRunner), _stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Loop(EffectRunner effectRunner)
    {
        var core = new AgentCore(context.Self, context.Memory.Read());
        using var timer = new Timer(_ => _inbox.Writer.TryWrite(new AgentEvent.Tick()));
        timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        while (_inbox.Reader.WaitToReadAsync(_stop.Token).AsTask().GetAwaiter().GetResult())
        {
            var events = ReadBatch();
            events.ForEach(effectRunner.Trials.Observe);
            var effects = core.Step(events, BootClock.NowMs());
            effectRunner.Execute(effects);
            TrackShutdown(core, events);
            TrackStopReport(effects, events);
            context.ExecSessions.OneOffs.Observe(core);
            while (_queries.TryDequeue(out var query))
            {
                query(core);
            }

            timer.Change(
                TimeSpan.FromMilliseconds(Math.Clamp(core.NextWakeBootMs - BootClock.NowMs(), 1, 60_000)),
                Timeout.InfiniteTimeSpan
            );
        }
    }

    private List<AgentEvent> ReadBatch()
    {
        List<AgentEvent> waiting = [];
        while (waiting.Count < MaxBatchSize && _inbox.Reader.TryRead(out var next))
        {
            waiting.Add(next);
        }

        return waiting;
    }

    /// <summary>
    /// Before a planned stop, the daemon sends the leader a report that asks for longer leases, so that instances keep running.
    /// Watches for the reply to such a report. A node that holds leases keeps trying if a report fails.
    /// </summary>
    private void TrackStopReport(IReadOnlyList<AgentEffect> effects, List<AgentEvent> events)
    {
        if (_lastReport == 0)
        {
            var first = effects.OfType<AgentEffect.Report>().FirstOrDefault(report => report.Message.Stopping)?.Message;
            (_lastReport, _holdsLeases) = (first?.Sequence ?? 0, first?.Claims.Any(claim => claim.HeldMs > 0) == true);
        }

        if (
            _lastReport > 0
            && events.Any(one =>
                (one as AgentEvent.ReportAnswered)?.Sequence >= _lastReport
                || (!_holdsLeases && (one as AgentEvent.ReportFailed)?.Sequence >= _lastReport)
            )
        )
        {
            _stopAnswered.TrySetResult();
        }
    }

    private void TrackShutdown(AgentCore core, List<AgentEvent> events)
    {
        if (events.Exists(one => one is AgentEvent.MachineShutdown))
        {
            _shutdownStarted.TrySetResult(TimeSpan.FromMilliseconds(core.MaxShutdownMs));
        }

        if (core.IsShutdownComplete)
        {
            _shutdownComplete.TrySetResult();
        }
    }

    /// <summary>
    /// Forwards cluster state updates to the agent core: immediately if the assignments changed, and otherwise periodically.
    /// </summary>
    private async Task FollowStateAsync()
    {
        var (session, self) = (context.Session, context.Self.Node);
        var last = NodeAssignments.None;
        for (var at = 0L; !_removal.Confirmed.IsCompleted; )
        {
            var moved = session.Store.WorkloadChanged;
            var (oneOffs, oneOffsChanged) = context.ExecSessions.OneOffs.Read();
            var trustChanged = session.Context.Trust.Changed;
            var view = session.Store.Read();
            var unverified = session.Context.Trust.Waiting(view.State, self);
            if (trustChanged.IsCompleted)
            {
                // The result of the "restored from an old disk image" check just changed. It may be based on a newer cluster
                // state, so read the state again.
                continue;
            }

            // Report a change of the node's address first. Enabling the private network changes the address and restarts
            // instances, which must then start with the new address.
            await PostAddressIfChangedAsync();
            var assignments = NodeAssignments.FromState(view.State, self, session.Epoch, view.Position.Index).With(oneOffs) with
            {
                Unverified = unverified,
            };
            if (!assignments.IsEquivalentTo(last) || Stopwatch.GetElapsedTime(at) > StateRefreshInterval)
            {
                // These folders were checked with the state from before the boot, which lacks the users that have left since.
                foreach (var program in FindVerifiedWithUsers(last, assignments))
                {
                    await PostAsync(new AgentEvent.FolderChanged(program));
                }

                (last, at) = (assignments, Stopwatch.GetTimestamp());
                await PostAsync(new AgentEvent.AssignmentsChanged(assignments));
            }

            using var woken = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            var more =
                last.Applied < view.Position.Index
                    ? Task.Delay(StateRefreshInterval, context.Session.Clock, woken.Token)
                    : session.Store.WaitAppliedAsync(view.Position.Index.Next(), woken.Token);
            await Task.WhenAny(moved, more, trustChanged, oneOffsChanged, _removal.Confirmed);
            await woken.CancelAsync();
            _stop.Token.ThrowIfCancellationRequested();
        }

        var end = session.Store.Read();
        await PostAsync(new AgentEvent.AssignmentsChanged(NodeAssignments.ForRemovedNode(session.Epoch, end.Position.Index)));
        await Task.Delay(Timeout.InfiniteTimeSpan, context.Session.Clock, _stop.Token);
    }

    /// <summary>Returns the programs that delete users, and that have waited for the check of this node's disk until now.</summary>
    private static IEnumerable<InstanceId> FindVerifiedWithUsers(NodeAssignments before, NodeAssignments now) =>
        from program in now.Mine.Values
        where before.Unverified.Contains(program.Instance.Parent) && !now.Unverified.Contains(program.Instance.Parent)
        where program.Spec.Hooks.ContainsKey(HookNames.Delete)
        select program.Instance;

    /// <summary>
    /// Forwards process exits and status changes to the agent core. If the connection to the driver is lost, all processes are
    /// listed again.
    /// </summary>
    private async Task FollowDriverAsync()
    {
        while (true)
        {
            var reason = "the connection to the guard process was lost";
            try
            {
                await foreach (var ended in context.Driver.WatchAsync(_stop.Token).Where(EffectRunner.IsOfInstance))
                {
                    context.Network.Observe(ended);
                    await PostAsync(ended.End is null ? new AgentEvent.RunChanged(ended) : new AgentEvent.RunEnded(ended));
                }
            }
            catch (DriverException failure)
            {
                reason = failure.Message;
            }

            await PostAsync(new AgentEvent.DriverFailed(reason));
            await Task.Delay(DriverRetryDelay, context.Session.Clock, _stop.Token);
        }
    }

    private async Task PostAddressIfChangedAsync()
    {
        if (context.Self is var self && (self.Address, self.Bind) != (_reportedSelf.Address, _reportedSelf.Bind))
        {
            _reportedSelf = self;
            await PostAsync(new AgentEvent.AddressChanged(self));
        }
    }

    private async Task MeasureAsync()
    {
        await PostAddressIfChangedAsync();

        // Scanning many data folders on a busy disk is slow, so the scan must not block the small thread pool.
        var homes = await Task.Factory.StartNew(
            context.Folders.All,
            _stop.Token,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        var results = _plugins ?? PluginResults.None;
        await PostAsync(new AgentEvent.Measured(meter.Measure(results.Items, results.Score) with { Homes = homes }));
    }

    private async Task RunPluginsAsync(CancellationToken stop)
    {
        await plugins.RunAllAsync(stop);
        _plugins = plugins.Results;
        context.Session.Problems.Set(
            "tag plugins",
            plugins.Error is { } error ? new NodeWarning(NodeWarningKind.TagPluginFailed) { Detail = error } : null
        );
    }
}
