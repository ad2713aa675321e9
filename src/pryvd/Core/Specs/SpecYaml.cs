using System.Text;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs;

/// <summary>Prints a component file that is easy to read and edit. Short lists go on one line, and scripts are YAML blocks.</summary>
internal sealed class SpecYaml
{
    private const int MaxLineLength = 120;

    private readonly StringBuilder _text = new();

    private SpecYaml(YamlMap document) => Write(document, "", "");

    /// <summary>Applying the result yields the same spec.</summary>
    public static string Format(ComponentSpec spec) => Format(SpecYamlWriter.ToYaml(spec));

    public static string Format(YamlMap document) => new SpecYaml(document)._text.ToString();

    /// <summary>Formats a value in YAML flow style: <c>{http: /health, every: 5s}</c>.</summary>
    public static string FormatInline(YamlNode? value) =>
        value switch
        {
            null => "",
            YamlText { IsPlain: true } plain => plain.Value,
            YamlText text => YamlQuoting.Format(text.Value),
            YamlList list => $"[{string.Join(", ", list.Items.Select(FormatInline))}]",
            YamlMap { IsFlow: true } map => $"{{ {FormatEntries(map)} }}",
            YamlMap map => $"{{{FormatEntries(map)}}}",
            _ => throw new ArgumentOutOfRangeException(nameof(value)),
        };

    private static string FormatEntries(YamlMap map) =>
        string.Join(", ", map.Entries.Select(entry => $"{FormatInline(entry.Key)}: {FormatInline(entry.Value)}"));

    /// <param name="first">Replaces the indentation of the first key, which in a list follows a dash.</param>
    private void Write(YamlMap map, string indent, string first)
    {
        for (var i = 0; i <= map.Entries.Count; i++)
        {
            foreach (var (_, comment) in map.Comments.Where(item => item.Before == i))
            {
                Line($"{indent}# {InOneLine(comment)}");
            }

            if (i < map.Entries.Count)
            {
                var (key, value) = map.Entries[i];
                Write(i == 0 ? first : indent, key, value, $"{indent}  ");
            }
        }
    }

    private void Write(string indent, YamlText key, YamlNode value, string inner)
    {
        var name = $"{YamlQuoting.Format(key.Value)}:";
        switch (value)
        {
            case YamlText text when !text.IsPlain || text.Value.Contains('\n', StringComparison.Ordinal):
                Scalar(indent + name, text.Value, inner, key.Comment);
                break;
            case YamlList list when list.Items.All(item => item is YamlText):
                var items = list.Items.Cast<YamlText>().ToList();
                var flow = $"{name} [{string.Join(", ", items.Select(item => YamlQuoting.Format(item.Value)))}]";
                var isShort = flow.Length <= MaxLineLength && !items.Exists(item => IsBlock(item.Value));
                Line(indent + (isShort ? flow : name), key.Comment);
                foreach (var item in isShort ? [] : items)
                {
                    Scalar($"{inner}-", item.Value, $"{inner}  ", "");
                }

                break;
            case YamlList list when list.Items.All(item => item is YamlMap { IsFlow: false, Entries.Count: > 0 }):
                Line(indent + name, key.Comment);
                list.Items.Cast<YamlMap>().ToList().ForEach(item => Write(item, $"{inner}  ", $"{inner}- "));
                break;
            case YamlMap map when !map.IsFlow || $"{name} {FormatInline(map)}".Length > MaxLineLength:
                Line(indent + (map.Entries.Count > 0 ? name : $"{name} {{}}"), key.Comment);
                Write(map, inner, inner);
                break;
            default:
                Line($"{indent}{name} {FormatInline(value)}", key.Comment);
                break;
        }
    }

    private void Scalar(string start, string value, string inner, string comment)
    {
        if (!IsBlock(value))
        {
            Line($"{start} {YamlQuoting.Format(value)}", comment);
            return;
        }

        var ending = value switch
        {
            [.., '\n', '\n'] => "+",
            [.., '\n'] => "",
            _ => "-",
        };
        Line($"{start} |{ending}", comment);
        foreach (var line in (ending == "-" ? value : value[..^1]).Split('\n'))
        {
            Line(line.Length == 0 ? "" : inner + line);
        }
    }

    /// <summary>Whether the value has several lines and can be written as a YAML block scalar without changing it.</summary>
    private static bool IsBlock(string value) =>
        value.Contains('\n', StringComparison.Ordinal)
        && value[0] is not (' ' or '\n')
        && !value.Any(c => IsBreak(c) && c is not ('\n' or '\t'))
        && !value.Contains("\n\t", StringComparison.Ordinal);

    private static bool IsBreak(char c) => char.IsControl(c) || c is '\u2028' or '\u2029' or '\ufeff';

    private static string InOneLine(string comment) => string.Concat(comment.Select(c => IsBreak(c) ? ' ' : c));

    private void Line(string content, string comment = "") =>
        _text.Append(content).Append(comment.Length > 0 ? $"  # {InOneLine(comment)}" : "").Append('\n');
}
