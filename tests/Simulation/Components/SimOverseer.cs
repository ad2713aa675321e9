using Pryv.Consensus;
using Pryvd.Leader;
using Pryvd.Planning;

namespace Simulation.Components;

/// <summary>Hosts the real leader loop of one machine while its daemon is up, and carries out its effects.</summary>
internal sealed class SimOverseer(ComponentRun run, SimNode node, Action<int, Action> later)
{
    private const int TickMs = 100;

    private Overseer? _overseer;
    private long _nextTick;

    /// <summary>When the node last became leader.</summary>
    public long LedSince { get; private set; }

    /// <summary>Whether the node believes that it is the leader.</summary>
    public bool ThinksItLeads { get; private set; }

    /// <summary>What the planner would see now; null while the node does not lead.</summary>
    public PlanInput? Input => _overseer?.Input;

    private TimeSpan Monotonic => TimeSpan.FromMilliseconds(run.Heart.Now * node.Rate);

    public void Start() => _overseer = new Overseer(node.Id) { HomeOf = (component, key) => run.State.FindUser(component, key)?.Instance };

    public void KillDaemon() => (_overseer, ThinksItLeads) = (null, false);

    public void Lead() => (ThinksItLeads, LedSince) = (true, run.Heart.Now);

    public void StepDown()
    {
        ThinksItLeads = false;
        Hear(new OverseerEvent.Lost());
    }

    public void Tick()
    {
        if (_overseer is not null && ThinksItLeads && run.Heart.Now >= _nextTick)
        {
            _nextTick = run.Heart.Now + TickMs;
            Hear(new OverseerEvent.Tick());
        }
    }

    public void Hear(OverseerEvent happened)
    {
        if (_overseer is not { } overseer)
        {
            return;
        }

        foreach (var effect in overseer.Step(happened, Monotonic))
        {
            Do(effect);
        }
    }

    private void Do(OverseerEffect effect)
    {
        switch (effect)
        {
            case OverseerEffect.Confirm confirm: later(run.Delay(20), () => Confirm(confirm.Round)); break;
            case OverseerEffect.Propose propose:
                run.Checks.RequireSilence(node, propose.Command.ChangeNodeState);
                later(run.Delay(!run.IsCalm && run.Next(20) == 0 ? 2_000 : 20), () => Propose(propose));
                break;
            case OverseerEffect.Reply reply: run.Answer(node, reply.Ticket, reply.Message); break;
            case OverseerEffect.Refuse refuse: run.Answer(node, refuse.Ticket, null); break;
            case OverseerEffect.HandOver: later(run.Delay(50), () => run.HandOver(node)); break;
            case OverseerEffect.Fault fault: throw new InvalidOperationException($"n{node.Number}: a fault holds up {fault.Work}", fault.Failure);
            case OverseerEffect.Say say: run.Note($"n{node.Number}: {say.Message}"); break;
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

            Hear(new OverseerEvent.Confirmed(round, leads && node.Applied >= index, run.State.At(node.Applied), node.Applied));
        });
    }

    private void Propose(OverseerEffect.Propose propose)
    {
        if (!run.Leads(node))
        {
            later(run.Delay(20), () => Hear(new OverseerEvent.Answered(propose.Proposal, ProposalFate.NotTaken, LogIndex.Zero, "")));
            return;
        }

        var (index, reply) = run.Commit(propose.Command);
        run.Note($"n{node.Number} commits {index}: {propose.Command.CommandCase}{(reply.Refused.Count > 0 ? $", {reply.Refused.Count} refused" : "")}");
        later(run.Delay(30), () => Hear(new OverseerEvent.Answered(propose.Proposal, ProposalFate.Applied, index, "")));
        later(run.Delay(30), () => node.Apply(index));
    }
}
