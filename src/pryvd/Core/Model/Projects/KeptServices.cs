using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>Limits a deploy to some services of a project.</summary>
internal static class KeptServices
{
    /// <summary>
    /// Returns the new spec, in which the kept services have their deployed settings, ports, routes and hooks. A kept service
    /// that is not deployed is left out.
    /// </summary>
    public static ComponentSpec Apply(ComponentSpec next, ComponentSpec? stored, ICollection<string> kept)
    {
        if (kept.Count == 0)
        {
            return next;
        }

        var current = stored?.WithAllParts() ?? next with { Parts = [] };
        var changed = SeparateParts.Select(next, [.. next.Parts.Where(part => !kept.Contains(part.Name))]);
        var unchanged = SeparateParts.Select(current, [.. current.Parts.Where(part => kept.Contains(part.Name))]);
        var merged = SeparateParts.WithParts(
            next,
            [changed, unchanged with { Hooks = unchanged.Hooks.ExceptBy(changed.Hooks.Keys, hook => hook.Key).ToDictionary() }]
        );
        var names = merged.Parts.Select(part => part.Name).ToList();
        var parts = merged.Parts.Select(part =>
            part with
            {
                After = new SortedDictionary<string, PartStage>(
                    part.After.Where(item => names.Contains(item.Key)).ToDictionary(),
                    StringComparer.Ordinal
                ),
            }
        );

        // Another order would be a change that restarts all services.
        return merged with
        {
            Parts = InOrder(parts, current.Parts, next.Parts, part => part.Name),
            Ports = InOrder(merged.Ports, current.Ports, next.Ports, port => port.Name),
            Routes = InOrder(
                merged.Routes.Concat(next.Routes.Where(route => route.Port.Length == 0)),
                current.Routes,
                next.Routes,
                route => route.Host + route.Path
            ),
        };
    }

    /// <summary>Returns the deployed spec, in which some services have the mounted files of the new one.</summary>
    public static ComponentSpec WithFiles(ComponentSpec next, ComponentSpec stored, ICollection<string> services)
    {
        var current = stored.WithAllParts();
        return current with
        {
            Parts =
            [
                .. current.Parts.Select(part =>
                    services.Contains(part.Name) && next.Parts.FirstOrDefault(other => other.Name == part.Name) is { } edited
                        ? part with
                        {
                            Files = edited.Files,
                            Bundles = edited.Bundles,
                        }
                        : part
                ),
            ],
        };
    }

    private static List<T> InOrder<T>(IEnumerable<T> items, IEnumerable<T> current, IEnumerable<T> next, Func<T, string> keyOf)
    {
        var hasNew = items.Select(keyOf).Except(current.Select(keyOf)).Any();
        var order = (hasNew ? next.Concat(current) : current).Select(keyOf).ToList();
        return [.. items.OrderBy(item => order.IndexOf(keyOf(item)))];
    }
}
