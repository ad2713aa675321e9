using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Runs the leader's state machine on a single thread: passes events to it and executes the actions that it returns. Each
/// MemberSession has one runner.
/// </summary>
internal sealed class LeaderLoopRunner(MemberSession session, ILogger logger)
{
    private const int InboxCapacity = 20_000;
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The delay between timer ticks is at least this factor times the time that processing a tick takes. This limits the share
    /// of time spent planning in a large cluster.
    /// </summary>
    private const int IdleFactor = 5;

    private readonly Channel<LeaderEvent> _inbox = Channel.CreateBounded<LeaderEvent>(
        new BoundedChannelOptions(InboxCapacity) { SingleReader = true }
    );
    private readonly Dictionary<long, TaskCompletionSource<AgentReportReply>> _tickets = [];
    private readonly ConcurrentDictionary<long, TaskCompletionSource<LeaderEffect.StopAnswered>> _stopTickets = [];
    private readonly Lock _gate = new();
    private readonly LeaderLoop _loop = new(new Model.NodeId(session.NodeId))
    {
        HomeOf = (component, key) => session.Store.Users.Get(component, key)?.Instance,
        ReadConfiguration = () => QuorumGate.SettledConfiguration(session),
    };
    private readonly long _started = Stopwatch.GetTimestamp();
    private long _lastTicket;
    private (bool Leads, Term Term) _leadership;
    private volatile PlanInput? _input;
    private volatile string? _paused;

    /// <summary>The current input of the planner, or null if this node is not the leader.</summary>
    public PlanInput? Input => _input;

    /// <summary>The reason why node failure detection is paused, or null if it is running.</summary>
    public string? Paused => _paused;

    /// <summary>Runs the leader's logic until this node is no longer a Raft member.</summary>
    public async Task RunAsync()
    {
        var ended = session.Ended;
        var ticking = TickAsync(ended);
        while (await _inbox.Reader.WaitToReadAsync())
        {
            while (_inbox.Reader.TryRead(out var loopEvent))
            {
                await FollowLeadershipAsync();
                if (_leadership.Leads || loopEvent is LeaderEvent.Reported or LeaderEvent.StopRequested)
                {
                    Step(new LeaderEvent.Changed(session.Store.Read().State, session.Store.Applied));
                    Step(WithCurrentState(loopEvent));
                }
            }
        }

        await ticking;
        Step(new LeaderEvent.LeadershipLost());
    }

    /// <summary>
    /// Handles a node's report. If the report requests leases, the reply is delayed until a quorum has confirmed that this node
    /// is the leader.
    /// </summary>
    /// <exception cref="NotLeaderException">This node is not the leader, or the report was rejected. The node
    /// retries.</exception>
    public async Task<AgentReportReply> ReportAsync(AgentReport report, CancellationToken cancel)
    {
        var answer = new TaskCompletionSource<AgentReportReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        long ticket;
        lock (_gate)
        {
            ticket = Interlocked.Increment(ref _lastTicket);
            _tickets[ticket] = answer;
        }

        if (!_inbox.Writer.TryWrite(new LeaderEvent.Reported(ticket, report)))
        {
            TakeTicket(ticket);
            throw new RpcException(
                new Status(
                    StatusCode.ResourceExhausted,
                    $"The leader's queue is full ({InboxCapacity} reports and replies). The node will retry."
                )
            );
        }

        return await answer.Task.WaitAsync(cancel);
    }

    /// <summary>Proposes a command that stops an instance, if the budget of its component allows that.</summary>
    /// <returns>Either the reason to wait, or the result of the proposal.</returns>
    /// <exception cref="NotLeaderException">This node is not the leader.</exception>
    public async Task<(Operations.StopHold? Hold, ProposalResult? Result)> ProposeStopAsync(
        Model.Components.InstanceId instance,
        CommandEnvelope envelope
    )
    {
        var ticket = Interlocked.Increment(ref _lastTicket);
        var answering = _stopTickets[ticket] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await EnqueueAsync(new LeaderEvent.StopRequested(ticket, instance));
        if (await Task.WhenAny(answering.Task, session.Ended) != answering.Task)
        {
            throw new NotLeaderException();
        }

        var answer = await answering.Task;
        if (answer.Hold is not null)
        {
            return session.Leads ? (answer.Hold, null) : throw new NotLeaderException();
        }

        return (null, await ProposeAsync(answer.Proposal, envelope));
    }

    private async Task TickAsync(Task ended)
    {
        while (!ended.IsCompleted)
        {
            var clock = Stopwatch.GetTimestamp();
            var moved = session.LeaderMoved;
            await _inbox.Writer.WriteAsync(new LeaderEvent.Tick());
            await Task.WhenAny(ended, session.IsElected ? AlignedDelay.WaitAsync(TickInterval, session.Clock) : moved);

            // Delay the next tick in proportion to the duration of the last one, so that a leader that takes long to plan runs
            // the planner less often.
            var took = Volatile.Read(ref _lastStepTicks) * 1.0 / Stopwatch.Frequency;
            var rest = TimeSpan.FromSeconds(took * IdleFactor) - Stopwatch.GetElapsedTime(clock);
            if (rest > TimeSpan.Zero)
            {
                await Task.WhenAny(ended, Task.Delay(rest, session.Clock));
            }
        }

        _inbox.Writer.TryComplete();
    }

    private long _lastStepTicks;

