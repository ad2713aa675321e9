using Pryvd.Model.Components;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Pryvd.Model.Fields;

/// <summary>Any string. An unquoted number or boolean is accepted as a string.</summary>
internal sealed record TextShape(string Meaning) : Shape
{
    public override string Expected => Meaning;

    public override bool Fits(YamlNode node) => node is YamlText { IsNothing: false };

    public override JsonObject Schema() => new() { ["type"] = new JsonArray("string", "number", "boolean") };
}

/// <summary>An executable and its arguments in one string. No shell is involved, so shell syntax is rejected.</summary>
internal sealed partial record CommandShape : Shape
{
    private const string ByShell = "[sh, -c, '...']";

    public override string Expected => "a program with its arguments";

    public override bool Fits(YamlNode node) => node is YamlText { IsNothing: false };

    public override IEnumerable<ShapeFault> Check(YamlNode node)
    {
        var text = ((YamlText)node).Value;
        var problem = ShellWords.Split(text) switch
        {
            null => "this command has an unclosed quote",
            { Words: [] } or { Words: [['-', ..], ..] } => "this command names no program: write it as one string, or as one list of arguments",
            { Dropped: { Length: > 0 } rest } => $"'{Clip.To(rest, 64)}' needs a shell, but commands run without one: write {ByShell}",
            _ => Expansion().Match(text) is { Success: true } found ? $"'{found.Value}' needs a shell, but commands run without one: write ${{NAME}} for a variable, or {ByShell}" : null,
        };
        return problem is null ? [] : [new ShapeFault(node.At, problem)];
    }

    public override JsonObject Schema() => new() { ["type"] = "string" };

    [GeneratedRegex(@"\$(\(|[A-Za-z_]\w*)|`")]
    private static partial Regex Expansion();
}

/// <summary>An integer. Quotes are allowed, because the meaning is unambiguous.</summary>
internal sealed record NumberShape(long Least, long Most) : Shape
{
    public override string Expected => string.Create(CultureInfo.InvariantCulture, $"a whole number from {Least} to {Most}");

    public override bool Fits(YamlNode node) => node is YamlText text && TryRead(text.Value, out var value) && value >= Least && value <= Most;

    public override JsonObject Schema() => new()
    {
        ["type"] = new JsonArray("integer", "string"), ["minimum"] = Least, ["maximum"] = Most, ["pattern"] = "^[0-9]+$",
    };

    public static bool TryRead(string text, out long value) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
}

internal sealed record FlagShape : Shape
{
    public override string Expected => "true or false";

    public override bool Fits(YamlNode node) => node is YamlText { Value: "true" or "false" };

    public override JsonObject Schema() => new() { ["enum"] = new JsonArray(true, false, "true", "false") };
}

internal sealed record WordShape(IReadOnlyList<string> Words) : Shape
{
    public override string Expected => string.Join(" or ", Words);

    public override bool Fits(YamlNode node) => node is YamlText text && Words.Contains(text.Value, StringComparer.Ordinal);

    public override JsonObject Schema() => new() { ["enum"] = new JsonArray([.. Words.Select(word => (JsonNode)word)]) };
}

internal sealed record HostShape : Shape
{
    private const string Pattern = @"^[A-Za-z0-9.\-]{1,253}(:[0-9]{1,5})?$|^\[[0-9A-Fa-f:.]+\](:[0-9]{1,5})?$";

    public override string Expected => "a host name with an optional port, such as www.example.com";

    public override bool Fits(YamlNode node) => node is YamlText text && Regex.IsMatch(text.Value, Pattern, RegexOptions.CultureInvariant);

    public override JsonObject Schema() => new() { ["type"] = "string", ["pattern"] = Pattern };
}

internal sealed record ModeShape : Shape
{
    public override string Expected => "permissions in octal, such as 0640";

    public override bool Fits(YamlNode node) => node is YamlText text && FileSpec.ReadMode(text.Value) is not null;

    public override JsonObject Schema() => new() { ["type"] = new JsonArray("integer", "string"), ["pattern"] = "^0?[0-7]{3}$" };
}

internal sealed record TimeShape : Shape
{
    public override string Expected => "a duration with its unit, such as 500ms, 10s, 5m, 1h";

    public override bool Fits(YamlNode node) => node is YamlText text && Quantities.TryMilliseconds(text.Value, out _);

    public override JsonObject Schema() => new() { ["type"] = "string", ["pattern"] = Quantities.TimePattern };
}

internal sealed record SizeShape : Shape
{
    public override string Expected => "a size with its unit, such as 256MiB, 2GiB";

    public override bool Fits(YamlNode node) => node is YamlText text && Quantities.TryBytes(text.Value, out _);

    public override JsonObject Schema() => new() { ["type"] = "string", ["pattern"] = Quantities.SizePattern };
}

internal sealed record CpuShape : Shape
{
    public override string Expected => "cores (2, 0.5) or millicores (500m)";

    public override bool Fits(YamlNode node) => node is YamlText text && Quantities.TryCpuMillis(text.Value, out _);

    public override JsonObject Schema() => new()
    {
        ["anyOf"] = new JsonArray(new JsonObject { ["type"] = "number", ["minimum"] = 0 }, new JsonObject { ["type"] = "string", ["pattern"] = Quantities.CpuPattern }),
    };
}
