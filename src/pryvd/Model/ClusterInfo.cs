using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Model.Networking;

namespace Pryvd.Model;

/// <summary>The cluster's id, name and keys. There is one such record, created by the first command in the Raft log.</summary>
public sealed record ClusterInfo
{
    public required string Id { get; init; }

    public required string Name { get; init; }

    public required Epoch Epoch { get; init; }

    /// <summary>The version of the Raft command set that all cluster members support. The version never decreases.</summary>
    public required uint ClusterVersion { get; init; }

    public required ByteString AuthorityCertificate { get; init; }

    /// <summary>The CA key and the cluster's sealing key, encrypted with the operator's recovery key.</summary>
    public required ByteString WrappedKeys { get; init; }

    public required ByteString RecoveryPublicKey { get; init; }

    /// <summary>
    /// The previous timeout, in milliseconds, after which a silent node is declared dead. Nonzero only if the timeout was lowered
    /// recently; after several changes, this is the longest previous value. It stays set while leases granted under the old
    /// timeout may be valid and nodes may still report at the old interval. The value is replicated because later leaders need it
    /// too.
    /// </summary>
    public int PreviousDeadTimeoutMs { get; init; }

    /// <summary>The value to which the cluster time was last set back, in Unix milliseconds, or 0 if it never was.</summary>
    public long TimeSetBackMs { get; init; }

    /// <summary>The settings of the private network, or null while that network is disabled.</summary>
    public PrivateNetwork? Network { get; init; }
}
