using System.Globalization;
using System.Text;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs;

/// <summary>
/// Writes a component file in a layout that is easy to read and edit. Short lists go on one line, scripts are written as YAML
/// blocks, and comments show where the user must decide something.
/// </summary>
internal sealed class ComponentFileWriter
{
    private const int MaxLineLength = 120;
    private const string Yes = "true";

    private readonly StringBuilder _text = new();
    private string _indent = "";
    private string _next = "";

    public override string ToString() => _text.ToString();

    /// <summary>Writes a string entry with an optional trailing comment. Nothing is written if the value is null.</summary>
    public void Add(string key, string? value, string comment = "")
    {
        if (value is not null)
        {
            Scalar($"{YamlQuoting.Format(key)}: ", value, comment);
        }
    }

    public void Add(string key, int value, string comment = "") =>
        Line($"{YamlQuoting.Format(key)}: {value.ToString(CultureInfo.InvariantCulture)}", comment);

    /// <summary>Writes a number or a quantity, which needs no quotes.</summary>
    public void AddUnquoted(string key, string? value)
    {
        if (value is not null)
        {
            Line($"{key}: {value}", "");
        }
    }

    public void Add(string key, bool value, string comment = "") => Line($"{key}: {(value ? "true" : "false")}", comment);

    public void Add(string key, IReadOnlyList<string> items, string comment = "")
    {
        var inOneLine = $"{key}: [{string.Join(", ", items.Select(YamlQuoting.Format))}]";
        if (inOneLine.Length <= MaxLineLength && !items.Any(IsBlock))
        {
            Line(inOneLine, comment);
            return;
        }

        Group(key, () => items.ToList().ForEach(word => Scalar("- ", word, "")), comment);
    }

    /// <summary>
    /// Writes a map on one line, such as <c>{ part: web, port: 80 }</c>, or as a block if it is too long. The value "true" is
    /// written as a Boolean.
    /// </summary>
    public void Add(string key, IEnumerable<(string Key, string Value)> entries) =>
        Map(key, entries.Select(entry => (entry.Key, entry.Value == Yes ? Yes : YamlQuoting.Format(entry.Value))));

    /// <summary>Writes a map. A key with several values is written with a list of those values.</summary>
    public void Add(string key, ILookup<string, string> entries) =>
        Map(key, entries.Select(same => (same.Key, OneOrList([.. same.Select(YamlQuoting.Format)]))));

    private static string OneOrList(IReadOnlyList<string> values) =>
        values is [var only] ? only : $"[{string.Join(", ", values)}]";

    private void Map(string key, IEnumerable<(string Key, string Value)> formatted)
    {
        var all = formatted.Select(entry => (Key: YamlQuoting.Format(entry.Key), entry.Value)).ToList();
        var inOneLine =
            $"{YamlQuoting.Format(key)}: {{ {string.Join(", ", all.Select(entry => $"{entry.Key}: {entry.Value}"))} }}";
        if (inOneLine.Length <= MaxLineLength)
        {
            Line(inOneLine, "");
            return;
        }

        Group(YamlQuoting.Format(key), () => all.ForEach(entry => Line($"{entry.Key}: {entry.Value}", "")));
    }

    /// <summary>Writes a key with nested entries.</summary>
    public void Group(string key, Action content, string comment = "")
    {
        Line($"{key}:", comment);
        Indented(content);
    }

    /// <summary>Writes a list item that is a map.</summary>
    public void Item(Action content)
    {
        _next = "- ";
        Indented(content);
    }

    public void Comment(string comment) => Line("", comment);

    private void Indented(Action content)
    {
        _indent += "  ";
        content();
        _indent = _indent[2..];
    }

    private void Scalar(string start, string value, string comment)
    {
        if (!IsBlock(value))
        {
            Line(start + YamlQuoting.Format(value), comment);
            return;
        }

        var ending = "-";
        if (value.EndsWith("\n\n", StringComparison.Ordinal))
        {
            ending = "+";
        }
        else if (value.EndsWith('\n'))
        {
            ending = "";
        }

        Line($"{start}|{ending}", comment);
        var lines = (ending == "-" ? value : value[..^1]).Split('\n');
        Indented(() => lines.ToList().ForEach(line => _text.Append(line.Length == 0 ? "" : _indent + line).Append('\n')));
    }

    /// <summary>Whether the value has several lines and can be written as a YAML block scalar without changing it.</summary>
    private static bool IsBlock(string value) =>
        value.Contains('\n', StringComparison.Ordinal)
        && value[0] is not (' ' or '\n')
        && !value.Any(c => IsBreak(c) && c is not ('\n' or '\t'))
        && !value.Contains("\n\t", StringComparison.Ordinal);

    private static bool IsBreak(char c) => char.IsControl(c) || c is '\u2028' or '\u2029' or '\ufeff';

    private void Line(string content, string comment)
    {
        var indent = _next.Length > 0 ? _indent[_next.Length..] + _next : _indent;
        _next = "";
        _text.Append(indent).Append(content);
        if (comment.Length > 0)
        {
            _text.Append(content.Length > 0 ? "  # " : "# ").Append(string.Concat(comment.Select(c => IsBreak(c) ? ' ' : c)));
        }

        _text.Append('\n');
    }
}
