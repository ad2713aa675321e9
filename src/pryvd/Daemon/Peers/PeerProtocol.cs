using System.Net.Security;
using Pryv.Consensus.Log;
using Pryv.Internal.V1;

namespace Pryvd.Peers;

/// <summary>The version and limits of the protocol between nodes.</summary>
public static class PeerProtocol
{
    /// <summary>
    /// The protocol version, which is incremented when the meaning of a message changes. A node supports this version and the
    /// previous one.
    /// </summary>
    public const uint Version = 1;

    public const uint Oldest = 1;

    /// <summary>The ALPN name of connections for consensus messages. The number is the version of the record format.</summary>
    public static readonly SslApplicationProtocol Messages = new("pryvd-link/1");

    /// <summary>The ALPN name of connections for calls to the leader.</summary>
    public static readonly SslApplicationProtocol Calls = new("pryvd-calls/1");

    /// <summary>The ALPN name of a connection that carries one stream.</summary>
    public static readonly SslApplicationProtocol Streams = new("pryvd-stream/1");

    /// <summary>The ALPN name of a connection that a hidden node opens for the other node's use.</summary>
    internal static readonly SslApplicationProtocol Spares = new("pryvd-spare/1");

    /// <summary>The prefix of the methods that operators call. A node's own requests use internal methods, except for leaving.</summary>
    internal const string PublicApi = "/pryv.v1.";

    /// <summary>The largest message on the peer port, in bytes.</summary>
    public const int MaxMessageBytes = 8 * 1024 * 1024;

    /// <summary>
    /// Creates the opening message of a connection for Raft messages. It tells the peer to send replies to
    /// <paramref name="address"/>.
    /// </summary>
    public static LinkOpening OpeningOf(LogIdentity own, string address) =>
        new(QuestionOf(own)) { Member = own.Member.Value, Address = address };

    /// <summary>Creates the opening message of a connection that is used for a single query.</summary>
    public static LinkOpening QuestionOf(LogIdentity own) =>
        new()
        {
            ProtocolVersion = Version,
            ClusterId = own.Cluster.ToString("N"),
            Epoch = own.Epoch.Value,
        };

    /// <summary>Creates the opening message of a connection on which this node asks a peer whether it may start.</summary>
    /// <param name="own">The cluster, epoch and member id of the node's log.</param>
    /// <param name="run">The id of the current daemon process.</param>
    /// <param name="address">The address at which the node would be reachable.</param>
    public static LinkOpening StartOf(LogIdentity own, string run, string address) =>
        new(QuestionOf(own))
        {
            Start = new StartQuestion
            {
                Run = run,
                Address = address,
                Member = own.Member.Value,
            },
        };

    /// <summary>Returns the abstract Unix socket at which a daemon also serves its peer port. No firewall applies to it.</summary>
    internal static string LocalPortOf(string run) => $"\0pryvd-peer-{run}";

    public static bool Supports(uint version) => version is >= Oldest and <= Version;
}