    /// <summary>
    /// Tells the leader's loop when leadership is gained or lost. A new leader first waits until all earlier commits are applied.
    /// A new term counts as new leadership, even on the same node.
    /// </summary>
    private async Task FollowLeadershipAsync()
    {
        var now = (session.Leads, session.Term);
        if (now == _leadership || (!now.Leads && !_leadership.Leads))
        {
            return;
        }

        if (_leadership.Leads)
        {
            _leadership = (false, now.Term);
            Step(new LeaderEvent.LeadershipLost());
        }

        if (now.Leads && await session.ReadIndexAsync() is not null && session.Leads && session.Term == now.Term)
        {
            _leadership = now;
            var election = session.Absence.Election;
            Step(
                new LeaderEvent.LeadershipGained(session.Store.Read().State, session.Store.Applied, session.Epoch)
                {
                    TimeMs = session.Time.NowMs,
                    QuorumAge = election.QuorumAge,
                    Predecessor = election.Predecessor,
                }
            );
        }
    }

    /// <summary>
    /// Puts the latest cluster state into an event just before it is delivered, so that the leader's loop never sees the state go
    /// back in time.
    /// </summary>
    private LeaderEvent WithCurrentState(LeaderEvent loopEvent) =>
        loopEvent is LeaderEvent.Confirmed confirmed
            ? confirmed with
            {
                State = session.Store.Read().State,
                Applied = session.Store.Applied,
                Voters = session.Configuration is { IsJoint: false } current ? [.. current.Voters.Select(voter => voter.Id)] : [],
            }
            : loopEvent;

    private void Step(LeaderEvent loopEvent)
    {
        var startedAt = Stopwatch.GetTimestamp();
        foreach (var effect in _loop.Step(loopEvent, Stopwatch.GetElapsedTime(_started)))
        {
            Execute(effect);
        }

        (_input, _paused) = (_loop.Input, _loop.Paused);
        session.Notices.Silent = _loop.Silent;
        if (loopEvent is LeaderEvent.Tick)
        {
            Volatile.Write(ref _lastStepTicks, Stopwatch.GetTimestamp() - startedAt);
        }
    }

    private void Execute(LeaderEffect effect)
    {
        switch (effect)
        {
            case LeaderEffect.Confirm confirm:
                _ = ConfirmAsync(confirm.Round);
                break;
            case LeaderEffect.Propose propose:
                propose.Command.Actor = ActorMessage.ToProto(new Model.Actor(session.NodeName, -1, 0));
                _ = ProposeAsync(propose.Proposal, propose.Command);
                break;
            case LeaderEffect.StopAnswered answer when _stopTickets.TryRemove(answer.Ticket, out var answering):
                answering.SetResult(answer);
                break;
            case LeaderEffect.Reply reply:
                TakeTicket(reply.Ticket)?.TrySetResult(reply.Message);
                break;
            case LeaderEffect.Refuse refuse:
                TakeTicket(refuse.Ticket)?.TrySetException(new NotLeaderException());
                break;
            case LeaderEffect.HandOver:
                _ = HandOverAsync();
                break;
            case LeaderEffect.Fault fault:
                session.Faults.Record(fault.Work, fault.Failure);
                break;
            case LeaderEffect.Log { Warning: true } log:
                logger.LogWarning("Leader: {Message}", log.Message);
                break;
            case LeaderEffect.Log log:
                logger.LogInformation("Leader: {Message}", log.Message);
                break;
        }
    }

    private async Task HandOverAsync()
    {
        var isDone = await LeaveFlow.HandOverAsync(session, CancellationToken.None);
        logger.LogInformation(
            "This node is about to stop or to lose its instances: leadership {Outcome}",
            isDone ? "was handed over" : "could not be handed over, because no other voter took over in time"
        );
    }

    private async Task ConfirmAsync(long round)
    {
        var index = await session.ReadIndexAsync();
        await EnqueueAsync(
            new LeaderEvent.Confirmed(round, index is not null, session.Store.Read().State, session.Store.Applied)
        );
    }

    private async Task<ProposalResult> ProposeAsync(long proposal, CommandEnvelope envelope)
    {
        var result = await session.ProposeAsync(envelope).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var outcome = result.Status switch
        {
            ProposalStatus.Applied => ProposalOutcome.Applied,
            ProposalStatus.Unknown => ProposalOutcome.Unknown,
            _ => ProposalOutcome.Rejected,
        };
        await EnqueueAsync(
            new LeaderEvent.Answered(
                proposal,
                outcome,
                result.Index,
                RejectionMessage(result.Result as CommandReply) ?? result.Reason ?? ""
            )
        );
        return result;
    }

    private static string? RejectionMessage(CommandReply? reply) =>
        reply switch
        {
            null => null,
            { Code: not ReplyCodes.Ok } => reply.Message,
            { Refused.Count: > 0 } => $"{reply.Refused.Count} of the changes in it: "
                + $"{string.Join("; ", reply.Refused.Take(3).Select(item => item.Reason))}",
            _ => "",
        };

    /// <summary>
    /// Adds an event to the leader loop's queue, waiting for space if necessary. The wait is bounded, because each pending
    /// proposal or leadership check produces only one event. The event is dropped if the loop has stopped.
    /// </summary>
    public async Task EnqueueAsync(LeaderEvent loopEvent)
    {
        while (await _inbox.Writer.WaitToWriteAsync())
        {
            if (_inbox.Writer.TryWrite(loopEvent))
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
