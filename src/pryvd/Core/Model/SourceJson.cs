using System.Text.Json;
using static Pryvd.Model.JsonFields;

namespace Pryvd.Model;

/// <summary>
/// Parses the value of a <c>pryvd.discovery.NAME</c> variable. The accepted values may change only with a new cluster version.
/// </summary>
public static class SourceJson
{
    private const int DefaultIntervalMs = 60_000;
    private const int MinIntervalMs = 1_000;
    private const int MaxIntervalMs = 7 * 86_400_000;
    private const int MaxRules = 32;

    private static readonly string[] Kinds = ["file", "http", "dns", "command"];
    private static readonly string[] Keys = [.. Kinds, "server", "every", "commission"];
    private static readonly string[] RuleKeys = ["name", "tag", "group", "tags"];

    /// <summary>
    /// Returns an error message to print after the variable's key, or null if the value defines a valid discovery source.
    /// </summary>
    public static string? Validate(string json)
    {
        using var document = JsonDocument.Parse(json);
        try
        {
            return Validate(document.RootElement);
        }
        catch (InvalidOperationException)
        {
            // JSON can encode a lone surrogate, which is not valid Unicode text.
            return "contains a string that is not valid Unicode";
        }
    }

    /// <summary>Parses a value that has already been validated.</summary>
    public static SourceSetting Read(string name, string json, long version)
    {
        using var document = JsonDocument.Parse(json);
        var source = document.RootElement;
        var kind = Kinds.Single(kind => source.TryGetProperty(kind, out _));
        return new SourceSetting
        {
            Name = name,
            Kind = Enum.Parse<SourceKind>(kind, ignoreCase: true),
            Location =
                kind == "command"
                    ? [.. source.GetProperty(kind).EnumerateArray().Select(word => word.GetString()!)]
                    : [Text(source, kind)],
            Server = Text(source, "server"),
            IntervalMs = Quantities.TryMilliseconds(Text(source, "every"), out var every) ? every : DefaultIntervalMs,
            Rules = source.TryGetProperty("commission", out var rules) ? [.. rules.EnumerateArray().Select(ReadRule)] : [],
            Version = version,
        };
    }

    private static string? Validate(JsonElement source) =>
        source.ValueKind != JsonValueKind.Object
            ? """must be an object, such as {"file": "/etc/pryvd/machines", "every": "1m"}"""
            : ValidateKeys(source, Keys) ?? ValidateLocation(source) ?? ValidateInterval(source) ?? ValidateRules(source);

    private static CommissionRule ReadRule(JsonElement rule) =>
        new(
            Text(rule, "name"),
            Text(rule, "tag"),
            Text(rule, "group"),
            rule.TryGetProperty("tags", out var tags) ? TagsOf(tags) : TagSet.Empty
        );

    private static string? ValidateLocation(JsonElement source)
    {
        var presentKinds = Kinds.Where(kind => source.TryGetProperty(kind, out _)).ToList();
        if (presentKinds.Count != 1)
        {
            return $"needs one of {string.Join(", ", Kinds)}; it has {(presentKinds.Count == 0 ? "none" : string.Join(" and ", presentKinds))}";
        }

        if (source.TryGetProperty("server", out _) && (presentKinds[0] != "dns" || !IsText(source, "server")))
        {
            return "may have 'server' only with 'dns', and it must be the IP of a name server, or IP:PORT";
        }

        return presentKinds[0] switch
        {
            "file" when !IsText(source, "file") || Text(source, "file")[0] != '/' => "needs an absolute path as 'file'",
            "http" when !IsText(source, "http") || !IsUrl(Text(source, "http")) =>
                "needs an address that begins with http:// or https:// as 'http'",
            "dns" when !IsText(source, "dns") || !Names.IsName(Text(source, "dns")) =>
                "needs the name of SRV records as 'dns', such as _pryvd._tcp.example.com",
            "command" when !IsCommand(source.GetProperty("command")) =>
                $"needs a list as 'command': the absolute path of a program, and at most {MaxArguments - 1} arguments",
            _ => null,
        };
    }

    private static string? ValidateInterval(JsonElement source) =>
        !source.TryGetProperty("every", out _)
        || (
            IsText(source, "every")
            && Quantities.TryMilliseconds(Text(source, "every"), out var every)
            && every is >= MinIntervalMs and <= MaxIntervalMs
        )
            ? null
            : "needs a duration from 1s to 7d for 'every', such as 30s or 5m";

    private static string? ValidateRules(JsonElement source)
    {
        if (!source.TryGetProperty("commission", out var rules))
        {
            return null;
        }

        return rules.ValueKind != JsonValueKind.Array || rules.GetArrayLength() > MaxRules
            ? $"needs a list of at most {MaxRules} rules as 'commission'"
            : rules.EnumerateArray().Select(ValidateRule).FirstOrDefault(error => error is not null);
    }

    private static string? ValidateRule(JsonElement rule)
    {
        if (rule.ValueKind != JsonValueKind.Object)
        {
            return """needs rules such as {"name": "web-*", "group": "web"} in 'commission'""";
        }

        if (ValidateKeys(rule, RuleKeys) is { } error)
        {
            return "in a rule of 'commission' " + error;
        }

        if (RuleKeys.Take(3).FirstOrDefault(key => rule.TryGetProperty(key, out _) && !IsText(rule, key)) is { } empty)
        {
            return $"needs a string as '{empty}' in a rule of 'commission'";
        }

        if (Text(rule, "group") is { Length: > 0 } group && !Names.IsName(group))
        {
            return $"has the group '{Clip.To(group, Names.MaxName)}' in 'commission'; a group has letters, digits and ._- (at most {Names.MaxName})";
        }

        if (!rule.TryGetProperty("tags", out var tags))
        {
            return null;
        }

        if (
            tags.ValueKind != JsonValueKind.Object
            || tags.EnumerateObject().Any(tag => tag.Value.ValueKind != JsonValueKind.String)
        )
        {
            return """needs strings as 'tags' in a rule of 'commission', such as {"disk": "ssd"}""";
        }

        return TagsOf(tags).Validate() is { } tagError ? "has a rule in 'commission' in which " + tagError : null;
    }

    private static TagSet TagsOf(JsonElement tags) =>
        TagSet.From(tags.EnumerateObject().Select(tag => KeyValuePair.Create(tag.Name, tag.Value.GetString()!)));
}
