using System.Globalization;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Commands for the cluster as a whole. They create the cluster and change its version, its epoch (which increases with each
/// recovery) and its time.
/// </summary>
internal static class ClusterCommands
{
    private const string Subject = "cluster";

    public static CommandReply Apply(StateTransaction transaction, BootstrapCluster command)
    {
        if (transaction.State.Cluster is { } existing)
        {
            return Reply.Conflict(
                $"the cluster '{existing.Name}' already exists; a second cluster needs its own nodes and data folders"
            );
        }

        if (Validate(command) is { } error)
        {
            return Reply.Invalid(error);
        }

        transaction.Put(
            Tables.Cluster,
            new ClusterInfo
            {
                Id = command.ClusterId,
                Name = command.Name,
                Epoch = Epoch.First,
                ClusterVersion = Math.Max(command.ClusterVersion, 1),
                AuthorityCertificate = command.AuthorityCertificate,
                WrappedKeys = command.WrappedKeys,
                RecoveryPublicKey = command.RecoveryPublicKey,
            }
        );
        transaction.Emit("cluster.created", Subject, "", Show(transaction.State.Cluster!));
        transaction.Put(Tables.Commissioned, new Commissioned(command.Node.Name, command.Node.Group, TagSet.Empty));
        var node = transaction.Change(
            null,
            NodeRecords.NodeOf(command.Node, NodeState.Ready, transaction.Index),
            "node.admitted"
        );
        var writes = VarWrites.ForNode(command.Vars, node.Name);
        return VarWrites.Check(transaction, writes) ?? VarWrites.ApplyWithNode(transaction, writes, node);
    }

    public static CommandReply Apply(StateTransaction transaction, RaiseClusterVersion command)
    {
        var cluster = transaction.State.Cluster!;
        if (command.Version <= cluster.ClusterVersion)
        {
            return Reply.Conflict(
                $"the cluster's version is {cluster.ClusterVersion} and can only increase; {command.Version} is not above it"
            );
        }

        if (CommandVersions.FindNodeBehind(transaction.State, command.Version) is { } behind)
        {
            return Reply.Conflict(
                $"node {behind.Name} supports command set {behind.CommandVersion} only, not {command.Version}; upgrade it first"
            );
        }

        transaction.Put(Tables.Cluster, cluster with { ClusterVersion = command.Version });
        transaction.Emit("cluster.version", Subject, Text(cluster.ClusterVersion), Text(command.Version));
        return Reply.Ok();
    }

    public static CommandReply Apply(StateTransaction transaction, BeginEpoch command)
    {
        var cluster = transaction.State.Cluster!;
        if (command.Epoch <= cluster.Epoch.Value)
        {
            return Reply.Conflict(
                $"the cluster is in epoch {cluster.Epoch} and epochs can only increase; {command.Epoch} is not above it"
            );
        }

        transaction.Put(Tables.Cluster, cluster with { Epoch = new Epoch(command.Epoch) });
        transaction.Emit("cluster.epoch", Subject, Text(cluster.Epoch.Value), Text(command.Epoch));
        Deletions.CancelExpiries(transaction);
        foreach (var lost in command.LostNodes.Distinct(StringComparer.Ordinal))
        {
            // Skip any lost node that the cluster state does not contain. This can happen if the surviving node never received
            // the log entry that added the lost node.
            if (transaction.State.Nodes.Find(lost) is { } node && NodeLifecycle.Allows(node.State, NodeState.Unreachable))
            {
                transaction.Change(node, node.WithState(NodeState.Unreachable), "node.state");
            }

            MarkSyncRecords(transaction, new NodeId(lost));
        }

        return Reply.Ok();
    }

    /// <summary>The voter of two machines records alone that its standby is behind.</summary>
    private static void MarkSyncRecords(StateTransaction transaction, NodeId lost)
    {
        if (transaction.State.Cluster!.ClusterVersion < FeatureVersions.StandbysOfTwo)
        {
            return;
        }

        foreach (var old in transaction.State.Running.Assignments.On(lost).Where(item => item.History.Sync.HasAllWrites).ToList())
        {
            transaction.Put(old with { History = old.History with { Sync = old.History.Sync with { MayBeOutdated = true } } });
        }
    }

    public static CommandReply Apply(StateTransaction transaction, SettleDeadTimeout command)
    {
        var cluster = transaction.State.Cluster!;
        if (cluster.PreviousDeadTimeoutMs != command.FormerMs)
        {
            return Reply.Conflict(
                $"the former dead timeout is {cluster.PreviousDeadTimeoutMs} ms, but the decision was based on {command.FormerMs} ms; nothing was changed"
            );
        }

        if (command.FormerMs != 0)
        {
            transaction.Put(Tables.Cluster, cluster with { PreviousDeadTimeoutMs = 0 });
            transaction.Emit(
                "cluster.dead_timeout",
                Subject,
                Text(command.FormerMs),
                Text(transaction.State.Settings.DeadTimeoutMs)
            );
        }

        return Reply.Ok();
    }

    /// <summary>Sets the cluster time back. The event that records this change is timestamped with the new time.</summary>
    public static CommandReply Apply(StateTransaction transaction, SetTimeBack command)
    {
        var (cluster, before) = (transaction.State.Cluster!, transaction.TimeMs);
        if (cluster.ClusterVersion < FeatureVersions.TimeCorrection || command.TimeMs <= 0 || command.TimeMs >= before)
        {
            return Reply.Conflict(
                $"the cluster's time is {before} and its version {cluster.ClusterVersion}; the time can only be set "
                    + $"back, and only from version {FeatureVersions.TimeCorrection} on"
            );
        }

        TokenCommands.SetTimeBack(transaction, before, command.TimeMs);
        GrantCommands.SetTimeBack(transaction, before, command.TimeMs);
        Deletions.ShiftExpiries(transaction, command.TimeMs - before);
        transaction.SetTimeBack(command.TimeMs);
        transaction.Put(Tables.Cluster, cluster with { TimeSetBackMs = command.TimeMs });
        transaction.Emit("cluster.time", Subject, Text(before), Text(command.TimeMs));
        return Reply.Ok();
    }

    public static CommandReply RecordLeader(StateTransaction transaction, string node)
    {
        transaction.Emit("cluster.leader", Subject, "", new CanonicalJson().Text("node", Clip.To(node, Names.MaxName)).EndText());
        return Reply.Ok();
    }

    private static string? Validate(BootstrapCluster command)
    {
        if (!Names.IsName(command.ClusterId) || !Names.IsName(command.Name))
        {
            return $"'{Clip.To(command.Name, Names.MaxName)}' is not a valid cluster name; use letters, digits and ._- (at most {Names.MaxName})";
        }

        if (
            command.AuthorityCertificate.Length > Limits.BlobBytes
            || command.WrappedKeys.Length > Limits.BlobBytes
            || command.RecoveryPublicKey.Length > Limits.BlobBytes
        )
        {
            return $"the CA certificate, the encrypted keys and the recovery key may have at most {Limits.BlobBytes} bytes each";
        }

        return NodeRecords.Validate(command.Node)
            ?? (
                command.Node.Member.Length == 0
                    ? $"node {command.Node.Name} cannot create a cluster as an observer: a member id is needed"
                    : null
            );
    }

    private static string Show(ClusterInfo cluster) =>
        new CanonicalJson()
            .Text("id", cluster.Id)
            .Text("name", cluster.Name)
            .Number("cluster_version", cluster.ClusterVersion)
            .EndText();

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);
}
