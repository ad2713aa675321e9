namespace Pryvd.Model;

/// <summary>Names of operator actions on a node, as used in the API and in commands.</summary>
public static class NodeActions
{
    /// <summary>The node gets no new instances, but keeps those that it has.</summary>
    public const string Cordon = "cordon";

    /// <summary>Cordons the node and moves away the instances that may run elsewhere.</summary>
    public const string Drain = "drain";

    /// <summary>
    /// Cordons the node and keeps its instances assigned to it. It may be switched off without being declared unreachable.
    /// </summary>
    public const string Maintenance = "maintenance";

    /// <summary>Undoes cordon, drain and maintenance.</summary>
    public const string Restore = "restore";

    public static readonly IReadOnlyList<string> All = [Cordon, Drain, Maintenance, Restore];
}
