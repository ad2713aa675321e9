namespace Pryvd.Model;

/// <summary>The scope of a variable: <c>cluster</c>, <c>group/G</c>, <c>node/N</c>, <c>namespace/S</c> or <c>component/C</c>.</summary>
public readonly record struct VarScope(VarScopeKind Kind, string Name) : IComparable<VarScope>
{
    public static readonly VarScope Cluster = new(VarScopeKind.Cluster, "");

    /// <summary>Whether the scope is shared by all namespaces whose names start alike, as <c>namespace/pr-*</c> is.</summary>
    public bool IsPattern => Kind == VarScopeKind.Namespace && Name.EndsWith('*');

    public static VarScope ForGroup(string name) => new(VarScopeKind.Group, name);

    public static VarScope ForNode(string name) => new(VarScopeKind.Node, name);

    public static VarScope ForNamespace(string name) => new(VarScopeKind.Namespace, name);

    public static VarScope ForComponent(string name) => new(VarScopeKind.Component, name);

    /// <summary>Parses the format of <see cref="ToString"/>.</summary>
    public static bool TryParse(string text, out VarScope scope)
    {
        scope = Cluster;
        if (text == "cluster")
        {
            return true;
        }

        var slash = text.IndexOf('/');
        if (slash < 0 || KindOf(text[..slash]) is not { } kind)
        {
            return false;
        }

        scope = new VarScope(kind, text[(slash + 1)..]);
        return Names.IsName(scope.Name) || (scope.IsPattern && Namespaces.NamespaceName.IsPattern(scope.Name));
    }

    public int CompareTo(VarScope other)
    {
        // Compare as integers, because comparing enums would box them.
        var kinds = ((int)Kind).CompareTo((int)other.Kind);
        return kinds != 0 ? kinds : string.CompareOrdinal(Name, other.Name);
    }

    /// <summary>
    /// The start of the scope's text form, such as <c>node/</c>. For the cluster scope, this is the whole text.
    /// </summary>
    public string Prefix =>
        Kind switch
        {
            VarScopeKind.Cluster => "cluster",
            VarScopeKind.Group => "group/",
            VarScopeKind.Node => "node/",
            VarScopeKind.Namespace => "namespace/",
            _ => "component/",
        };

    public override string ToString() => Prefix + Name;

    private static VarScopeKind? KindOf(string word) =>
        word switch
        {
            "group" => VarScopeKind.Group,
            "node" => VarScopeKind.Node,
            "namespace" => VarScopeKind.Namespace,
            "component" => VarScopeKind.Component,
            _ => null,
        };
}

/// <summary>The kinds of variable scope, from lowest to highest precedence.</summary>
public enum VarScopeKind
{
    Cluster,
    Group,
    Node,
    Component,

    /// <summary>Takes the place of the cluster, the group and the node for a component outside the default namespace.</summary>
    Namespace,
}
