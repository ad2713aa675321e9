using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Applies the commands for a known node: rejoining, certificate renewal and removal from the cluster.</summary>
internal static class MemberCommands
{
    public static CommandReply Apply(StateTransaction transaction, RejoinNode command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } rejection)
        {
            return rejection;
        }

        // A node that rejoins needs a new Raft member id. The exception is a node outside the Raft group that rejoins only to
        // report that its disk was restored from an old image.
        if (
            (
                !MemberId.TryParse(command.NewMember, out var member)
                && !(node.Member.IsNone && command is { DiskMs: > 0, NewMember: "" })
            ) || NodeRecords.ValidateReport(command.Address, "", "") is not null
        )
        {
            return Reply.Invalid(
                $"node {node.Name} cannot rejoin as member '{Clip.To(command.NewMember, Names.MaxName)}' at "
                    + $"'{Clip.To(command.Address, Names.MaxName)}': a member id and HOST:PORT are needed"
            );
        }

        if (node.Member == member && !member.IsNone)
        {
            return Reply.Ok(node);
        }

        if (node.Member != NodeRecords.MemberOf(command.OldMember))
        {
            var membership = node.Member.IsNone ? "an observer" : $"member {node.Member}";
            return Reply.Conflict(
                $"node {node.Name} is {membership} by now, not {Clip.To(command.OldMember, Names.MaxName)}; check the node's state and try again"
            );
        }

        return !member.IsNone && transaction.State.Nodes.FindMember(member) is { } holder
            ? Reply.Conflict($"member {member} belongs to node {holder.Name}; member ids cannot be reused")
            : Rejoin(transaction, node, member, command);
    }

    public static CommandReply Apply(StateTransaction transaction, RenewCertificate command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } rejection)
        {
            return rejection;
        }

        if (
            (NodeRecords.ValidateCertificate(command.Certificate) ?? NodeRecords.ValidateSealingKey(command.SealingKey)) is
            { } error
        )
        {
            return Reply.Invalid(error);
        }

        var certificate = NodeRecords.CertificateOf(command.Certificate);
        if (transaction.State.Revoked.ContainsKey(certificate.Serial))
        {
            return Reply.Conflict($"certificate {certificate.Serial} is revoked; node {node.Name} must ask for a new one");
        }

        var sealingKey = command.SealingKey.IsEmpty ? node.SealingKey : command.SealingKey;
        if (node.Certificate == certificate && node.SealingKey.Equals(sealingKey))
        {
            return Reply.Ok(node);
        }

        var renewed = node with { Certificate = certificate, SealingKey = sealingKey, Changed = transaction.Index };
        transaction.Put(Tables.Nodes, renewed);
        transaction.Emit("node.certificate", NodeTransactionExtensions.Subject(node.Name), Show(node), Show(renewed));
        return Reply.Ok(renewed);
    }

    public static CommandReply Apply(StateTransaction transaction, DismissNode command)
    {
        if (transaction.FindActive(command.Node, out var node) is { } rejection)
        {
            return rejection;
        }

        return command.Why switch
        {
            "expired" => Expire(transaction, node),
            "decommissioned" or "left" => Decommission(transaction, node, command.Why),
            _ => Reply.Invalid(
                "the reason for removing a node must be decommissioned, left or expired, not "
                    + $"'{Clip.To(command.Why, Names.MaxName)}'"
            ),
        };
    }

    private static CommandReply Rejoin(StateTransaction transaction, Node node, MemberId member, RejoinNode command)
    {
        // Choose the node's state after it rejoins. It keeps its state if it is in maintenance or being drained. So does a node
        // that is newly entering the Raft group, because it already has the cluster's data. Any other node must first catch up.
        var was = node.IsUnresponsive ? node.StateOnReturn : node.State;
        var keepsState = was is NodeState.Maintenance or NodeState.Draining or NodeState.Decommissioning;
        var state = node.State;
        if (!node.Member.IsNone)
        {
            state = keepsState ? was : NodeState.Commissioning;
        }

        if (
            (!node.Member.IsNone || command.DiskMs > 0)
            && transaction.State.Cluster!.ClusterVersion >= FeatureVersions.OldDiskDetection
        )
        {
            // The node's disk may have been restored to an older state. Mark its replicas as out of sync, so that they are not
            // promoted to primary and cannot lose writes.
            DecideCommand.MarkOutOfSync(transaction, transaction.State.Running.Assignments.On(node.Id));
        }

        var next = node.WithState(state) with { Member = member, Address = command.Address };
        if (command.DiskMs > 0)
        {
            next = next with { OldDisk = new OldDisk(command.DiskMs, transaction.TimeMs, transaction.Index) };
            OldDisks.MarkOutdatedHomes(transaction, next, command.Standbys);
        }

        return Reply.Ok(transaction.Change(node, next, "node.rejoined"));
    }

    private static CommandReply Expire(StateTransaction transaction, Node node)
    {
        if (node.State != NodeState.Commissioning)
        {
            return Reply.Conflict(
                $"node {node.Name} is {node.State.Word()}; only a join that was never completed can expire. Decommission it instead"
            );
        }

        transaction.Revoke(node, node.Certificate, "its join expired");
        transaction.Remove(node);
        transaction.Emit("node.expired", NodeTransactionExtensions.Subject(node.Name), NodeRow.Show(node), "");
        return Reply.Ok();
    }

    private static CommandReply Decommission(StateTransaction transaction, Node node, string why)
    {
        if (!NodeLifecycle.Allows(node.State, NodeState.Decommissioned))
        {
            node = transaction.Change(node, node.WithState(NodeState.Decommissioning), "node.state");
        }

        transaction.Revoke(node, node.Certificate, why);
        var removed = transaction.Change(node, node.WithState(NodeState.Decommissioned), "node.dismissed");
        if (transaction.State.Nodes.RemovedCount > Limits.RemovedNodes)
        {
            var oldest = transaction.State.Nodes.Removed.Last();
            transaction.Remove(oldest);
            NodeNames.ForgetIfUnused(transaction, oldest.Name);
        }

        return Reply.Ok(removed);
    }

    private static string Show(Node node) =>
        new CanonicalJson().Text("serial", node.Certificate.Serial).Number("not_after_ms", node.Certificate.NotAfterMs).EndText();
}
