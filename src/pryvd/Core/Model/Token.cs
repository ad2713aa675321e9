using Google.Protobuf;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>The cluster's record of a join token. It stores only the hash of the secret.</summary>
public sealed record Token
{
    public required string Id { get; init; }

    public required ByteString Hash { get; init; }

    public required NodeRole Role { get; init; }

    public required long ExpiresMs { get; init; }

    public required Actor CreatedBy { get; init; }

    public required LogIndex Created { get; init; }

    public bool Revoked { get; init; }

    /// <summary>The maximum number of nodes that may join with this token.</summary>
    public int Count { get; init; } = 1;

    /// <summary>The number of nodes that have joined with this token.</summary>
    public int Uses { get; init; }

    /// <summary>The last node that used the token, or empty if it is unused.</summary>
    public NodeId UsedBy { get; init; } = new("");

    public string UsedByName { get; init; } = "";

    /// <summary>
    /// Hash of the key of the node that used the token. Only a node with the same key may retry the join request.
    /// </summary>
    public ByteString UsedKeyHash { get; init; } = ByteString.Empty;

    /// <summary>Whether the maximum number of nodes has already joined with this token.</summary>
    public bool IsUsed => Uses >= Count;

    /// <summary>
    /// If this is a retried join with a multi-use token, returns the node that was already admitted, otherwise null. Such a token
    /// does not record who used it, so the request's key is compared with the node's key.
    /// </summary>
    public Node? FindRetryingNode(NodeTable nodes, string name, ReadOnlySpan<byte> keyHash) =>
        Count > 1 && nodes.FindActive(name) is { } node && node.Certificate.KeyHash.Span.SequenceEqual(keyHash) ? node : null;

    /// <summary>Returns usable, used, expired or revoked, as of the given time in Unix milliseconds.</summary>
    public string StateAt(long nowMs)
    {
        if (IsUsed)
        {
            return "used";
        }

        if (Revoked)
        {
            return "revoked";
        }

        return ExpiresMs <= nowMs ? "expired" : "usable";
    }
}
