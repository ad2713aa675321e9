using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;
using Pryv.V1;
using Pryvd.Guard.Native;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Facts;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Agent.Runner;

/// <summary>The I/O shell around the agent core: a single loop feeds events to the core and dispatches its effects.</summary>
internal sealed class AgentRunner(AgentParts parts, Func<CancellationToken, Task> operations, NodeMeter meter, TagPlugins plugins)
{
    private const int InboxSize = 4_096;

    /// <summary>Maximum number of events per step of the core.</summary>
    private const int MostAtOnce = 256;

    /// <summary>Timeout for a query to the loop, which is never busy for long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan DriverPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MeasurePace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PluginPace = TimeSpan.FromSeconds(60);

    /// <summary>Extra time after the longest grace period, for killing remaining processes and sending the last report.</summary>
    private static readonly TimeSpan EndMargin = TimeSpan.FromSeconds(5);

    /// <summary>Interval at which the core receives states that do not change its assignments.</summary>
    private static readonly TimeSpan AppliedPace = TimeSpan.FromMilliseconds(200);

    private readonly Channel<AgentEvent> _inbox = Channel.CreateBounded<AgentEvent>(new BoundedChannelOptions(InboxSize) { SingleReader = true });
    private readonly CancellationTokenSource _stop = new();
    private AgentSelf _reportedSelf = parts.Self;
    private readonly TaskCompletionSource _stopAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<TimeSpan> _endBegun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<Action<AgentCore>> _questions = new();
    private readonly Removal _removal = new(parts.Session);
    private EffectRunner? _hands;
    private long _lastReport;
    private volatile PluginWords _tags = PluginWords.None;

    public AgentParts Parts => parts;

    /// <summary>Runs until the session ends. Instances keep running afterwards.</summary>
    public async Task RunAsync()
    {
        _ = parts.Session.Ended.ContinueWith(_ => _stop.Cancel(), TaskScheduler.Default);
        await using var hands = new EffectRunner(parts, AnswerAsync, _stop.Token);
        _hands = hands;
        parts.Work.Turned += () => _inbox.Writer.TryWrite(new AgentEvent.WorkTurned());
        parts.HoldBack = instance => _inbox.Writer.TryWrite(new AgentEvent.FormerUsersFound(instance));
        Task Keep(string work, Func<Task> run) => parts.Session.Faults.KeepAsync(work, run, parts.Session.Ended, _stop.Token);
        Task Repeat(PeriodicTask task) => parts.Session.Faults.KeepAsync(task, parts.Session.Ended, _stop.Token);
        var first = await Task.WhenAny(
            LoopAsync(hands),
            FollowStateAsync(),
            _removal.RunAsync(_stop.Token),
            FollowDriverAsync(),
            Repeat(new PeriodicTask("the measurement of this node", MeasurePace, _ => MeasureAsync())),
            Repeat(new PeriodicTask("the tag plugins", PluginPace, AskPluginsAsync)),
            Keep("rendering the files of instances", hands.ConfigureAsync),
            Keep("deleting unused versions", hands.TidyVersionsAsync),
            Keep("reading the positions of copies", () => new PositionReading(parts, AnswerAsync).RunAsync(_stop.Token)),
            Keep("prefetching artifacts", () => parts.Mirror(_stop.Token)),
            operations(_stop.Token),
            hands.Fault.Task);
        var ended = _stop.IsCancellationRequested || parts.Session.Ended.IsCompleted;
        await _stop.CancelAsync();
        if (!ended)
        {
            await first;
        }
    }

    /// <summary>
    /// Asks the leader for leases that outlast a stop of the daemon. Returns when they are set, or after the timeout.
    /// </summary>
    public async Task PrepareStopAsync(TimeSpan patience)
    {
        await _inbox.Writer.WriteAsync(new AgentEvent.StopPlanned());
        await Task.WhenAny(_stopAnswered.Task, parts.Session.Ended, Task.Delay(patience));
        if (_hands is { } hands)
        {
            await Task.WhenAny(hands.WhenDoneAsync(), Task.Delay(patience));
        }
    }

