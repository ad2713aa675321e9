using Pryvd.Model.Schema;

namespace Pryvd.Specs;

/// <summary>Builds the document of a component. Each value has the position of the imported setting that it comes from.</summary>
internal sealed class ComponentFileWriter
{
    private List<KeyValuePair<YamlText, YamlNode>> _entries = [];
    private List<(int Before, string Text)> _comments = [];
    private List<YamlNode> _items = [];

    /// <summary>The position in the imported file that the next entries get.</summary>
    public SourcePosition At { get; set; } = new(1, 1);

    public YamlMap Document => new(new SourcePosition(1, 1), _entries) { Comments = _comments };

    /// <param name="comment">Printed at the end of the key's line.</param>
    public void Add(string key, YamlNode value, string comment = "") =>
        _entries.Add(KeyValuePair.Create(Text(key) with { Comment = comment }, value with { At = At }));

    /// <summary>Adds nothing if the value is null.</summary>
    public void Add(string key, string? value, string comment = "")
    {
        if (value is not null)
        {
            Add(key, Text(value), comment);
        }
    }

    public void Add(string key, int value, string comment = "") => Add(key, YamlNodes.From(value), comment);

    /// <summary>Adds a number or a quantity, which needs no quotes.</summary>
    public void AddUnquoted(string key, string? value)
    {
        if (value is not null)
        {
            Add(key, new YamlText(At, value, IsPlain: true));
        }
    }

    public void Add(string key, bool value, string comment = "") => Add(key, YamlNodes.From(value), comment);

    public void Add(string key, IReadOnlyList<string> items, string comment = "") => Add(key, List(items), comment);

    /// <summary>Adds a short map, such as <c>{ part: web, port: 80 }</c>. The value "true" is a Boolean.</summary>
    public void Add(string key, IEnumerable<(string Key, string Value)> entries) =>
        Add(key, Flow(entries.Select(entry => (entry.Key, (YamlNode)new YamlText(At, entry.Value, entry.Value == "true")))));

    /// <summary>Adds a short map. A key with several values gets a list.</summary>
    public void Add(string key, ILookup<string, string> entries) =>
        Add(key, Flow(entries.Select(same => (same.Key, same.Count() == 1 ? Text(same.First()) : (YamlNode)List(same)))));

    /// <summary>Adds a map with the entries that <paramref name="content"/> adds, or a list of its <see cref="Item"/>s.</summary>
    public void Group(string key, Action content, string comment = "")
    {
        var (at, outer) = (At, _items);
        _items = [];
        var map = Nested(content);
        At = at;
        Add(key, _items.Count > 0 ? new YamlList(at, _items) : map, comment);
        _items = outer;
    }

    public void Item(Action content) => _items.Add(Nested(content));

    public void Comment(string comment) => _comments.Add((_entries.Count, comment));

    private YamlMap Nested(Action content)
    {
        var (at, entries, comments) = (At, _entries, _comments);
        (_entries, _comments) = ([], []);
        content();
        var map = Document with { At = at };
        (_entries, _comments) = (entries, comments);
        return map;
    }

    private YamlText Text(string value) => new(At, value, IsPlain: false);

    private YamlList List(IEnumerable<string> items) => new(At, [.. items.Select(Text)]);

    private YamlMap Flow(IEnumerable<(string Key, YamlNode Value)> entries) =>
        new(At, [.. entries.Select(entry => KeyValuePair.Create(Text(entry.Key), entry.Value))]) { IsFlow = true };
}
