using System.Text.Json;
using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Computes the changes that an apply request made. If the request is a retry after a leader failure, the first attempt may
/// already have made them. They are then reconstructed from the event history.
/// </summary>
internal static class AppliedDiffs
{
    /// <summary>Returns one diff per spec.</summary>
    /// <param name="before">The cluster state when the request arrived.</param>
    /// <param name="index">The log index at which the command was applied.</param>
    /// <param name="now">The cluster state after the command was applied.</param>
    public static IReadOnlyList<SpecDiff> Compute(
        ReadView before,
        LogIndex index,
        ReadView now,
        IReadOnlyList<ComponentSpec> specs
    )
    {
        var since = EventPosition.EndOf(now.Now.Epoch, new LogIndex(index.Value - 1));
        if (before.Position.Index < index || now.HasGapAfter(since))
        {
            return ComponentRequests.Diffs(before.State, specs);
        }

        // The events of one command are consecutive, with at most one per component. So it is enough to read as many events as
        // there are components in the request.
        var events = now.EventsAfter(since, ComponentSubject(""), specs.Count)
            .Events.Where(item => item.Position.Index == index)
            .ToDictionary(item => item.Subject, StringComparer.Ordinal);
        return [.. specs.Select(spec => FromEvent(events.GetValueOrDefault(ComponentSubject(spec.Name)), spec))];
    }

    private static string ComponentSubject(string name) => "component/" + name;

    private static SpecDiff FromEvent(Event? change, ComponentSpec spec) =>
        change switch
        {
            null => SpecDiff.FromJson(SpecJson.Write(spec), spec),
            { Old: "" } => SpecDiff.FromJson(null, spec),
            { Old: var old } when SpecOf(old) is { } previous => SpecDiff.FromJson(previous, spec),
            _ => new SpecDiff(spec.Name, SpecDiff.Changed, []),
        };

    /// <summary>
    /// Extracts the spec JSON from an event value. Returns null if the spec was too long and only its size and hash were stored.
    /// </summary>
    private static string? SpecOf(string shown)
    {
        using var document = JsonDocument.Parse(shown);
        return document.RootElement.TryGetProperty("spec", out var spec) ? spec.GetRawText() : null;
    }
}
