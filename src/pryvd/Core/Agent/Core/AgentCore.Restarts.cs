using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Decides which processes can keep running when their instance is restarted. Also records unexpected exits, so that operators
/// can see them after the instance has recovered.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// When an instance restarts for a configuration change, keeps the programs running that do not use the changed values.
    /// </summary>
    private void SkipUnneededRestart(InstanceRuntime runtime)
    {
        if (
            runtime
                is {
                    Assignment: { Wanted: true, RestartsChanged: true } assignment,
                    Configuration: not null,
                    NeedsRestart: false
                }
            && (runtime.Current ?? runtime.LastEnd) is { } run
            && !runtime.StopRequested.Contains(run.Run)
            && runtime.BelongsToAssignment(run)
            && run.SpecVersion == assignment.RunVersion
            && !runtime.IsUpToDate(run)
        )
        {
            SetNotifiedHashes(
                runtime.Instance,
                runtime.NotifiedHashes.SetItem(Configuration.SkippedRestartKey, InstanceRuntime.RestartKey(assignment))
            );
        }
    }

    private void CountRestart(InstanceRuntime runtime)
    {
        if (runtime is not { Assignment: { } assignment, LastEnd: { } last } || last.Run == runtime.LastCountedRun)
        {
            return;
        }

        _instances[runtime.Instance] = runtime with { LastCountedRun = last.Run };
        if (assignment is { IsScheduledPart: false, IsOneOff: false } && WasUnexpectedExit(runtime, last, assignment))
        {
            var description = LocalDiff.DescribeLastExit(runtime);
            _effects.Add(new AgentEffect.CountRestart(runtime.Instance, last.Run, description, runtime.Crashes.IsLoop));
        }
    }

    private static bool WasUnexpectedExit(InstanceRuntime runtime, DriverInstance last, Assignment assignment) =>
        last.End!.Cause switch
        {
            RunEndCause.NotStarted => false,
            RunEndCause.Stopped => runtime.StoppedUnhealthy?.Run == last.Run,
            RunEndCause.Exited => last.End.ExitCode != 0 || !RunOnce.AppliesTo(assignment.Spec),
            _ => true,
        };
}
