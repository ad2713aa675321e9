using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>Any string. An unquoted number or boolean is accepted as a string.</summary>
internal sealed record StringSchema(string Meaning) : ValueSchema
{
    public override string Expected => Meaning;

    public override bool Matches(YamlNode node) => node is YamlText { IsNull: false };

    public override JsonObject ToJsonSchema() => new() { ["type"] = new JsonArray("string", "number", "boolean") };
}

/// <summary>An executable and its arguments in one string. No shell is involved, so shell syntax is rejected.</summary>
internal sealed partial record CommandSchema : ValueSchema
{
    private const string ShellExample = "[sh, -c, '...']";

    public override string Expected => "a program with its arguments";

    public override bool Matches(YamlNode node) => node is YamlText { IsNull: false };

    public override IEnumerable<SchemaError> Check(YamlNode node)
    {
        var text = ((YamlText)node).Value;
        var error = SplitCommand.Split(text) switch
        {
            null => "this command has an unclosed quote",
            { Arguments: [] } or { Arguments: [['-', ..], ..] } =>
                "this command names no program: write it as one string, or as one list of arguments",
            { Remainder: { Length: > 0 } rest } =>
                $"'{Clip.To(rest, 64)}' needs a shell, but commands run without one: write {ShellExample}",
            _ => Expansion().Match(text) is { Success: true } found
                ? $"'{found.Value}' needs a shell, but commands run without one: write ${{NAME}} for a variable, or {ShellExample}"
                : null,
        };
        return error is null ? [] : [new SchemaError(node.At, error)];
    }

    public override JsonObject ToJsonSchema() => new() { ["type"] = "string" };

    [GeneratedRegex(@"\$(\(|[A-Za-z_]\w*)|`")]
    private static partial Regex Expansion();
}

/// <summary>An integer. Quotes are allowed, because the meaning is unambiguous.</summary>
internal sealed record NumberSchema(int Min, int Max) : ValueSchema
{
    public override string Expected => string.Create(CultureInfo.InvariantCulture, $"a whole number from {Min} to {Max}");

    public override bool Matches(YamlNode node) =>
        node is YamlText text && Read(text.Value) is { } value && value >= Min && value <= Max;

    public override JsonObject ToJsonSchema() =>
        new()
        {
            ["type"] = new JsonArray("integer", "string"),
            ["minimum"] = Min,
            ["maximum"] = Max,
            ["pattern"] = "^[0-9]+$",
        };

    /// <summary>Returns null if the text is not a number.</summary>
    public static int? Read(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? value : null;
}

internal sealed record BooleanSchema : ValueSchema
{
    public override string Expected => "true or false";

    public override bool Matches(YamlNode node) =>
        node is YamlText text && Read(text.Value) is not null && (text.IsPlain || text.Value.All(char.IsAsciiLetterLower));

    /// <summary>Returns null if the text is not a Boolean of YAML 1.2.</summary>
    public static bool? Read(string text) =>
        text switch
        {
            "true" or "True" or "TRUE" => true,
            "false" or "False" or "FALSE" => false,
            _ => null,
        };

    public override JsonObject ToJsonSchema() => new() { ["enum"] = new JsonArray(true, false, "true", "false") };
}

internal sealed record KeywordSchema(IReadOnlyList<string> Keywords) : ValueSchema
{
    public override string Expected => string.Join(" or ", Keywords);

    public override bool Matches(YamlNode node) => node is YamlText text && Keywords.Contains(text.Value, StringComparer.Ordinal);

    public override JsonObject ToJsonSchema() =>
        new() { ["enum"] = new JsonArray([.. Keywords.Select(keyword => (JsonNode)keyword)]) };
}

internal sealed record HostSchema : ValueSchema
{
    private const string Pattern = @"^[A-Za-z0-9.\-]{1,253}(:[0-9]{1,5})?$|^\[[0-9A-Fa-f:.]+\](:[0-9]{1,5})?$";

    public override string Expected => "a host name with an optional port, such as www.example.com";

    public override bool Matches(YamlNode node) =>
        node is YamlText text && Regex.IsMatch(text.Value, Pattern, RegexOptions.CultureInvariant);

    public override JsonObject ToJsonSchema() => new() { ["type"] = "string", ["pattern"] = Pattern };
}

internal sealed record FileModeSchema : ValueSchema
{
    public override string Expected => "permissions in octal, such as 0640";

    public override bool Matches(YamlNode node) => node is YamlText text && FileSpec.ParseMode(text.Value) is not null;

    public override JsonObject ToJsonSchema() =>
        new() { ["type"] = new JsonArray("integer", "string"), ["pattern"] = "^0?[0-7]{3}$" };
}

internal sealed record DurationSchema : ValueSchema
{
    public override string Expected => "a duration with its unit, such as 500ms, 10s, 5m, 1h";

    public override bool Matches(YamlNode node) => node is YamlText text && Quantities.TryMilliseconds(text.Value, out _);

    public override JsonObject ToJsonSchema() => new() { ["type"] = "string", ["pattern"] = Quantities.TimePattern };
}

internal sealed record SizeSchema : ValueSchema
{
    public override string Expected => "a size with its unit, such as 256MiB, 2GiB";

    public override bool Matches(YamlNode node) => node is YamlText text && Quantities.TryBytes(text.Value, out _);

    public override JsonObject ToJsonSchema() => new() { ["type"] = "string", ["pattern"] = Quantities.SizePattern };
}

internal sealed record CpuSchema : ValueSchema
{
    public override string Expected => "cores (2, 0.5) or millicores (500m)";

    public override bool Matches(YamlNode node) => node is YamlText text && Quantities.TryCpuMillis(text.Value, out _);

    public override JsonObject ToJsonSchema() =>
        new()
        {
            ["anyOf"] = new JsonArray(
                new JsonObject { ["type"] = "number", ["minimum"] = 0 },
                new JsonObject { ["type"] = "string", ["pattern"] = Quantities.CpuPattern }
            ),
        };
}
