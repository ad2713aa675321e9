using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Monitoring;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Reports the status of each program in this node's instances. The cluster itself records only one status per instance.
/// </summary>
internal static class PartStates
{
    private const int SecondMs = 1000;

    public static ReadPartsReply ToProto(AgentContext context, IReadOnlyList<InstanceRuntime> all)
    {
        var files = new ProcFile();
        var groups = new ControlGroups(files);
        var cgroupUsage = all.Where(runtime => runtime.Current is not null && runtime.Assignment!.Spec.Driver != Driver.Process)
            .ToDictionary(runtime => runtime.Instance, runtime => groups.Read(runtime.Current!.Pid));
        var rootPids = all.Where(runtime =>
                runtime.Current is { Pid: > 0 } && cgroupUsage.GetValueOrDefault(runtime.Instance) is null
            )
            .Select(runtime => runtime.Current!.Pid)
            .ToHashSet();
        var treeUsage = new ProcessTreeMeter(files).Read(rootPids);

        // Rounds the boot time to whole seconds, so that repeated queries return the same value. The boot time is computed from
        // two clocks, which are not read at exactly the same instant.
        var bootedMs = (context.Session.Clock.GetUtcNow().ToUnixTimeMilliseconds() - BootClock.NowMs()) / SecondMs * SecondMs;
        return new ReadPartsReply
        {
            Parts =
            {
                all.Select(runtime =>
                    ToProto(
                        runtime,
                        bootedMs,
                        cgroupUsage.GetValueOrDefault(runtime.Instance)
                            ?? (
                                runtime.Current is { } run && treeUsage.TryGetValue(run.Pid, out var usage) ? (Usage?)usage : null
                            )
                    )
                ),
            },
        };
    }

    /// <summary>Returns the names of the logs that explain the failure of the assigned version, or of the last one that failed.</summary>
    public static List<string> FailedLogsOf(AgentContext context, FailedProcesses failed, string component)
    {
        var running = context.Session.Store.Read().State.Running;
        var failedVersion = running.Components.GetValueOrDefault(component)?.Update.Failed ?? 0;
        var processes = running
            .Assignments.ForComponent(component)
            .SelectMany(assignment => failed.Find(assignment.Instance, assignment.SpecVersion, failedVersion))
            .ToList();
        var withheld = processes
            .Select(process => process with { Part = Model.LogNotices.WithheldLog })
            .Where(log => Directory.Exists(context.Self.Paths.LogsOf(log)));
        return [.. processes.Union(withheld).Select(log => $"{log}")];
    }

    private static Part ToProto(InstanceRuntime runtime, long bootedMs, Usage? usage)
    {
        var sinceBootMs = runtime.Current?.StartedBootMs ?? runtime.LastEnd?.End?.EndedBootMs ?? 0;
        return new Part
        {
            Id = runtime.Instance.ToString(),
            State =
                runtime.Status?.ReasonCode == StatusReason.Done
                    ? StatusReason.Done.Word()
                    : (runtime.Status?.State ?? InstanceState.Pending).Word(),
            Detail = runtime.Status?.Detail ?? "",
            Note = runtime.Status?.ReasonCode.WordOrEmpty() ?? "",
            SinceMs = sinceBootMs > 0 ? bootedMs + sinceBootMs : 0,
            Restarts = runtime.Crashes.Failures,
            HasFailedCheck = runtime is { Status.State: InstanceState.Starting, CheckError.Length: > 0 },
            Memory = usage is { Memory: var bytes } && double.IsFinite(bytes) ? (long)bytes : 0,
            Run = runtime.Current?.Run ?? runtime.LastEnd?.Run ?? 0,
        };
    }
}
