namespace Pryvd.Model.Components;

/// <summary>Validation of the key <c>update_order</c>.</summary>
public static partial class SpecRules
{
    /// <summary>Returns why the process cannot use the start-first update order, or null if it can.</summary>
    /// <param name="process">The spec of one service, or of the whole component if it has only one program.</param>
    public static string? FindStartFirstObstacle(ComponentSpec spec, ProcessSpec process)
    {
        var standIn = StandIns.NameOf(spec.Parts.Count > 0 ? process.Name : "");
        var sharesNetwork =
            process.Network is not ("" or PartNetwork.Node or PartNetwork.None)
            || spec.Parts.Any(other => other.Network == process.Name);
        return process switch
        {
            _ when spec.IsReplicated => "replicas are updated one at a time instead",
            _ when RunOnce.AppliesTo(process) || spec.Schedule is not null =>
                "the part runs once, so no old process is still running",
            { Driver: Driver.Systemd } => "two versions cannot run in the same systemd unit",
            _ when sharesNetwork => "the part shares a network with another part",
            _ when !IsComponentName(standIn) =>
                "the part's name is too long: the temporary process that runs during an update needs a longer name",
            _ when spec.Parts.Any(other => other.Name == standIn) =>
                $"the temporary process that runs during its update needs the name {standIn}",
            _ => null,
        };
    }

    private static IEnumerable<SpecError> StartFirstParts(ComponentSpec spec)
    {
        foreach (var process in spec.ProcessSpecs.Where(process => process.StartsFirst))
        {
            if (FindStartFirstObstacle(spec, process) is { } obstacle)
            {
                yield return new SpecError(
                    spec.Parts.Count > 0 ? $"parts.{process.Name}.update_order" : "update_order",
                    $"{process.Name} cannot use the update order start_first: {obstacle}; remove 'update_order'"
                );
            }
        }
    }
}
