using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Schema;
using Pryvd.Rpc;
using Pryvd.Specs.Yaml;
using Content = Pryv.V1.DocumentValue.ContentOneofCase;

namespace Pryvd.Operations;

/// <summary>Converts between the tree of a component and its message, with the position of each value.</summary>
/// <param name="main">The name of the main compose file.</param>
internal sealed class DocumentCodec(string main)
{
    private const int MaxFileLength = 256;

    private int _values;

    public static DocumentValue Encode(YamlMap document) => Encode(document, new SourcePosition(1, 1));

    /// <exception cref="Grpc.Core.RpcException">The document is malformed or too large.</exception>
    public YamlMap Decode(DocumentValue document) => Read(document) as YamlMap ?? throw Invalid("the document must be a map");

    /// <param name="parent">The position of a value that the file does not have.</param>
    private static DocumentValue Encode(YamlNode node, SourcePosition parent)
    {
        var at = node.At.Line > 0 ? node.At : parent;
        var value = new DocumentValue
        {
            File = at.File ?? "",
            Line = at.Line,
            Column = at.Column,
        };
        switch (node)
        {
            case YamlText { IsPlain: true } text when IsKeyword(text.Value):
                value.Keyword = text.Value;
                break;
            case YamlText text:
                value.Text = text.Value;
                break;
            case YamlList list:
                value.List = new DocumentList { Items = { list.Items.Select(item => Encode(item, at)) } };
                break;
            case YamlMap map:
                var entries = map.Entries.Select(entry => new DocumentEntry
                {
                    Key = Encode(entry.Key, at),
                    Value = Encode(entry.Value, entry.Key.At.Line > 0 ? entry.Key.At : at),
                });
                value.Map = new DocumentMap { Entries = { entries } };
                break;
        }

        return value;
    }

    private static bool IsKeyword(string text) => text is "" or "~" || YamlQuoting.IsKeyword(text);

    private YamlNode Read(DocumentValue? value)
    {
        if (++_values > YamlTreeReader.MaxNodes)
        {
            throw Invalid($"its component has more than {YamlTreeReader.MaxNodes} values. Split the project");
        }

        var at = new SourcePosition(value?.Line ?? 0, value?.Column ?? 0)
        {
            File = value is { File.Length: > 0 } ? Clip.To(value.File, MaxFileLength) : main,
        };
        return value?.ContentCase switch
        {
            Content.Text => new YamlText(at, value.Text, IsPlain: false),
            Content.Keyword when IsKeyword(value.Keyword) => new YamlText(at, value.Keyword, IsPlain: true),
            Content.List => new YamlList(at, [.. value.List.Items.Select(Read)]),
            Content.Map => ReadMap(value.Map, at),
            _ => throw Invalid("each value of the document must be a text, a keyword, a list or a map"),
        };
    }

    private YamlMap ReadMap(DocumentMap map, SourcePosition at)
    {
        var entries = new List<KeyValuePair<YamlText, YamlNode>>();
        var keys = new HashSet<string>(StringComparer.Ordinal);
        foreach (var entry in map.Entries)
        {
            var key = Read(entry.Key) as YamlText ?? throw Invalid("each key of the document must be a text");
            if (!keys.Add(key.Value))
            {
                throw Errors.Invalid(
                    $"{key.At.File}:{key.At.Line}:{key.At.Column}: duplicate key '{Clip.To(key.Value, 64)}'; keep only one"
                );
            }

            entries.Add(KeyValuePair.Create(key, Read(entry.Value)));
        }

        return new YamlMap(at, entries);
    }

    private Grpc.Core.RpcException Invalid(string reason) => Errors.Invalid($"{main}: {reason}.");
}
