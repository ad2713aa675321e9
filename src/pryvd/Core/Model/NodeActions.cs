namespace Pryvd.Model;

/// <summary>Names of operator actions on a node, as used in the API and in commands.</summary>
public static class NodeActions
{
    /// <summary>Stops placing new instances on the node. Its existing instances stay.</summary>
    public const string Cordon = "cordon";

    /// <summary>Cordons the node and moves away the instances that may run elsewhere.</summary>
    public const string Drain = "drain";

    /// <summary>
    /// Stops new instances from being placed on the node, and leaves its current ones assigned. The node can then be switched off
    /// without being declared unreachable.
    /// </summary>
    public const string Maintenance = "maintenance";

    /// <summary>Undoes cordon, drain and maintenance.</summary>
    public const string Restore = "restore";

    public static readonly IReadOnlyList<string> All = [Cordon, Drain, Maintenance, Restore];
}
