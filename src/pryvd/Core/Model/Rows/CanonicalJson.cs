using System.Text;

namespace Pryvd.Model.Rows;

/// <summary>
/// Writes one JSON object in a byte-stable format, escaping only the characters that JSON requires. The bytes are hashed into the
/// state digest, so System.Text.Json is not used: its escaping depends on the library version.
/// </summary>
public sealed class CanonicalJson
{
    private byte[] _buffer = new byte[384];
    private int _length;
    private bool _needsComma;

    public CanonicalJson() => Append('{');

    /// <summary>Starts a new object, reusing the buffer.</summary>
    public CanonicalJson Clear()
    {
        (_length, _needsComma) = (0, false);
        Append('{');
        return this;
    }

    public CanonicalJson Text(string name, ReadOnlySpan<char> value)
    {
        Name(name);
        Quoted(value);
        return this;
    }

    /// <summary>Omits the field if the value is empty.</summary>
    public CanonicalJson OptionalText(string name, ReadOnlySpan<char> value) => value.IsEmpty ? this : Text(name, value);

    public CanonicalJson Number(string name, long value)
    {
        Name(name);
        Digits(value);
        return this;
    }

    /// <summary>Omits the field if the value is 0.</summary>
    public CanonicalJson OptionalNumber(string name, long value) => value == 0 ? this : Number(name, value);

    public CanonicalJson Flag(string name, bool value) => Json(name, value ? "true" : "false");

    /// <summary>Starts a nested object. All fields written until <see cref="EndObject"/> go into that object.</summary>
    public CanonicalJson BeginObject(string name)
    {
        Name(name);
        Append('{');
        _needsComma = false;
        return this;
    }

    public CanonicalJson EndObject()
    {
        Append('}');
        _needsComma = true;
        return this;
    }

    /// <summary>Writes the bytes as Base64.</summary>
    public CanonicalJson Bytes(string name, Google.Protobuf.ByteString value) => Text(name, value.ToBase64());

    /// <summary>Writes the bytes as Base64, or omits the field if there are none.</summary>
    public CanonicalJson OptionalBytes(string name, Google.Protobuf.ByteString value) =>
        value.IsEmpty ? this : Bytes(name, value);

    /// <summary>Writes raw JSON unchanged, or omits the field if the text is empty.</summary>
    public CanonicalJson Json(string name, string json)
    {
        if (json.Length > 0)
        {
            Name(name);
            Utf8(json);
        }

        return this;
    }

    /// <summary>Writes raw UTF-8 JSON unchanged, or omits the field if the text is empty.</summary>
    public CanonicalJson Json(string name, Utf8Text json)
    {
        if (!json.IsEmpty)
        {
            Name(name);
            Reserve(json.Bytes.Length);
            json.Bytes.CopyTo(_buffer.AsSpan(_length));
            _length += json.Bytes.Length;
        }

        return this;
    }

    public CanonicalJson Null(string name) => Json(name, "null");

    public CanonicalJson Object(string name, CanonicalJson value)
    {
        Name(name);
        Object(value);
        return this;
    }

    public CanonicalJson Objects(string name, IEnumerable<CanonicalJson> values) => List(name, values, Object);

    public CanonicalJson Texts(string name, IEnumerable<string> values) => List(name, values, text => Quoted(text));

    public CanonicalJson OptionalTexts(string name, IReadOnlyList<string> values) =>
        values.Count == 0 ? this : Texts(name, values);

    public CanonicalJson Tags(string name, TagSet tags)
    {
        var inner = new CanonicalJson();
        foreach (var (key, value) in tags.Items)
        {
            inner.Text(key, value);
        }

        return Object(name, inner);
    }

    public CanonicalJson Actor(string name, Actor actor) =>
        BeginObject(name).Text("node", actor.Node).Number("uid", actor.Uid).Number("pid", actor.Pid).EndObject();

    public CanonicalJson Numbers(string name, IReadOnlyList<long> values)
    {
        Name(name);
        Append('[');
        for (var i = 0; i < values.Count; i++)
        {
            if (i > 0)
            {
                Append(',');
            }

            Digits(values[i]);
        }

        Append(']');
        return this;
    }

    /// <summary>Closes the object; nothing can be added afterwards.</summary>
    public byte[] End() => Close().ToArray();

    /// <summary>Like <see cref="End"/>, but without copying. The bytes are valid until <see cref="Clear"/>.</summary>
    public ReadOnlySpan<byte> Close()
    {
        Append('}');
        return _buffer.AsSpan(0, _length);
    }

    public string EndText() => Encoding.UTF8.GetString(End());

    private CanonicalJson List<T>(string name, IEnumerable<T> values, Action<T> write)
    {
        Name(name);
        Append('[');
        var isFirst = true;
        foreach (var value in values)
        {
            if (!isFirst)
            {
                Append(',');
            }

            isFirst = false;
            write(value);
        }

        Append(']');
        return this;
    }

    private void Object(CanonicalJson value)
    {
        var bytes = value.End();
        Reserve(bytes.Length);
        bytes.CopyTo(_buffer.AsSpan(_length));
        _length += bytes.Length;
    }

    private void Name(string name)
    {
        if (_needsComma)
        {
            Append(',');
        }

        _needsComma = true;
        Quoted(name);
        Append(':');
    }

    private void Quoted(ReadOnlySpan<char> value)
    {
        Append('"');
        var rest = value;
        for (var special = rest.IndexOfAny(Special); special >= 0; special = rest.IndexOfAny(Special))
        {
            Utf8(rest[..special]);
            Escape(rest[special]);
            rest = rest[(special + 1)..];
        }

        Utf8(rest);
        Append('"');
    }

    private static readonly System.Buffers.SearchValues<char> Special = System.Buffers.SearchValues.Create(
        "\"\\" + string.Concat(Enumerable.Range(0, 0x20).Select(code => (char)code))
    );

    private void Escape(char character)
    {
        switch (character)
        {
            case '"':
                Utf8("\\\"");
                break;
            case '\\':
                Utf8("\\\\");
                break;
            default:
                Utf8("\\u" + ((int)character).ToString("x4", System.Globalization.CultureInfo.InvariantCulture));
                break;
        }
    }

    private void Digits(long value)
    {
        Reserve(20);
        System.Buffers.Text.Utf8Formatter.TryFormat(value, _buffer.AsSpan(_length), out var written);
        _length += written;
    }

    private void Utf8(ReadOnlySpan<char> text)
    {
        Reserve(text.Length * 3);
        _length += Encoding.UTF8.GetBytes(text, _buffer.AsSpan(_length));
    }

    private void Append(char ascii)
    {
        Reserve(1);
        _buffer[_length++] = (byte)ascii;
    }

    private void Reserve(int more)
    {
        if (_buffer.Length - _length < more)
        {
            Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, _length + more));
        }
    }
}
