using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>The ports on which the containers of an instance listened when they last ran, as in <c>cache:6379 db:3306,9104</c>.</summary>
public sealed record KnownPorts(string Text)
{
    public static readonly KnownPorts None = new("");

    public static KnownPorts From(IEnumerable<(string Part, IReadOnlyList<int> Ports)> parts) =>
        new(string.Join(' ', parts.Select(item => $"{item.Part}:{string.Join(',', item.Ports)}")));

    public IReadOnlyList<int> For(string part) =>
        [
            .. from entry in Text.Split(' ')
            where entry.StartsWith($"{part}:", StringComparison.Ordinal)
            from word in entry[(part.Length + 1)..].Split(',')
            let port = int.TryParse(word, CultureInfo.InvariantCulture, out var number) ? number : 0
            where port > 0
            select port,
        ];
}
