using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Measuring;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Reports the status of individual parts on this node. The cluster records only the status of the entire instance.
/// </summary>
internal static class PartStates
{
    private const int SecondMs = 1000;

    public static ReadPartsReply Of(AgentParts parts, IReadOnlyList<InstanceFacts> all)
    {
        var files = new ProcFile();
        var groups = new ControlGroups(files);
        var apart = all.Where(facts => facts.Current is not null && facts.Order!.Spec.Driver != Driver.Process).ToDictionary(facts => facts.Instance, facts => groups.Read(facts.Current!.Pid));
        var heads = all.Where(facts => facts.Current is { Pid: > 0 } && apart.GetValueOrDefault(facts.Instance) is null).Select(facts => facts.Current!.Pid).ToHashSet();
        var families = new ProcessFamilies(files).Read(heads);

        // Rounded to seconds, because the two clocks are not read at the same instant and repeated queries should return the same
        // time.
        var bootedMs = (parts.Session.Parts.Clock.GetUtcNow().ToUnixTimeMilliseconds() - BootClock.NowMs()) / SecondMs * SecondMs;
        return new ReadPartsReply { Parts = { all.Select(facts => Of(facts, bootedMs, apart.GetValueOrDefault(facts.Instance) ?? (facts.Current is { } run && families.TryGetValue(run.Pid, out var usage) ? (Usage?)usage : null))) } };
    }

    private static Part Of(InstanceFacts facts, long bootedMs, Usage? usage)
    {
        var sinceBootMs = facts.Current?.StartedBootMs ?? facts.LastEnd?.End?.EndedBootMs ?? 0;
        return new Part
        {
            Id = facts.Instance.ToString(),
            State = facts.Status?.Note == StatusNote.Done ? StatusNote.Done.Word() : (facts.Status?.State ?? InstanceState.Pending).Word(),
            Detail = facts.Status?.Detail ?? "",
            SinceMs = sinceBootMs > 0 ? bootedMs + sinceBootMs : 0,
            Restarts = facts.Crashes.Failures,
            Memory = usage is { Memory: var bytes } && double.IsFinite(bytes) ? (long)bytes : 0,
            Run = facts.Current?.Run ?? facts.LastEnd?.Run ?? 0,
        };
    }
}
