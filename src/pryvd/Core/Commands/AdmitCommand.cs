using System.Security.Cryptography;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Admits a node that presents a join token. A retry with the same node key gets the same reply and changes nothing. Once the
/// token has admitted its maximum number of nodes, nodes with other keys are rejected.
/// </summary>
internal static class AdmitCommand
{
    public static CommandReply Apply(StateTransaction transaction, AdmitNode command)
    {
        if (NodeRecords.Validate(command.Node) is { } error)
        {
            return Reply.Invalid(error);
        }

        if (FindToken(transaction, command) is not { } token)
        {
            return Reply.NotFound("the token is unknown; create a new one on a member with 'pryvd token create'");
        }

        if (
            token.FindRetryingNode(transaction.State.Nodes, command.Node.Name, command.Node.Certificate.KeyHash.Span) is { } known
        )
        {
            return Reply.Ok(known);
        }

        if (token is { IsUsed: true, Count: 1 })
        {
            return ReplyToRetry(transaction, token, command.Node);
        }

        if (token.StateAt(transaction.TimeMs) is var state and not "usable")
        {
            return Reply.Conflict($"token {token.Id} is {state}; run 'pryvd token create' on a member to get a new one");
        }

        return CheckAdmission(transaction, command.Node) ?? Admit(transaction, token, command);
    }

    private static Token? FindToken(StateTransaction transaction, AdmitNode command) =>
        transaction.State.Tokens.TryGetValue(command.TokenId, out var token)
        && CryptographicOperations.FixedTimeEquals(token.Hash.Span, command.TokenHash.Span)
            ? token
            : null;

    private static CommandReply ReplyToRetry(StateTransaction transaction, Token token, NodeRecord requested)
    {
        var sameKey = token.UsedKeyHash.Equals(requested.Certificate.KeyHash);
        var node = transaction.State.Nodes.Find(token.UsedBy);
        return sameKey && node is { IsRemoved: false } && node.Certificate.KeyHash.Equals(token.UsedKeyHash)
            ? Reply.Ok(node)
            : Reply.Conflict(
                $"token {token.Id} was already used, by node {token.UsedByName}; a token admits one node once. Make a new one with pryvd token create"
            );
    }

    private static CommandReply? CheckAdmission(StateTransaction transaction, NodeRecord record)
    {
        var cluster = transaction.State.Cluster!;
        if (record.CommandVersion < cluster.ClusterVersion)
        {
            return Reply.Conflict(
                $"node {record.Name} supports command set {record.CommandVersion}, the cluster uses "
                    + $"{cluster.ClusterVersion}; install the cluster's version on it first"
            );
        }

        if (transaction.State.Revoked.ContainsKey(record.Certificate.Serial.ToLowerInvariant()))
        {
            return Reply.Conflict($"certificate {record.Certificate.Serial} is revoked; request a new certificate");
        }

        if (transaction.State.Nodes.FindMember(NodeRecords.MemberOf(record.Member)) is { } holder)
        {
            return Reply.Conflict($"member {record.Member} belongs to node {holder.Name}; member ids cannot be reused");
        }

        return CheckIdentity(transaction, record);
    }

    /// <summary>
    /// Validates the id of the joining node. A node that rejoins under a known name must reuse its id, because the id is part of
    /// its certificate.
    /// </summary>
    private static CommandReply? CheckIdentity(StateTransaction transaction, NodeRecord record)
    {
        if (transaction.State.Nodes.FindActive(record.Name) is { } known)
        {
            return known.Id.Value == record.Id
                ? null
                : Reply.Conflict(
                    $"node {record.Name} is known with id {known.Id}, but the certificate was made for {record.Id}; "
                        + "issue a certificate for the known id and try again"
                );
        }

        if (transaction.State.Nodes.Find(new NodeId(record.Id)) is { } other)
        {
            return Reply.Conflict($"id {record.Id} belongs to node {other.Name}; choose another id");
        }

        return transaction.State.Nodes.Count < Limits.Nodes
            ? null
            : Reply.Conflict($"the cluster has {Limits.Nodes} nodes, which is the cluster's limit; decommission some");
    }

    private static CommandReply Admit(StateTransaction transaction, Token token, AdmitNode command)
    {
        var writes = VarWrites.ForNode(command.Vars, command.Node.Name);
        if (VarWrites.Check(transaction, writes) is { } rejection)
        {
            return rejection;
        }

        var old = transaction.State.Nodes.FindActive(command.Node.Name);
        var remembered = Remember(transaction, command.Node);
        var node = transaction.Change(old, Build(transaction, token, command.Node, remembered), "node.admitted");
        if (old is not null && old.Certificate.Serial != node.Certificate.Serial)
        {
            transaction.Revoke(old, old.Certificate, "replaced when the node was admitted again");
        }

        TokenCommands.Change(transaction, token, Use(token, node), "token.used");
        return VarWrites.ApplyWithNode(transaction, writes, node);
    }

    /// <summary>
    /// Keeps the group and tags that were assigned to the node in advance. A group in the join request replaces the assigned one.
    /// </summary>
    public static Commissioned Remember(StateTransaction transaction, NodeRecord record)
    {
        var before = transaction.State.Commissioned.GetValueOrDefault(record.Name)
            ?? new Commissioned(record.Name, "", TagSet.Empty);
        var now = before with { Group = record.Group.Length > 0 ? record.Group : before.Group };
        transaction.Put(Tables.Commissioned, now);
        return now;
    }

    private static Node Build(StateTransaction transaction, Token token, NodeRecord record, Commissioned remembered) =>
        NodeRecords.NodeOf(record, NodeState.Commissioning, transaction.Index) with
        {
            Role = token.Role,
            Group = remembered.Group,
            Tags = remembered.Tags,
            Cordoned = transaction.State.Nodes.FindActive(record.Name) is { Cordoned: true },
        };

    private static Token Use(Token token, Node node) =>
        token with
        {
            Uses = token.Uses + 1,
            UsedBy = node.Id,
            UsedByName = node.Name,
            UsedKeyHash = node.Certificate.KeyHash,
        };
}
