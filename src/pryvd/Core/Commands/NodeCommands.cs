using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Changes the settings, state and tags of nodes, and records the information that nodes report about themselves.
/// </summary>
internal static class NodeCommands
{
    public static CommandReply Apply(StateTransaction transaction, CommissionNode command)
    {
        if (!Names.IsName(command.Name))
        {
            return Reply.Invalid(
                $"'{Clip.To(command.Name, Names.MaxName)}' is not a valid node name; use only letters, digits and ._- (at most {Names.MaxName})"
            );
        }

        var before = transaction.State.Commissioned.GetValueOrDefault(command.Name);
        if (
            before is null
            && transaction.State.Commissioned.Count >= Limits.CommissionedNames
            && !NodeNames.TryMakeRoom(transaction)
        )
        {
            return Reply.Conflict($"{Limits.CommissionedNames} node names are recorded, which is the limit allowed");
        }

        var now = Merge(
            before
                ?? new Commissioned(command.Name, "", transaction.State.FindMachine(command.Name)?.Machine.Tags ?? TagSet.Empty),
            command
        );
        if ((NodeRecords.ValidateGroup(command.Group) ?? now.Tags.Validate()) is { } error)
        {
            return Reply.Invalid(error);
        }

        var writes = VarWrites.ForNode(command.Vars, command.Name);
        return VarWrites.Check(transaction, writes) ?? Commission(transaction, before, now, writes);
    }

    public static CommandReply Apply(StateTransaction transaction, ChangeNodeState command)
    {
        if (transaction.FindActive(command.Node, out var node) is { } rejection)
        {
            return rejection;
        }

        if (
            !EnumNames.TryParseState(command.From, out var from)
            || !EnumNames.TryParseState(command.To, out var to)
            || to == NodeState.Decommissioned
        )
        {
            return Reply.Invalid(
                $"node {node.Name} cannot change from '{Clip.To(command.From, 32)}' to '{Clip.To(command.To, 32)}': "
                    + "both must be valid states, and only removing a node makes it decommissioned"
            );
        }

        if (node.State != from)
        {
            return Reply.Conflict(
                $"node {node.Name} is {node.State.Word()}, not {from.Word()}; nothing was changed. Check its state and try again"
            );
        }

        if (command.HasSilent && (from, to) == (NodeState.Maintenance, NodeState.Maintenance))
        {
            return Reply.Ok(transaction.Change(node, node with { IsSilent = command.Silent }, "node.changed"));
        }

        if (!NodeLifecycle.Allows(from, to))
        {
            return Reply.Conflict(
                $"node {node.Name} cannot change from {from.Word()} to {to.Word()}; from its current state it can "
                    + $"become {string.Join(", ", NodeLifecycle.NextStates(from).Select(next => next.Word()))}"
            );
        }

        var next = node.WithState(to);
        if (command.MayHaveShutDown && next.IsUnresponsive)
        {
            next = next with { MayHaveShutDown = true };
        }

        return Reply.Ok(transaction.Change(node, next, "node.state"));
    }

    public static CommandReply Apply(StateTransaction transaction, ChangeNodeTags command)
    {
        if (transaction.FindActive(command.Node, out var node) is { } rejection)
        {
            return rejection;
        }

        if (command.Remove.FirstOrDefault(key => !node.Tags.Has(key)) is { } absent)
        {
            return node.ReportedTags.Has(absent)
                ? Reply.Conflict(
                    $"node {node.Name} reports the tag '{absent}' from its own settings; remove it from its configuration, or set another value"
                )
                : Reply.NotFound($"node {node.Name} has no tag '{Clip.To(absent, Names.MaxName)}'");
        }

        var tags = node.Tags.Without(command.Remove).With(TagSet.From(command.Set));
        if (tags.Validate() is { } error)
        {
            return Reply.Invalid(error);
        }

        return tags.Equals(node.Tags) ? Reply.Ok(node) : Reply.Ok(Tag(transaction, node, tags));
    }

    public static CommandReply Apply(StateTransaction transaction, ReportNode command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } rejection)
        {
            return rejection;
        }

        var tags = TagSet.From(command.Tags);
        if ((NodeRecords.ValidateReport(command.Address, command.Datacenter, command.Version) ?? tags.Validate()) is { } error)
        {
            return Reply.Invalid(error);
        }

        var reported = node with
        {
            Address = command.Address,
            Datacenter = command.Datacenter,
            Version = command.Version,
            CommandVersion = command.CommandVersion,
            ReportedTags = tags,
            Warnings = NodeWarnings.From(command.Warnings.Select(ReadWarning).OfType<NodeWarning>()),
            Condition = NodeRow.ReadCondition(command.Trouble, command.TroubleText),
        };
        if (
            transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.QuietCopyCounts }
            && reported with { ReportedTags = node.ReportedTags } == node
            && DiskCopies.DiffersOnlyInCounts(node.ReportedTags, tags)
        )
        {
            transaction.Put(Tables.Nodes, reported);
            return Reply.Ok(reported);
        }

        return reported == node
            ? Reply.Ok(node)
            : Reply.Ok(
                transaction.Change(
                    node,
                    reported,
                    reported.Condition?.Kind == node.Condition?.Kind ? "node.reported" : "node.trouble"
                )
            );
    }

    private static NodeWarning? ReadWarning(NodeWarningRecord record) =>
        Model.Components.ComponentEnumNames.TryParse<NodeWarningKind>(record.Kind, out var kind)
            ? new NodeWarning(kind, record.Subject, record.ExpiresMs) { Detail = record.Detail }
            : null;

    private static Commissioned Merge(Commissioned before, CommissionNode command) =>
        before with
        {
            Group = command.Group.Length > 0 ? command.Group : before.Group,
            Tags = before.Tags.With(TagSet.From(command.Tags)),
        };

    private static CommandReply Commission(
        StateTransaction transaction,
        Commissioned? before,
        Commissioned now,
        IReadOnlyList<VarWrite> writes
    )
    {
        if (before != now)
        {
            transaction.Put(Tables.Commissioned, now);
            transaction.Emit(
                "node.commissioned",
                NodeTransactionExtensions.Subject(now.Name),
                before is null ? "" : CommissionedRow.Show(before),
                CommissionedRow.Show(now)
            );
        }

        if (transaction.State.Nodes.FindActive(now.Name) is { } node && (node.Group != now.Group || !node.Tags.Equals(now.Tags)))
        {
            transaction.Change(node, node with { Group = now.Group, Tags = now.Tags }, "node.changed");
        }

        return VarWrites.Apply(transaction, writes);
    }

    private static Node Tag(StateTransaction transaction, Node node, TagSet tags)
    {
        // Also store the tags under the node's name, so that they are restored if the node joins again.
        transaction.Put(Tables.Commissioned, new Commissioned(node.Name, node.Group, tags));
        return transaction.Change(node, node with { Tags = tags }, "node.tags");
    }
}
