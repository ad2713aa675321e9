using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Pryv.Consensus;

namespace Pryvd.Model.Rows;

/// <summary>
/// Reads many rows of the 'vars' table quickly, because building a JSON document for each row would dominate startup time. Fields
/// are read in the order in which <see cref="VarRow"/> writes them. Equal scopes and equal actors are shared between rows instead
/// of being allocated again.
/// </summary>
public sealed class VarRowReader
{
    private byte[] _scopeText = [];
    private VarScope _scope;
    private Actor _actor = new("", -1, 0);

    /// <exception cref="RowDamageException">The row is corrupt.</exception>
    public ExtraVar Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        try
        {
            return Read(ReadName(key), row);
        }
        catch (Exception damage) when (damage is JsonException or InvalidOperationException or FormatException)
        {
            throw new RowDamageException($"row '{Encoding.UTF8.GetString(key)}' is damaged ({damage.Message})");
        }
    }

    private ExtraVar Read(VarName name, ReadOnlySpan<byte> row)
    {
        var reader = new Utf8JsonReader(row);
        Expect(ref reader, JsonTokenType.StartObject);
        var item = new ExtraVar
        {
            Name = name,
            Deleted = TryReadField(ref reader, "deleted"u8),
            Sealed = TryReadField(ref reader, "sealed"u8) ? ByteString.CopyFrom(reader.GetBytesFromBase64()) : ByteString.Empty,
            Value = TryReadField(ref reader, "json"u8) ? ReadValue(ref reader, row) : default,
            Version = Next(ref reader, "version"u8).GetInt64(),
            OldestVersion = Next(ref reader, "oldest_version"u8).GetInt64(),
            Index = new LogIndex(Next(ref reader, "index"u8).GetInt64()),
            TimeMs = Next(ref reader, "time_ms"u8).GetInt64(),
            Actor = ReadActor(ref reader),
        };
        Expect(ref reader, JsonTokenType.EndObject);
        return reader.Read() ? throw new FormatException("unexpected data after the end of the row") : item;
    }

    private VarName ReadName(ReadOnlySpan<byte> key)
    {
        var colon = key.IndexOf((byte)':');
        var scope = key[..Math.Max(0, colon)];
        if (!scope.SequenceEqual(_scopeText) || scope.IsEmpty)
        {
            _scope = VarScope.TryParse(Encoding.UTF8.GetString(scope), out var found)
                ? found
                : throw new FormatException("its key is not a variable name");
            _scopeText = scope.ToArray();
        }

        return new VarName(_scope, Encoding.UTF8.GetString(key[(colon + 1)..]));
    }

    /// <summary>Returns the raw JSON of the value at the reader's position.</summary>
    private static Utf8Text ReadValue(ref Utf8JsonReader reader, ReadOnlySpan<byte> row)
    {
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return new Utf8Text(row[start..(int)reader.BytesConsumed].ToArray());
    }

    /// <summary>
    /// Advances to the value of an optional field. If another field comes next, returns false and leaves the reader unchanged.
    /// </summary>
    private static bool TryReadField(ref Utf8JsonReader reader, ReadOnlySpan<byte> name)
    {
        var before = reader;
        Expect(ref reader, JsonTokenType.PropertyName);
        if (reader.ValueTextEquals(name))
        {
            return reader.Read();
        }

        reader = before;
        return false;
    }

    private Actor ReadActor(ref Utf8JsonReader reader)
    {
        Next(ref reader, "actor"u8);
        var node = Text(ref reader, "node"u8);
        var actor = new Actor(node, Next(ref reader, "uid"u8).GetInt32(), Next(ref reader, "pid"u8).GetInt32());
        Expect(ref reader, JsonTokenType.EndObject);
        return _actor = actor == _actor ? _actor : actor;
    }

    private static string Text(ref Utf8JsonReader reader, ReadOnlySpan<byte> name) =>
        Next(ref reader, name).GetString() ?? throw new FormatException($"{Encoding.UTF8.GetString(name)} is null");

    private static ref Utf8JsonReader Next(ref Utf8JsonReader reader, ReadOnlySpan<byte> name)
    {
        Expect(ref reader, JsonTokenType.PropertyName);
        if (!reader.ValueTextEquals(name))
        {
            throw new FormatException($"expected the field {Encoding.UTF8.GetString(name)}");
        }

        reader.Read();
        return ref reader;
    }

    private static void Expect(ref Utf8JsonReader reader, JsonTokenType expected)
    {
        if (!reader.Read() || reader.TokenType != expected)
        {
            throw new FormatException($"expected {expected}");
        }
    }
}
