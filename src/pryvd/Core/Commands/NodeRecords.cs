using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>Converts nodes to and from the protobuf records in commands and replies.</summary>
public static class NodeRecords
{
    private const int HashBytes = 32;
    private const int MaxSerial = 64;

    /// <summary>
    /// Converts a node to a record. The record contains the tags that the node reported, merged with the tags set in the cluster.
    /// </summary>
    public static NodeRecord ToProto(Node node)
    {
        var record = new NodeRecord
        {
            Id = node.Id.Value,
            Name = node.Name,
            Address = node.Address,
            Member = node.MemberText,
            Datacenter = node.Datacenter,
            Group = node.Group,
            Role = node.Role.Word(),
            Version = node.Version,
            CommandVersion = node.CommandVersion,
            Certificate = ToProto(node.Certificate),
            SealingKey = node.SealingKey,
        };
        foreach (var (key, value) in node.EffectiveTags.Items)
        {
            record.Tags.Add(key, value);
        }

        return record;
    }

    /// <summary>Validates the record of a new node. Returns an error message, or null if it is valid.</summary>
    internal static string? Validate(NodeRecord? record)
    {
        if (record is null)
        {
            return "the command names no node";
        }

        if (!Names.IsName(record.Id) || !Names.IsName(record.Name))
        {
            return $"'{Clip.To(record.Name, Names.MaxName)}' with id '{Clip.To(record.Id, Names.MaxName)}' is not a valid "
                + $"node: its name and id may contain only letters, digits and ._- (at most {Names.MaxName})";
        }

        if (record.Member.Length > 0 && !MemberId.TryParse(record.Member, out _))
        {
            return $"'{Clip.To(record.Member, Names.MaxName)}' is not a valid member id; expected 1 to 16 hexadecimal digits "
                + "other than 0, or nothing for an observer";
        }

        return ValidateReport(record.Address, record.Datacenter, record.Version)
            ?? ValidateGroup(record.Group)
            ?? TagSet.From(record.Tags).Validate()
            ?? ValidateRole(record.Role)
            ?? ValidateCertificate(record.Certificate)
            ?? ValidateSealingKey(record.SealingKey);
    }

    internal static string? ValidateReport(string address, string datacenter, string version)
    {
        if (address.Length is 0 or > Limits.AddressCharacters || !address.Contains(':'))
        {
            return $"'{Clip.To(address, Limits.AddressCharacters)}' is not a valid peer address; expected HOST:PORT of the peer port";
        }

        return (datacenter.Length > 0 && !Names.IsName(datacenter)) || version.Length > Names.MaxName
            ? $"datacenter '{Clip.To(datacenter, Names.MaxName)}' or version '{Clip.To(version, Names.MaxName)}' is not "
                + $"valid; a datacenter has letters, digits and ._-, both at most {Names.MaxName} characters"
            : null;
    }

    internal static string? ValidateGroup(string group) =>
        group.Length == 0 || Names.IsName(group)
            ? null
            : $"'{Clip.To(group, Names.MaxName)}' is not a valid group name; use letters, digits and ._- (at most {Names.MaxName})";

    internal static string? ValidateRole(string role) =>
        EnumNames.TryParseRole(role, out _)
            ? null
            : $"'{Clip.To(role, Names.MaxName)}' is not a valid role; expected auto, voter, observer or witness";

    internal static string? ValidateCertificate(CertificateRecord? certificate) =>
        certificate is not null
        && Names.IsHex(certificate.Serial, 1, MaxSerial)
        && certificate.KeyHash.Length == HashBytes
        && certificate.Der.Length is > 0 and <= Limits.BlobBytes
        && certificate.NotAfterMs is >= 0 and <= Limits.MaxTimeMs
            ? null
            : $"the command contains no valid certificate: a serial of 1 to {MaxSerial} hexadecimal digits, a key hash of "
                + $"{HashBytes} bytes, at most {Limits.BlobBytes} bytes of DER and an expiry time are needed";

    internal static string? ValidateSealingKey(ByteString key) =>
        key.Length <= Limits.BlobBytes ? null : $"the sealing key has {key.Length} bytes, at most {Limits.BlobBytes} are allowed";

    internal static Certificate CertificateOf(CertificateRecord record) =>
        new(record.Serial.ToLowerInvariant(), record.KeyHash, record.Der, record.NotAfterMs);

    internal static MemberId MemberOf(string text) => MemberId.TryParse(text, out var member) ? member : MemberId.None;

    /// <summary>
    /// Creates a node from a validated protobuf record. The record's tags count as reported by the node itself.
    /// </summary>
    internal static Node NodeOf(NodeRecord record, NodeState state, LogIndex index) =>
        new()
        {
            Id = new NodeId(record.Id),
            Name = record.Name,
            Address = record.Address,
            Member = MemberOf(record.Member),
            State = state,
            Role = EnumNames.TryParseRole(record.Role, out var role) ? role : NodeRole.Auto,
            Datacenter = record.Datacenter,
            Group = record.Group,
            Tags = TagSet.Empty,
            ReportedTags = TagSet.From(record.Tags),
            Version = record.Version,
            CommandVersion = record.CommandVersion,
            Certificate = CertificateOf(record.Certificate),
            SealingKey = record.SealingKey,
            Transitions = 0,
            Changed = index,
        };

    private static CertificateRecord ToProto(Certificate certificate) =>
        new()
        {
            Serial = certificate.Serial,
            KeyHash = certificate.KeyHash,
            Der = certificate.Der,
            NotAfterMs = certificate.NotAfterMs,
        };
}
