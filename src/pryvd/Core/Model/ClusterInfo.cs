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

    /// <summary>The highest version of the Raft commands that all nodes support. It never decreases.</summary>
    public required uint ClusterVersion { get; init; }

    public required ByteString AuthorityCertificate { get; init; }

    /// <summary>
    /// The CA key and the key that encrypts the cluster's secrets. Both are encrypted with the operator's recovery key.
    /// </summary>
    public required ByteString WrappedKeys { get; init; }

    public required ByteString RecoveryPublicKey { get; init; }

    internal KeyState? Keys { get; init; }

    internal IReadOnlyList<ByteString> PreviousAuthorities => Keys?.PreviousAuthorities ?? [];

    /// <summary>The oldest CA from which a node may have its certificate. A new node must trust this one.</summary>
    internal ByteString TrustedAuthority => Keys is { Phase: < KeyPhase.Retire } ? PreviousAuthorities[0] : AuthorityCertificate;

    /// <summary>
    /// If the timeout for declaring a silent node dead was lowered recently: the longest earlier value in milliseconds. Otherwise
    /// 0. It stays set while old leases may be valid and nodes may still report at the old interval. It is replicated because
    /// later leaders need it too.
    /// </summary>
    public int PreviousDeadTimeoutMs { get; init; }

    /// <summary>The value to which the cluster time was last set back, in Unix milliseconds, or 0 if it never was.</summary>
    public long TimeSetBackMs { get; init; }

    /// <summary>The highest id of a job that a purge has removed, or 0. Job ids are never reused.</summary>
    internal long LastPurgedJob { get; init; }

    /// <summary>The settings of the private network, or null while that network is disabled.</summary>
    public PrivateNetwork? Network { get; init; }

    /// <summary>The cluster's latest restore from backups, or null if it never had one.</summary>
    public Restoration? Restoration { get; init; }
}
