using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Leader;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Simulation.Components;

/// <summary>Hosts the real leader loop of one machine while its daemon is up, and carries out its effects.</summary>
internal sealed class SimLeaderLoop(ComponentRun run, SimNode node, Action<int, Action> later)
{
    private const int TickMs = 100;

    private readonly List<CommandEnvelope> _restarts = [];
    private LeaderLoop? _loop;
    private long _nextTick;

    /// <summary>When the node last became leader.</summary>
    public long LedSince { get; private set; }

    /// <summary>Whether the node believes that it is the leader.</summary>
    public bool ThinksItLeads { get; private set; }

    /// <summary>What the planner would see now; null while the node does not lead.</summary>
    public PlanInput? Input => _loop?.Input;

    private TimeSpan Monotonic => TimeSpan.FromMilliseconds(run.Scheduler.Now * node.Rate);

    public void Start() =>
        _loop = new LeaderLoop(node.Id) { HomeOf = (component, key) => run.State.FindUser(component, key)?.Instance };

    public void KillDaemon() => (_loop, ThinksItLeads) = (null, false);

    public void Lead() => (ThinksItLeads, LedSince) = (true, run.Scheduler.Now);

    public void StepDown()
    {
        ThinksItLeads = false;
        Handle(new LeaderEvent.LeadershipLost());
    }

    public void Tick()
    {
        if (_loop is not null && ThinksItLeads && run.Scheduler.Now >= _nextTick)
        {
            _nextTick = run.Scheduler.Now + TickMs;
            Handle(new LeaderEvent.Tick());
        }
    }

    /// <summary>Restarts an instance for an operator, unless the budget forbids that now.</summary>
    public void Restart(InstanceId instance)
    {
        var command = new ChangeComponent { Name = instance.Component, Restart = { instance.Number } };
        _restarts.Add(new CommandEnvelope { ChangeComponent = command });
        Handle(new LeaderEvent.StopRequested(_restarts.Count - 1, instance));
    }

    public void Handle(LeaderEvent input)
    {
        if (_loop is not { } loop)
        {
            return;
        }

        foreach (var effect in loop.Step(input, Monotonic))
        {
            Do(effect);
        }
    }

    private void Do(LeaderEffect effect)
    {
        switch (effect)
        {
            case LeaderEffect.Confirm confirm:
                later(run.Delay(20), () => Confirm(confirm.Round));
                break;
            case LeaderEffect.Propose propose:
                run.Checks.RequireDeadTimeoutElapsed(node, propose.Command.ChangeNodeState);
                var delayMs = run.CommitDelayMs(propose.Command) ?? run.Delay(!run.IsCalm && run.Next(20) == 0 ? 2_000 : 20);
                later(delayMs, () => Propose(propose));
                break;
            case LeaderEffect.StopAnswered { Hold: null } allowed:
                Do(new LeaderEffect.Propose(allowed.Proposal, _restarts[(int)allowed.Ticket]));
                break;
            case LeaderEffect.Reply reply:
                run.Answer(node, reply.Ticket, reply.Message);
                break;
            case LeaderEffect.Refuse refuse:
                run.Answer(node, refuse.Ticket, null);
                break;
            case LeaderEffect.HandOver:
                later(run.Delay(50), () => run.HandOver(node));
                break;
            case LeaderEffect.Fault fault:
                throw new InvalidOperationException($"n{node.Number}: a fault holds up {fault.Work}", fault.Failure);
            case LeaderEffect.Log log:
                run.Log($"n{node.Number}: {log.Message}");
                break;
        }
    }

    /// <summary>
    /// A round reflects the time at which the quorum answered. Entries committed before that are applied when the round ends.
    /// </summary>
    private void Confirm(long round)
    {
        var leads = run.Leads(node);
        var index = run.State.Last;
        later(run.Delay(20), () =>
        {
            if (leads && !node.IsStalled)
            {
                node.Apply(index);
            }

            Handle(
                new LeaderEvent.Confirmed(round, leads && node.Applied >= index, run.State.At(node.Applied), node.Applied)
                {
                    Voters = [.. run.State.Newest.Nodes.Active.Where(item => run.Votes(item.Id)).Select(voter => voter.Member)],
                }
            );
        });
    }

    private void Propose(LeaderEffect.Propose propose)
    {
        if (!run.Leads(node))
        {
            later(run.Delay(20), () =>
                Handle(new LeaderEvent.Answered(propose.Proposal, ProposalOutcome.Rejected, LogIndex.Zero, ""))
            );
            return;
        }

        var (index, reply) = run.Commit(propose.Command);
        run.Log(
            $"n{node.Number} commits {index}: {propose.Command.CommandCase}{(reply.Refused.Count > 0 ? $", {reply.Refused.Count} refused" : "")}"
        );
        later(run.Delay(30), () => Handle(new LeaderEvent.Answered(propose.Proposal, ProposalOutcome.Applied, index, "")));
        later(run.Delay(30), () => node.Apply(index));
    }
}
