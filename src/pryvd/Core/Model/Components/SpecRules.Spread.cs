using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>Validation of a component's services (parts) that run on several nodes.</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecError> PartsOnSeveralNodes(ComponentSpec spec, bool hasVars)
    {
        foreach (var part in spec.Parts.Where(part => part.Nodes != 1))
        {
            if ((WhyOnOneNode(spec, part) ?? WhyNoCopies(spec, part, hasVars)) is { } reason)
            {
                yield return new SpecError($"parts.{part.Name}.nodes", $"{part.Name} cannot run on several nodes: {reason}");
            }
        }
    }

    private static string? WhyOnOneNode(ComponentSpec spec, PartSpec part)
    {
        if (part.Nodes is < 1 or > ComponentSpec.MaxCount)
        {
            return $"'nodes' must be from 1 to {ComponentSpec.MaxCount}";
        }

        if (spec.Count > 1 || spec.OnEachNode || spec.IsReplicated)
        {
            return "the component has several instances, and each of them runs all parts; remove 'nodes'";
        }

        if (spec.Schedule is not null || RunOnce.AppliesTo(part))
        {
            return "it runs once, so each node would repeat its work. Remove 'nodes', or add 'restart: always' in a compose file";
        }

        if (part.Image is null || part.Network is not ("" or PartNetwork.None))
        {
            return "only a container with its own network can run on several nodes; remove 'nodes'";
        }

        if (spec.Parts.FirstOrDefault(other => other.Network == part.Name) is { } sidecar)
        {
            return $"{sidecar.Name} shares this container's network, so both must run on the same node; remove 'nodes'";
        }

        if (part.Folders.Values.FirstOrDefault() is { } folder)
        {
            return WhyDataStays(spec, part, folder);
        }

        var isPinned = spec.Constraints.Any(item => item is { Not: false, Values.Count: 1 } && item.Key == spec.StaysIn);
        return spec.StaysIn.Length > 0 && !isPinned
            ? $"the data stays in one {spec.StaysIn}; specify that location under 'constraints', so that the copies run "
                + "in it too"
            : null;
    }

    private static string WhyDataStays(ComponentSpec spec, PartSpec part, string folder)
    {
        var top = folder.Split('/')[0];
        var sharing = spec
            .Parts.Where(other => other.Name != part.Name && other.Folders.Values.Any(name => name.Split('/')[0] == top))
            .Select(other => other.Name)
            .ToList();
        var use = sharing.Count == 0 ? "keeps data" : $"shares data with {string.Join(", ", sharing)}";
        return $"it {use} in '{folder}', which exists on only one node. Remove 'nodes', or keep these files in a database or "
            + "on a file server";
    }

    private static string? WhyNoCopies(ComponentSpec spec, PartSpec part, bool hasVars)
    {
        var derived = SpreadParts.Derive(spec, part);
        if (derived.Routes.FirstOrDefault(route => HostPattern.IsForOneInstance(route.Host)) is { } route)
        {
            return $"the route {route.Host} can point to only one instance; remove 'nodes'";
        }

        return Validate(derived, hasVars) is [var first, ..]
            ? $"in {derived.Name}, which runs this part on several nodes: {first.Message}"
            : null;
    }
}
