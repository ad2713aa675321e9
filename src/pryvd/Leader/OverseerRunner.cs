using System.Diagnostics;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Replication;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Feeds events to the leader loop on a single thread and carries out its effects. Each member session has one runner.
/// </summary>
internal sealed class OverseerRunner(MemberSession session, ILogger logger)
{
    private const int MostInbox = 20_000;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Ticks are spaced at least this many times their own duration apart, which limits the share of time spent planning in a
    /// cluster of any size.
    /// </summary>
    private const int Rest = 5;

    private readonly Channel<OverseerEvent> _inbox = Channel.CreateBounded<OverseerEvent>(new BoundedChannelOptions(MostInbox) { SingleReader = true });
    private readonly Dictionary<long, TaskCompletionSource<AgentReportReply>> _tickets = [];
    private readonly Lock _gate = new();
    private readonly Overseer _overseer = new(new Model.NodeId(session.NodeId)) { HomeOf = (component, key) => session.Store.Users.At(component, key)?.Instance };
    private readonly long _started = Stopwatch.GetTimestamp();
    private long _lastTicket;
    private (bool Leads, Term Term) _led;
    private volatile PlanInput? _input;
    private volatile string? _paused;

    /// <summary>The current input of the planner, or null if this node is not the leader.</summary>
    public PlanInput? Input => _input;

    /// <summary>The reason why node failure detection is paused, or null if it is running.</summary>
    public string? Paused => _paused;

    /// <summary>Runs until the session ends.</summary>
    public async Task RunAsync()
    {
        var ended = session.Ended;
        var ticking = TickAsync(ended);
        while (await _inbox.Reader.WaitToReadAsync())
        {
            while (_inbox.Reader.TryRead(out var happened))
            {
                await FollowLeadershipAsync();
                if (_led.Leads || happened is OverseerEvent.Reported)
                {
                    Step(new OverseerEvent.Changed(session.Store.Read().State, session.Store.Applied));
                    Step(Current(happened));
                }
            }
        }

        await ticking;
        Step(new OverseerEvent.Lost());
    }

    /// <summary>
    /// Handles a node's report. If the report claims leases, the reply waits until a quorum has confirmed that this node is the
    /// leader.
    /// </summary>
    /// <exception cref="NotLeaderException">This node is not the leader, or the report was rejected. The node
    /// retries.</exception>
    public async Task<AgentReportReply> ReportAsync(AgentReport report, CancellationToken cancel)
    {
        var answer = new TaskCompletionSource<AgentReportReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        long ticket;
        lock (_gate)
        {
            ticket = ++_lastTicket;
            _tickets[ticket] = answer;
        }

        if (!_inbox.Writer.TryWrite(new OverseerEvent.Reported(ticket, report)))
        {
            TakeTicket(ticket);
            throw new RpcException(new Status(StatusCode.ResourceExhausted, $"The leader's queue is full ({MostInbox} reports and replies). The node will retry."));
        }

        return await answer.Task.WaitAsync(cancel);
    }

    private async Task TickAsync(Task ended)
    {
        while (!ended.IsCompleted)
        {
            var clock = Stopwatch.GetTimestamp();
            var moved = session.LeaderMoved;
            await _inbox.Writer.WriteAsync(new OverseerEvent.Tick());
            await Task.WhenAny(ended, session.IsElected ? Task.Delay(Pace) : moved);

            // Uses the duration of the last completed tick: a leader that takes long to plan ticks less often.
            var took = Volatile.Read(ref _lastStepTicks) * 1.0 / Stopwatch.Frequency;
            var rest = TimeSpan.FromSeconds(took * Rest) - Stopwatch.GetElapsedTime(clock);
            if (rest > TimeSpan.Zero)
            {
                await Task.WhenAny(ended, Task.Delay(rest));
            }
        }

        _inbox.Writer.TryComplete();
    }

    private long _lastStepTicks;

    /// <summary>
    /// Tracks leadership changes. Leadership starts with a read-index round, after which all earlier commits are applied. A new
    /// term counts as a new leader, even on the same node.
    /// </summary>
    private async Task FollowLeadershipAsync()
    {
        var now = (session.Leads, session.Term);
        if (now == _led || (!now.Leads && !_led.Leads))
        {
            return;
        }

        if (_led.Leads)
        {
            _led = (false, now.Term);
            Step(new OverseerEvent.Lost());
        }

        if (now.Leads && await session.ReadIndexAsync() is not null && session.Leads && session.Term == now.Term)
        {
            _led = now;
            Step(new OverseerEvent.Led(session.Store.Read().State, session.Store.Applied, session.Epoch) { TimeMs = session.Time.NowMs });
        }
    }