    /// <summary>
    /// Stops all instances for a machine shutdown, as their files specify. Returns when they have stopped and the cluster knows
    /// it, or after a timeout.
    /// </summary>
    /// <param name="takes">Receives the time that the shutdown may take.</param>
    public async Task EndMachineAsync(Action<TimeSpan> takes)
    {
        await _inbox.Writer.WriteAsync(new AgentEvent.MachineEnds());
        await Task.WhenAny(_endBegun.Task, parts.Session.Ended);
        if (_endBegun.Task.IsCompletedSuccessfully)
        {
            var longest = await _endBegun.Task + EndMargin;
            takes(longest);
            await Task.WhenAny(_ended.Task, parts.Session.Ended, Task.Delay(longest));
        }
    }

    /// <summary>
    /// Applies an operator's decision about a home whose data is missing. The instance then continues immediately.
    /// </summary>
    public async Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel)
    {
        var (instance, reply) = await DataDeciding.RunAsync(parts, request, cancel);

        // If the inbox is full, the core checks the folder again later anyway.
        _inbox.Writer.TryWrite(new AgentEvent.FolderChanged(instance));
        return reply;
    }

    /// <summary>Returns the status of the parts of a component's instances on this node.</summary>
    public async Task<ReadPartsReply> ReadPartsAsync(string component, CancellationToken cancel) => PartStates.Of(parts, await FactsAsync(component, cancel));

    /// <exception cref="Grpc.Core.RpcException">The part is not on this node, or its instance is stopped.</exception>
    public async Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel)
    {
        _ = InstanceId.TryParseWithPart(request.Part, out var part);
        var facts = (await FactsAsync(part.Component, cancel)).FirstOrDefault(facts => facts.Instance == part)
            ?? throw Errors.Conflict($"{request.Part} is not on node {parts.Self.Name} any more; try again.");
        if (facts is not { Order.Wanted: true })
        {
            throw Errors.Conflict($"{part.Whole} is stopped, so its parts cannot be restarted; 'pryvd component start {part.Component}' starts it.");
        }

        await AnswerAsync(new AgentEvent.RestartAsked(part));
        return new RestartPartReply { Part = request.Part, Run = facts.Current?.Run ?? facts.LastEnd?.Run ?? 0 };
    }

    private async Task<IReadOnlyList<InstanceFacts>> FactsAsync(string component, CancellationToken cancel)
    {
        var answer = new TaskCompletionSource<IReadOnlyList<InstanceFacts>>(TaskCreationOptions.RunContinuationsAsynchronously);
        _questions.Enqueue(core => answer.TrySetResult(core.PartsOf(component)));
        await AnswerAsync(new AgentEvent.Tick());
        return await answer.Task.WaitAsync(Patience, cancel);
    }

    public Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel) => Preview.RunAsync(parts, request, cancel);

    private ValueTask AnswerAsync(AgentEvent answer) => _inbox.Writer.WriteAsync(answer, _stop.Token);

    /// <summary>
    /// The loop has a dedicated thread because it blocks on the disk. A small machine has only two pool threads, and the leader's
    /// replies need one of them.
    /// </summary>
    private Task LoopAsync(EffectRunner hands) => Task.Factory.StartNew(() => Loop(hands), _stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Loop(EffectRunner hands)
    {
        var core = new AgentCore(parts.Self, parts.Memory.Read());
        using var timer = new Timer(_ => _inbox.Writer.TryWrite(new AgentEvent.Tick()));
        timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        while (_inbox.Reader.WaitToReadAsync(_stop.Token).AsTask().GetAwaiter().GetResult())
        {
            var happened = Waiting();
            var effects = core.Step(happened, BootClock.NowMs());
            hands.Carry(effects);
            NoteEnd(core, happened);
            NoteStop(effects, happened);
            while (_questions.TryDequeue(out var ask))
            {
                ask(core);
            }

            timer.Change(TimeSpan.FromMilliseconds(Math.Clamp(core.NextWakeBootMs - BootClock.NowMs(), 1, 60_000)), Timeout.InfiniteTimeSpan);
        }
    }

    private List<AgentEvent> Waiting()
    {
        List<AgentEvent> waiting = [];
        while (waiting.Count < MostAtOnce && _inbox.Reader.TryRead(out var next))
        {
            waiting.Add(next);
        }

        return waiting;
    }

    /// <summary>
    /// Detects the reply to the first report that announces the daemon's stop. That report requests the extended leases.
    /// </summary>
    private void NoteStop(IReadOnlyList<AgentEffect> effects, List<AgentEvent> happened)
    {
        if (_lastReport == 0)
        {
            _lastReport = effects.OfType<AgentEffect.Report>().FirstOrDefault(report => report.Message.Stopping)?.Message.Sequence ?? 0;
        }

        if (_lastReport > 0 && happened.Any(one => ((one as AgentEvent.ReportAnswered)?.Sequence ?? (one as AgentEvent.ReportFailed)?.Sequence) >= _lastReport))
        {
            _stopAnswered.TrySetResult();
        }
    }

    private void NoteEnd(AgentCore core, List<AgentEvent> happened)
    {
        if (happened.Exists(one => one is AgentEvent.MachineEnds))
        {
            _endBegun.TrySetResult(TimeSpan.FromMilliseconds(core.LongestEndMs));
        }

        if (core.HasEnded)
        {
            _ended.TrySetResult();
        }
    }

    /// <summary>Passes a state to the core immediately if it changes the assignments, and otherwise periodically.</summary>
    private async Task FollowStateAsync()
    {
        var (session, self) = (parts.Session, parts.Self.Node);
        var last = Orders.None;
        for (var at = 0L; !_removal.Proven.IsCompleted;)
        {
            var moved = session.Store.RunningMoved;
            var trustChanged = session.Parts.Trust.Changed;
            var view = session.Store.Read();
            var unverified = session.Parts.Trust.Waiting(view.State, self);
            if (trustChanged.IsCompleted)
            {
                // The disk may have been verified with a newer state than this one.
                continue;
            }

            var orders = Orders.Of(view.State, self, session.Epoch, view.Position.Index) with { Unverified = unverified };
            if (!orders.SaysTheSameAs(last) || Stopwatch.GetElapsedTime(at) > AppliedPace)
            {
                (last, at) = (orders, Stopwatch.GetTimestamp());
                await AnswerAsync(new AgentEvent.OrdersChanged(orders));
            }

            using var woken = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            var more = last.Applied < view.Position.Index
                ? Task.Delay(AppliedPace, woken.Token)
                : session.Store.WaitAppliedAsync(view.Position.Index.Next(), woken.Token);
            await Task.WhenAny(moved, more, trustChanged, _removal.Proven);
            await woken.CancelAsync();
            _stop.Token.ThrowIfCancellationRequested();
        }

        var end = session.Store.Read();
        await AnswerAsync(new AgentEvent.OrdersChanged(Orders.OfRemoved(session.Epoch, end.Position.Index)));
        await Task.Delay(Timeout.Infinite, _stop.Token);
    }

    /// <summary>Forwards exits and changes of runs to the core. If the driver is lost, all runs are listed again.</summary>
    private async Task FollowDriverAsync()
    {
        while (true)
        {
            var reason = "the driver was lost";
            try
            {
                await foreach (var ended in parts.Driver.WatchAsync(_stop.Token).Where(run => !JobWork.IsRun(run.Instance)))
                {
                    await AnswerAsync(ended.End is null ? new AgentEvent.RunChanged(ended) : new AgentEvent.RunEnded(ended));
                }
            }
            catch (DriverException failure)
            {
                reason = failure.Message;
            }

            await AnswerAsync(new AgentEvent.DriverFailed(reason));
            await Task.Delay(DriverPause, _stop.Token);
        }
    }

    private async Task MeasureAsync()
    {
        if (parts.Self is var self && (self.Address, self.Bind) != (_reportedSelf.Address, _reportedSelf.Bind))
        {
            _reportedSelf = self;
            await AnswerAsync(new AgentEvent.Moved(self));
        }

        // Scanning a thousand homes on a busy disk is slow, so it must not block the small thread pool.
        var homes = await Task.Factory.StartNew(parts.Folders.All, _stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await AnswerAsync(new AgentEvent.Measured(meter.Measure(_tags.Items, _tags.Score) with { Homes = homes }));
    }

    private async Task AskPluginsAsync(CancellationToken stop)
    {
        await plugins.AskAsync(stop);
        _tags = plugins.Words;
    }
}
