using Pryvd.Model.Schema;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pryvd.Specs.Yaml;

/// <summary>
/// Reads YAML documents event by event, so that depth and node count are bounded and every value has a position. Aliases and tags
/// are allowed only in compose files. Reading stops at the first syntax error.
/// </summary>
internal sealed class YamlTreeReader
{
    /// <summary>Maximum file length. The limit also bounds the parse time, which is quadratic in the nesting depth.</summary>
    public const int MaxCharacters = 512 * 1024;

    public const int MaxDocuments = 64;

    public const int MaxNodes = 65_536;

    private readonly int _maxDepth = 8;
    private readonly YamlAliases? _aliases;
    private readonly YamlParser _parser;
    private readonly List<YamlNode> _documents = [];
    private readonly string _text;
    private readonly string? _source;
    private int _nodes;

    private YamlTreeReader(string text, bool hasAliases, string? source)
    {
        (_text, _source) = (text, source);
        _parser = new YamlParser(text);
        if (hasAliases)
        {
            (_maxDepth, _aliases) = (16, new YamlAliases());
        }
    }

    /// <summary>Returns the non-empty documents, or the first error.</summary>
    /// <param name="file">The file name, used in the error.</param>
    /// <param name="hasAliases">Whether to support aliases, merge keys and tags, as in compose files.</param>
    /// <param name="source">
    /// The file name to record in the source position of each value. Used if this file is referenced by another file.
    /// </param>
    public static (IReadOnlyList<YamlNode> Documents, SpecFault? Fault) Read(
        string file,
        string text,
        bool hasAliases = false,
        string? source = null
    )
    {
        var reader = new YamlTreeReader(text, hasAliases, source);
        try
        {
            reader.ReadDocuments();
            return (reader._documents, null);
        }
        catch (YamlStructureException fault)
        {
            return ([], new SpecFault(file, fault.At.Line, fault.At.Column, fault.Message));
        }
        catch (YamlException e)
        {
            return ([], new SpecFault(file, Number(e.Start.Line), Number(e.Start.Column), $"invalid YAML: {e.Message}"));
        }
    }

    private void ReadDocuments()
    {
        if (_text.Length > MaxCharacters)
        {
            throw new YamlStructureException(
                new SourcePosition(1, 1),
                $"the file has {_text.Length} characters, but the limit is {MaxCharacters}. Put components into separate files"
            );
        }

        _parser.Consume<StreamStart>();
        while (!_parser.TryConsume<StreamEnd>(out _))
        {
            _parser.Consume<DocumentStart>();
            var document = ReadNode(1);
            _parser.Consume<DocumentEnd>();
            if (document is YamlText { IsNull: true })
            {
                continue;
            }

            _documents.Add(
                _documents.Count < MaxDocuments
                    ? document
                    : throw new YamlStructureException(
                        document.At,
                        $"there are more than {MaxDocuments} documents; put components into separate files"
                    )
            );
        }
    }

    private YamlNode ReadNode(int depth)
    {
        var current = _parser.Current ?? throw new YamlStructureException(new SourcePosition(1, 1), "a value is missing");
        var at = PositionOf(current.Start);
        if (depth > _maxDepth)
        {
            throw new YamlStructureException(at, $"this is nested more than {_maxDepth} levels deep");
        }

        Count(1, at);
        if (_aliases is null && current is AnchorAlias or NodeEvent { Tag.IsEmpty: false } or NodeEvent { Anchor.IsEmpty: false })
        {
            throw new YamlStructureException(
                at,
                "tags (!), anchors (&) and aliases (*) are not supported here; write the value out"
            );
        }

        var before = _nodes;
        var node = current switch
        {
            Scalar scalar => ReadText(scalar, at),
            SequenceStart => ReadList(at, depth),
            MappingStart => ReadMap(at, depth),
            AnchorAlias alias => ReadAlias(alias, at),
            _ => throw new YamlStructureException(at, "a value is missing"),
        };
        if (current is NodeEvent { Anchor: { IsEmpty: false } anchor })
        {
            _aliases!.Add(anchor.Value, node, _nodes - before);
        }

        return current is NodeEvent { Tag: { IsEmpty: false, Value: { } tag } } && YamlTags.Merging.Contains(tag)
            ? node with
            {
                Tag = tag,
            }
            : node;
    }

    private void Count(int values, SourcePosition at)
    {
        _nodes += values;
        if (_nodes > MaxNodes)
        {
            throw new YamlStructureException(at, $"the file contains more than {MaxNodes} values");
        }
    }

    /// <summary>
    /// Reads an alias. All nodes that the alias expands to count against the node limit, because a few aliases can expand to
    /// gigabytes.
    /// </summary>
    private YamlNode ReadAlias(AnchorAlias alias, SourcePosition at)
    {
        _parser.MoveNext();
        var (node, values) = _aliases!.Find(alias.Value.Value)
            ?? throw new YamlStructureException(at, $"there is no anchor &{alias.Value.Value} before this alias");
        Count(values, at);
        return node;
    }

    private YamlText ReadText(Scalar scalar, SourcePosition at)
    {
        _parser.MoveNext();
        var isPlain = scalar.Style == ScalarStyle.Plain && (scalar.Tag.IsEmpty || scalar.Tag.Value != YamlTags.Text);
        return new YamlText(
            at,
            _aliases is not null && isPlain && scalar.Value is "Null" or "NULL" ? "null" : scalar.Value,
            isPlain
        );
    }

    private YamlList ReadList(SourcePosition at, int depth)
    {
        _parser.MoveNext();
        var items = new List<YamlNode>();
        while (!_parser.TryConsume<SequenceEnd>(out _))
        {
            items.Add(ReadNode(depth + 1));
        }

        return new YamlList(at, items);
    }

    private YamlMap ReadMap(SourcePosition at, int depth)
    {
        _parser.MoveNext();
        var entries = new List<KeyValuePair<YamlText, YamlNode>>();
        var keys = new HashSet<string>(StringComparer.Ordinal);
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            if (ReadNode(depth + 1) is not YamlText key)
            {
                throw new YamlStructureException(at, "a key must be a string");
            }

            if (!keys.Add(key.Value))
            {
                throw new YamlStructureException(key.At, $"duplicate key '{key.Value}'; keep only one");
            }

            entries.Add(KeyValuePair.Create(key, ReadNode(depth + 1)));
        }

        var map = new YamlMap(at, entries);
        return _aliases is null
            ? map
            : YamlAliases.Merged(map)
                ?? throw new YamlStructureException(at, "<< requires an alias of a map, or a list of such aliases");
    }

    private SourcePosition PositionOf(Mark mark) => new(Number(mark.Line), Number(mark.Column)) { File = _source };

    private static int Number(long position) => (int)Math.Clamp(position, 1, int.MaxValue);

    private sealed class YamlStructureException(SourcePosition at, string message) : Exception(message)
    {
        public SourcePosition At { get; } = at;
    }
}
