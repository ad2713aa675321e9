using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Runs the 'thaw' hook for data that was copied after the 'freeze' hook and may still be frozen. The instance serves requests
/// only after the hook has succeeded.
/// </summary>
public sealed partial class AgentCore
{
    private void Thaw(InstanceRuntime facts)
    {
        _instances[facts.Instance] = facts with { Thawing = facts.Current!.Run };
        _effects.Add(new AgentEffect.Thaw(facts.Current, facts.Assignment!));
    }

    private void OnThawed(AgentEvent.Thawed thawed)
    {
        var facts = RuntimeOf(thawed.Instance);
        if (facts.Thawing != thawed.Run)
        {
            return;
        }

        if (thawed.Error is null)
        {
            _instances[thawed.Instance] = facts with { Thawing = null, ThawFailure = null, NeedsThaw = false };
            return;
        }

        var failure = NextFailure(facts with { StartFailure = facts.ThawFailure }, thawed.Error);
        _instances[thawed.Instance] = facts with { Thawing = null, ThawFailure = failure };
        Log(true, $"{thawed.Instance} does not serve requests until its '{HookNames.Thaw}' hook succeeds: {thawed.Error}");
    }
}
