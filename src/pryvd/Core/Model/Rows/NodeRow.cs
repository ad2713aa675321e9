using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'nodes' table, keyed by node id.</summary>
public static class NodeRow
{
    public static byte[] Write(Node node) =>
        WithWarnings(PublicFields(node), node)
            .Tags("own_tags", node.Tags)
            .Tags("reported_tags", node.ReportedTags)
            .Object("certificate", Write(node.Certificate))
            .Bytes("sealing_key", node.SealingKey)
            .OptionalNumber("key_stage", node.KeyStage)
            .Json("network_key_expired", node.IsNetworkKeyExpired ? "true" : "")
            .Json("may_have_shut_down", node.MayHaveShutDown ? "true" : "")
            .Json("silent", node.IsSilent ? "true" : "")
            .OptionalNumber("disk_ms", node.OldDisk?.Ms ?? 0)
            .OptionalNumber("disk_since_ms", node.OldDisk?.SinceMs ?? 0)
            .OptionalNumber("disk_since", node.OldDisk?.Since.Value ?? 0)
            .Number("transitions", node.Transitions)
            .Number("changed", node.Changed.Value)
            .End();

    /// <summary>Formats a node for an event.</summary>
    public static string Show(Node node) => WithWarnings(PublicFields(node), node).Tags("tags", node.EffectiveTags).EndText();

    public static Node Read(string key, string json) => RowReader.Read(key, json, row => new Node
        {
            Id = new NodeId(row.Text("id")),
            Name = row.Text("name"),
            Address = row.Text("address"),
            Member = ReadMember(row.Text("member")),
            State = ReadState(row.Text("state")),
            Role = ReadRole(row.Text("role")),
            Datacenter = row.Text("datacenter"),
            Group = row.Text("group"),
            Version = row.Text("version"),
            CommandVersion = row.Unsigned("command_version"),
            Tags = row.Tags("own_tags"),
            ReportedTags = row.Tags("reported_tags"),
            Certificate = ReadCertificate(row.Object("certificate")),
            SealingKey = row.Bytes("sealing_key"),
            NetworkKey = row.OptionalText("network_key"),
            IsNetworkKeyExpired = row.Has("network_key_expired"),
            MayHaveShutDown = row.Has("may_have_shut_down"),
            IsSilent = row.Has("silent"),
            KeyStage = row.OptionalNumber("key_stage"),
            Transitions = row.Number("transitions"),
            Changed = row.Index("changed"),
            Cordoned = row.Flag("cordoned"),
            PreviousState = row.Text("before") is { Length: > 0 } before ? ReadState(before) : null,
            OldDisk = row.Has("disk_ms")
                ? new OldDisk(row.Number("disk_ms"), row.Number("disk_since_ms"), row.Index("disk_since"))
                : null,
            Warnings = row.Has("warnings") ? NodeWarnings.From(row.Objects("warnings", ReadWarning)) : NodeWarnings.Empty,
            Condition = ReadCondition(row.OptionalText("trouble"), row.OptionalText("trouble_text")),
        });

    /// <summary>
    /// Parses a stored node condition, such as a full disk. Returns null if there is none, or if this version does not know its
    /// kind.
    /// </summary>
    public static NodeCondition? ReadCondition(string word, string text) =>
        EnumNames.TryParseCondition(word, out var kind) && kind != NodeConditionKind.None
            ? new NodeCondition(kind, Clip.To(text, NodeCondition.MaxText))
            : null;

    public static NodeState ReadState(string word) =>
        EnumNames.TryParseState(word, out var state) ? state : throw new FormatException($"'{word}' is not a valid node state");

    private static CanonicalJson PublicFields(Node node) =>
        new CanonicalJson()
            .Text("id", node.Id.Value)
            .Text("name", node.Name)
            .Text("address", node.Address)
            .Text("member", node.MemberText)
            .Text("state", node.State.Word())
            .Text("before", node.PreviousState?.Word() ?? "")
            .Flag("cordoned", node.Cordoned)
            .Text("role", node.Role.Word())
            .Text("datacenter", node.Datacenter)
            .Text("group", node.Group)
            .Text("version", node.Version)
            .Number("command_version", node.CommandVersion)
            .OptionalText("network_key", node.NetworkKey)
            .OptionalText("trouble", node.Condition?.Kind.Word() ?? "")
            .OptionalText("trouble_text", node.Condition?.Text ?? "");

    private static CanonicalJson WithWarnings(CanonicalJson row, Node node) =>
        node.Warnings.Count == 0 ? row : row.Objects("warnings", node.Warnings.Select(Write));

    private static CanonicalJson Write(NodeWarning warning) =>
        new CanonicalJson()
            .Text("kind", ComponentEnumNames.WordOf(warning.Kind))
            .OptionalText("subject", warning.Subject)
            .OptionalNumber("expires_ms", warning.ExpiresMs)
            .OptionalText("detail", warning.Detail);

    private static NodeWarning ReadWarning(RowReader row) =>
        new(row.Choice<NodeWarningKind>("kind"), row.OptionalText("subject"), row.OptionalNumber("expires_ms"))
        {
            Detail = row.OptionalText("detail"),
        };

    private static CanonicalJson Write(Certificate certificate) =>
        new CanonicalJson()
            .Text("serial", certificate.Serial)
            .Bytes("key_hash", certificate.KeyHash)
            .Bytes("der", certificate.Der)
            .Number("not_after_ms", certificate.NotAfterMs);

    private static Certificate ReadCertificate(RowReader row) =>
        new(row.Text("serial"), row.Bytes("key_hash"), row.Bytes("der"), row.Number("not_after_ms"));

    private static MemberId ReadMember(string text)
    {
        if (text.Length == 0)
        {
            return MemberId.None;
        }

        return MemberId.TryParse(text, out var member) ? member : throw new FormatException($"'{text}' is not a valid member id");
    }

    private static NodeRole ReadRole(string word) =>
        EnumNames.TryParseRole(word, out var role) ? role : throw new FormatException($"'{word}' is not a valid role");
}
