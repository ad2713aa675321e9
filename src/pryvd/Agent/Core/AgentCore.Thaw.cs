using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <content>A copy may have been taken between the hooks freeze and thaw. The instance serves only after thaw has run.</content>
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
        Log(true, $"{thawed.Instance} does not serve until its {HookNames.Thaw} hook succeeds: {thawed.Error}");
    }
}
