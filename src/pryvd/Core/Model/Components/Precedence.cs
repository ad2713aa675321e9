using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Components;

/// <summary>When a node runs short, an instance gives way to those with an earlier value.</summary>
public enum Precedence
{
    Production,

    /// <summary>Outside the default namespace, unless an unconfined component has raised its priority.</summary>
    Namespace,

    Clone,
}

public static class Precedences
{
    public static Precedence Of(ComponentSpec spec)
    {
        if (spec.Cloned is not null)
        {
            return Precedence.Clone;
        }

        return NamespaceName.IsQualified(spec.Name) && spec.Priority <= NamespaceSpecs.MaxPriority
            ? Precedence.Namespace
            : Precedence.Production;
    }
}