    /// <summary>Refreshes the state in the event at delivery, so that the loop never sees the state go backwards.</summary>
    private OverseerEvent Current(OverseerEvent happened) => happened is OverseerEvent.Confirmed confirmed
        ? confirmed with { State = session.Store.Read().State, Applied = session.Store.Applied }
        : happened;

    private void Step(OverseerEvent happened)
    {
        var began = Stopwatch.GetTimestamp();
        foreach (var effect in _overseer.Step(happened, Stopwatch.GetElapsedTime(_started)))
        {
            Do(effect);
        }

        (_input, _paused) = (_overseer.Input, _overseer.Paused);
        if (happened is OverseerEvent.Tick)
        {
            Volatile.Write(ref _lastStepTicks, Stopwatch.GetTimestamp() - began);
        }
    }

    private void Do(OverseerEffect effect)
    {
        switch (effect)
        {
            case OverseerEffect.Confirm confirm: _ = ConfirmAsync(confirm.Round); break;
            case OverseerEffect.Propose propose: _ = ProposeAsync(propose); break;
            case OverseerEffect.Reply reply: TakeTicket(reply.Ticket)?.TrySetResult(reply.Message); break;
            case OverseerEffect.Refuse refuse: TakeTicket(refuse.Ticket)?.TrySetException(new NotLeaderException()); break;
            case OverseerEffect.HandOver: _ = HandOverAsync(); break;
            case OverseerEffect.Fault fault: session.Faults.Note(fault.Work, fault.Failure); break;
            case OverseerEffect.Say { Warning: true } say: logger.LogWarning("Leader: {Message}", say.Message); break;
            case OverseerEffect.Say say: logger.LogInformation("Leader: {Message}", say.Message); break;
        }
    }

    private async Task HandOverAsync()
    {
        var isDone = await LeaveFlow.HandOverAsync(session, CancellationToken.None);
        logger.LogInformation("A job needs this node: leadership {Outcome}", isDone ? "was handed over" : "could not be handed over, because no other voter took over in time");
    }

    private async Task ConfirmAsync(long round)
    {
        var index = await session.ReadIndexAsync();
        await GiveAsync(new OverseerEvent.Confirmed(round, index is not null, session.Store.Read().State, session.Store.Applied));
    }

    private async Task ProposeAsync(OverseerEffect.Propose propose)
    {
        var envelope = propose.Command;
        envelope.Actor = ActorMessage.Of(new Model.Actor(session.NodeName, -1, 0));
        var result = await session.ProposeAsync(envelope).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var fate = result.Status switch
        {
            ProposalStatus.Applied => ProposalFate.Applied,
            ProposalStatus.Unknown => ProposalFate.Unknown,
            _ => ProposalFate.NotTaken,
        };
        await GiveAsync(new OverseerEvent.Answered(propose.Proposal, fate, result.Index, Refused(result.Result as CommandReply) ?? result.Reason ?? ""));
    }

    private static string? Refused(CommandReply? reply) => reply switch
    {
        null => null,
        { Code: not ReplyCodes.Ok } => reply.Message,
        { Refused.Count: > 0 } => $"{reply.Refused.Count} of its items: {string.Join("; ", reply.Refused.Take(3).Select(item => item.Reason))}",
        _ => "",
    };

    /// <summary>
    /// Waits for space in the inbox. Space always becomes available, because there is only one result per pending proposal or
    /// round. After the session has ended, the event is dropped.
    /// </summary>
    private async Task GiveAsync(OverseerEvent happened)
    {
        while (await _inbox.Writer.WaitToWriteAsync())
        {
            if (_inbox.Writer.TryWrite(happened))
            {
                return;
            }
        }
    }

    private TaskCompletionSource<AgentReportReply>? TakeTicket(long ticket)
    {
        lock (_gate)
        {
            return _tickets.Remove(ticket, out var answer) ? answer : null;
        }
    }
}
