using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Runs the 'thaw' hook for data that was copied after the 'freeze' hook and may still be frozen. The instance serves requests
/// only after the hook has succeeded.
/// </summary>
public sealed partial class AgentCore
{
    private void Thaw(InstanceRuntime runtime)
    {
        _instances[runtime.Instance] = runtime with { ThawHook = runtime.ThawHook.Started(runtime.Current!.Run) };
        _effects.Add(new AgentEffect.Thaw(runtime.Current, runtime.Assignment!));
    }

    private void OnThawed(AgentEvent.Thawed thawed)
    {
        var runtime = RuntimeOf(thawed.Instance);
        if (runtime.ThawHook.Run != thawed.Run)
        {
            return;
        }

        if (thawed.Error is null)
        {
            _instances[thawed.Instance] = runtime with { ThawHook = HookState.None };
            return;
        }

        var failure = NextFailure(runtime with { StartFailure = runtime.ThawHook.Failure }, thawed.Error);
        _instances[thawed.Instance] = runtime with { ThawHook = runtime.ThawHook.Ended(failure) };
        Log(true, $"{thawed.Instance} does not serve requests until its '{HookNames.Thaw}' hook succeeds: {thawed.Error}");
    }
}
