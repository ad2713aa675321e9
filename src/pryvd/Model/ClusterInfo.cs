using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Model.Networking;

namespace Pryvd.Model;

/// <summary>The cluster's id, name and keys. This single record is created by the first command.</summary>
public sealed record ClusterInfo
{
    public required string Id { get; init; }

    public required string Name { get; init; }

    public required Epoch Epoch { get; init; }

    /// <summary>The version of the command set that all members support. It never decreases.</summary>
    public required uint ClusterVersion { get; init; }

    public required ByteString AuthorityCertificate { get; init; }

    /// <summary>The CA key and the cluster's sealing key, encrypted with the operator's recovery key.</summary>
    public required ByteString WrappedKeys { get; init; }

    public required ByteString RecoveryPublicKey { get; init; }

    /// <summary>
    /// The previous dead-node timeout in milliseconds if the timeout was recently lowered, otherwise 0. After several changes,
    /// this is the longest previous value. The value stays set as long as leases granted under the old timeout may be valid and
    /// nodes may still report at the old interval. It is replicated because later leaders need it too.
    /// </summary>
    public int PreviousDeadTimeoutMs { get; init; }

    /// <summary>The value to which the cluster time was last set back, in Unix milliseconds, or 0 if it never was.</summary>
    public long TimeSetBackMs { get; init; }

    /// <summary>Null while the private network is off.</summary>
    public PrivateNetwork? Network { get; init; }
}
