using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Api;

internal static class NodeMessages
{
    public static Pryv.V1.Node ToProto(ClusterState state, Node node)
    {
        var message = new Pryv.V1.Node
        {
            Name = node.Name,
            Id = node.Id.Value,
            Address = node.Address,
            Member = node.MemberText,
            State = node.State.Word(),
            Role = node.Role.Word(),
            Datacenter = node.Datacenter,
            Group = node.Group,
            Version = CommandVersions.ReleaseOf(node),
            CertificateExpiresMs = node.Certificate.NotAfterMs,
            ChangedIndex = node.Changed.Value,
            Cordoned = node.Cordoned,
            ReturnsAs = node.IsUnresponsive ? node.StateOnReturn.Word() : "",
            Trouble = node.Condition?.Kind.Word() ?? "",
            TroubleText = node.Condition?.Text ?? "",
            Drained = node.State == NodeState.Draining && DrainJob.InstancesToMove(state, node).Count == 0,
        };
        message.Duties.Add(Duties.ForNode(node).Select(duty => duty.Word()));
        var tags = node.ReportedTags.Without([EncryptionTag.Key]).With(node.Tags);
        message.Tags.Add(DiskCopies.StripInternalTags(tags).Items.ToDictionary());
        var isEncrypted = node.EffectiveTags.Items.GetValueOrDefault(EncryptionTag.Key) == EncryptionTag.Yes;
        message.DiskEncrypted = isEncrypted ? EncryptionTag.Yes : EncryptionTag.No;
        return message;
    }

    /// <summary>
    /// Converts a discovered machine to an API message. Tags set by 'node commission' take precedence over tags from the
    /// discovery source.
    /// </summary>
    public static Pryv.V1.Machine ToProto(MachineSource source, Machine machine, ClusterState state)
    {
        var commissioned = state.Commissioned.GetValueOrDefault(machine.Name);
        return new Pryv.V1.Machine
        {
            Name = machine.Name,
            Address = machine.Address,
            Source = source.Name,
            MissingSinceMs = machine.MissingMs,
            Joined = state.Nodes.FindActive(machine.Name) is not null,
            Commissioned = commissioned is not null,
            Group = commissioned?.Group ?? "",
            Tags = { (commissioned?.Tags ?? machine.Tags).Items.ToDictionary() },
        };
    }

    /// <summary>Converts a name that was commissioned before any machine has joined with it.</summary>
    public static Pryv.V1.Machine ToProto(Commissioned name) =>
        new()
        {
            Name = name.Name,
            Commissioned = true,
            Group = name.Group,
            Tags = { name.Tags.Items.ToDictionary() },
        };

    public static Pryv.V1.NodeTransition ToProto(NodeTransition step) =>
        new()
        {
            From = step.From?.Word() ?? "",
            To = step.To.Word(),
            Cause = step.Cause,
            Actor = RequestIds.AuthorOf(step.Actor, step.Cause),
            TimeMs = step.TimeMs,
            Index = step.Index.Value,
        };
}
