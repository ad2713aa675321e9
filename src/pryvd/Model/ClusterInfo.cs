using Google.Protobuf;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>The identity of the cluster: a single record, created by the first command.</summary>
public sealed record ClusterInfo
{
    public required string Id { get; init; }

    public required string Name { get; init; }

    public required Epoch Epoch { get; init; }

    /// <summary>The version of the command set that all members support. It never decreases.</summary>
    public required uint ClusterVersion { get; init; }

    public required ByteString AuthorityCertificate { get; init; }

    /// <summary>The authority's key and the sealing key, encrypted with the operator's recovery key.</summary>
    public required ByteString WrappedKeys { get; init; }

    public required ByteString RecoveryPublicKey { get; init; }

    /// <summary>
    /// After the dead timeout was lowered, its longest previous value in milliseconds, otherwise 0. It stays set while leases of
    /// that length may be valid and nodes may still report at the old interval. It is replicated because a later leader needs it
    /// too.
    /// </summary>
    public int PreviousDeadTimeoutMs { get; init; }

    /// <summary>The value to which the cluster time was last set back, in Unix milliseconds, or 0 if it never was.</summary>
    public long TimeSetBackMs { get; init; }
}
