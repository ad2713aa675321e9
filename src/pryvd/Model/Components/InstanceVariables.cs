namespace Pryvd.Model.Components;

/// <summary>
/// The variables that every instance finds in its environment and that its command, prepare steps, check commands and environment may
/// name as <c>${NAME}</c>. Their prefix is taken: a component file gives no variables of its own under it.
/// </summary>
public static class InstanceVariables
{
    public const string Prefix = "PRYVD_";

    /// <summary>component/ordinal.</summary>
    public const string Instance = Prefix + "INSTANCE";

    public const string Component = Prefix + "COMPONENT";

    public const string Ordinal = Prefix + "ORDINAL";

    /// <summary>Name of the node.</summary>
    public const string Node = Prefix + "NODE";

    public const string Datacenter = Prefix + "DATACENTER";

    /// <summary>Host under which other nodes reach this one, without port.</summary>
    public const string Address = Prefix + "ADDRESS";

    /// <summary>
    /// IP address of the node to listen on. It stands in the environment alone: whether a component file may name a variable is decided by every node when the
    /// file is applied, and until 0.6: nodes of 0.1 do not know this one.
    /// </summary>
    public const string Bind = Prefix + "BIND";

    /// <summary>Where the instance sends StatsD lines, on nodes that take some; as <see cref="Bind"/> in the environment alone.</summary>
    public const string StatsdHost = Prefix + "STATSD_HOST";

    public const string StatsdPort = Prefix + "STATSD_PORT";

    /// <summary>Absolute path of the instance's own folder: its home, or a scratch folder where it keeps nothing.</summary>
    public const string Data = Prefix + "DATA";

    /// <summary>Absolute path of the folder with the instance's rendered files; only where its component has some.</summary>
    public const string Files = Prefix + "FILES";

    /// <summary>Absolute path of the unpacked artifact; the data folder where there is none.</summary>
    public const string Artifact = Prefix + "ARTIFACT";

    /// <summary>The fencing token: of two holders of one instance the one with the higher (epoch, generation) is the right one.</summary>
    public const string Generation = Prefix + "GENERATION";

    public const string Epoch = Prefix + "EPOCH";

    /// <summary>primary or follower; it and those below only where the component has replicas.</summary>
    public const string Role = Prefix + "ROLE";

    /// <summary>Number of the copy, from 0.</summary>
    public const string Copy = Prefix + "COPY";

    /// <summary>The copy that takes writes, such as core/0.1. This and what follows is empty while there is none.</summary>
    public const string Primary = Prefix + "PRIMARY";

    /// <summary>Host under which it is reached, without port.</summary>
    public const string PrimaryAddress = Prefix + "PRIMARY_ADDRESS";

    /// <summary>Whether the instance runs while a hook does: 1 or empty.</summary>
    public const string Running = Prefix + "RUNNING";

    /// <summary>Absolute path of the daemon's socket.</summary>
    public const string Socket = Prefix + "SOCKET";

    /// <summary>The name of the hook that runs; in its environment alone, as those below.</summary>
    public const string Hook = Prefix + "HOOK";

    /// <summary>The user whose data a hook is about.</summary>
    public const string User = Prefix + "USER";

    /// <summary>How far the other side has the user's data, as its hook import said; empty for nothing.</summary>
    public const string Since = Prefix + "SINCE";

    /// <summary>What of the user's data is wanted, as the component names it; empty for all.</summary>
    public const string Part = Prefix + "PART";

    /// <summary>Absolute path of the folder to which the hook backup writes.</summary>
    public const string Backup = Prefix + "BACKUP";

    private const string Port = Prefix + "PORT_";
    private const string PrimaryPort = Prefix + "PRIMARY_PORT_";

    /// <summary>Those that a component file may name, but for those of its ports.</summary>
    public static readonly IReadOnlyList<string> Common =
        [Instance, Component, Ordinal, Node, Datacenter, Address, Data, Artifact, Generation, Epoch, Socket];

    /// <summary>Those that differ between instances; prepare steps, which run once for all instances of a version, cannot have them.</summary>
    public static readonly IReadOnlyList<string> OfOneInstance = [Instance, Ordinal, Data, Generation, Epoch];

    /// <summary>Paths on the machine, which mean nothing in a container.</summary>
    public static readonly IReadOnlyList<string> OfMachine = [Artifact, Socket];

    /// <summary>The number of a port: PRYVD_PORT_HTTP for <c>http</c>. Two ports of a component must not come to the same variable.</summary>
    public static string PortOf(string name) => Port + Upper(name);

    /// <summary>The same port of the primary: PRYVD_PRIMARY_PORT_HTTP.</summary>
    public static string PrimaryPortOf(string name) => PrimaryPort + Upper(name);

    /// <summary>What a copy is told of its role.</summary>
    public static IEnumerable<string> OfReplicas(ComponentSpec spec) =>
        spec.IsReplicated ? [Role, Copy, Primary, PrimaryAddress, .. spec.Ports.Select(port => PrimaryPortOf(port.Name))] : [];

    private static string Upper(string name) => name.ToUpperInvariant().Replace('-', '_').Replace('.', '_');
}
