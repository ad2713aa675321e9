using System.Globalization;
using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Wire = Pryv.Internal.V1;

namespace Pryvd.Commands;

/// <summary>
/// A row of the requests table, which holds the reply to a request. The key starts with the log index at which the request id was
/// created, so that rows sort by age.
/// </summary>
public static class RequestRow
{
    public static string Key(RequestId id) => Key(id, stackalloc char[RowKey.BufferLength]).ToString();

    public static ReadOnlySpan<char> Key(RequestId id, Span<char> buffer) =>
        RowKey.Write(buffer, $"{id.CreatedAt.Value:D19}:{id.Digits}");

    public static RequestId IdOf(string key)
    {
        var colon = key.IndexOf(':');
        return colon > 0 && long.TryParse(key.AsSpan(0, colon), NumberStyles.None, CultureInfo.InvariantCulture, out var madeAt)
            ? new RequestId(key[(colon + 1)..], new LogIndex(madeAt))
            : throw new RowDamageException($"row '{key}' of requests does not have a valid request id as its key");
    }

    public static Wire.CommandReply Read(string key, string json) => RowReader.Read(key, json, row => new Wire.CommandReply
        {
            Code = row.OptionalText("code") is { Length: > 0 } code ? code : ReplyCodes.Ok,
            Message = row.OptionalText("message"),
            Index = row.Number("index"),
            Versions = { row.Numbers("versions") },
            Node = row.OptionalBytes("node") is { IsEmpty: false } node ? Wire.NodeRecord.Parser.ParseFrom(node) : null,
        });

    /// <summary>
    /// Serializes a reply. Omits the default values that nearly all replies have: code ok, no message and no node. The bytes are
    /// valid until the scratch buffer is reused.
    /// </summary>
    public static ReadOnlySpan<byte> Write(Wire.CommandReply reply, CanonicalJson scratch) =>
        scratch
            .Clear()
            .OptionalText("code", reply.Code == ReplyCodes.Ok ? "" : reply.Code)
            .OptionalText("message", reply.Message)
            .Number("index", reply.Index)
            .Numbers("versions", reply.Versions)
            .OptionalBytes("node", reply.Node?.ToByteString() ?? ByteString.Empty)
            .Close();
}
