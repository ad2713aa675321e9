using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Decides which runs a restart skips, and records unexpected exits so that operators can see them after the instance has
/// recovered.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// When an instance restarts for a configuration change, a part that does not use the changed values keeps running.
    /// </summary>
    private void LeaveAlone(InstanceFacts facts)
    {
        if (facts is { Order: { Wanted: true, RestartsChanged: true } order, Configuration: not null, IsOutdated: false } && (facts.Current ?? facts.LastEnd) is { } run && !facts.Asked.Contains(run.Run)
            && facts.IsOfOrder(run) && run.SpecVersion == order.RunVersion && !facts.Obeys(run))
        {
            Know(facts.Instance, facts.Known.SetItem(Configuration.OfRestart, InstanceFacts.RestartMark(order)));
        }
    }

    private void CountRestart(InstanceFacts facts)
    {
        if (facts is not { Order: { } order, LastEnd: { } last } || last.Run == facts.Counted)
        {
            return;
        }

        _instances[facts.Instance] = facts with { Counted = last.Run };
        if (WasUnasked(facts, last, order))
        {
            _effects.Add(new AgentEffect.CountRestart(facts.Instance, last.Run, LocalDiff.EndText(facts)));
        }
    }

    private static bool WasUnasked(InstanceFacts facts, DriverInstance last, Assignment order) => last.End!.Cause switch
    {
        RunEndCause.NotStarted => false,
        RunEndCause.Stopped => facts.Unwell?.Run == last.Run,
        RunEndCause.Exited => last.End.ExitCode != 0 || !RunOnce.IsOf(order.Spec),
        _ => true,
    };
}
