namespace Pryvd.Model.Components;

/// <summary>Validation of replicas.</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecError> Replicas(ComponentSpec spec)
    {
        if (IsOutOfRange(spec.Replicas, 1, ComponentSpec.MaxReplicas))
        {
            yield return new SpecError(
                "replicas",
                $"replicas is {spec.Replicas}; expected 1 to {ComponentSpec.MaxReplicas}, including the primary"
            );
        }

        if (!spec.IsReplicated)
        {
            yield break;
        }

        if (!spec.KeepsData)
        {
            yield return new SpecError(
                "replicas",
                $"replicas keep copies of an instance's data, but with 'home: {spec.Home.Word()}' there is no data. "
                    + "Remove 'home', or raise 'count' to run more stateless instances"
            );
        }

        if (!spec.Exclusive)
        {
            yield return new SpecError(
                "replicas",
                "only one replica may accept writes, but 'exclusive: false' allows two at once; remove 'exclusive'"
            );
        }

        if (RunOnce.AppliesTo(spec))
        {
            yield return new SpecError("replicas", "a component that runs once cannot fail over to a replica; remove 'replicas'");
        }
    }
}
