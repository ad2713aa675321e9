using System.Text.Json;
using Pryvd.Model.Alerts;
using static Pryvd.Model.JsonFields;

namespace Pryvd.Model.Receivers;

/// <summary>
/// Parses the value of a <c>pryvd.notify.NAME</c> variable. The value is validated before it is encrypted, while it is still
/// readable.
/// </summary>
public static class ReceiverJson
{
    private const int MaxNames = 100;

    private const int MaxHeaders = 32;

    private static readonly string[] TypeKeys = [.. Enum.GetNames<ReceiverType>().Select(name => name.ToLowerInvariant())];
    private static readonly string[] MailKeys = ["server", "user", "password", "from"];
    private static readonly string[] Filters = ["components", "groups", "kinds"];
    private static readonly string[] Keys = [.. TypeKeys, .. MailKeys, "headers", "body", "addresses", .. Filters];

    /// <summary>Returns an error message to print after the variable's key, or null if the value is a valid receiver.</summary>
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
    public static ReceiverSetting Read(string name, string json)
    {
        using var document = JsonDocument.Parse(json);
        var value = document.RootElement;
        var type = TypeKeys.Single(type => value.TryGetProperty(type, out _));
        var target =
            type == "command"
                ? value.GetProperty(type).EnumerateArray().Select(argument => argument.GetString()!).ToList()
                : [Text(value, type)];
        return new ReceiverSetting
        {
            Name = name,
            Type = Enum.Parse<ReceiverType>(type, ignoreCase: true),
            To = target[0],
            Arguments = target[1..],
            AddressesOf = Text(value, "addresses"),
            Server = Text(value, "server"),
            User = Text(value, "user"),
            Password = Text(value, "password"),
            From = Text(value, "from"),
            Headers = value.TryGetProperty("headers", out var headers)
                ? headers
                    .EnumerateObject()
                    .ToDictionary(header => header.Name, header => header.Value.GetString()!, StringComparer.OrdinalIgnoreCase)
                : new Dictionary<string, string>(),
            Body = value.TryGetProperty("body", out var body) ? body.GetRawText() : "",
            Components = ReadStrings(value, "components"),
            Groups = ReadStrings(value, "groups"),
            Kinds = ReadStrings(value, "kinds"),
        };
    }

    private static string? Validate(JsonElement value) =>
        value.ValueKind != JsonValueKind.Object
            ? """must be an object, such as {"mail": "ops@example.com", "server": "smtp.example.com"} or {"slack": "https://hooks.slack.com/..."}"""
            : ValidateKeys(value, Keys)
                ?? ValidateDestination(value)
                ?? ValidateMail(value)
                ?? ValidateHttp(value)
                ?? ValidateAddresses(value)
                ?? ValidateFilters(value);

    private static string? ValidateAddresses(JsonElement value)
    {
        if (!value.TryGetProperty("addresses", out _))
        {
            return null;
        }

        if (!IsText(value, "addresses") || !Names.IsName(Text(value, "addresses").TrimStart('_')))
        {
            return "needs \"proxy\" or the name of a project as 'addresses'";
        }

        return value.TryGetProperty("command", out _) && !Filters.Any(key => value.TryGetProperty(key, out _))
            ? null
            : "has 'addresses', which needs a 'command' and no filters";
    }

    private static string? ValidateDestination(JsonElement value)
    {
        var presentTypes = TypeKeys.Where(type => value.TryGetProperty(type, out _)).ToList();
        return presentTypes.Count != 1
            ? $"needs one of {string.Join(", ", TypeKeys)}; it has {(presentTypes.Count == 0 ? "none" : string.Join(" and ", presentTypes))}"
            : presentTypes[0] switch
            {
                "mail" => IsText(value, "mail")
                && Text(value, "mail").Split(',').All(address => address.Contains('@', StringComparison.Ordinal))
                    ? null
                    : "needs addresses as 'mail', such as \"ops@example.com\"",
                "command" => IsCommand(value.GetProperty("command"))
                    ? null
                    : $"needs a list as 'command': the absolute path of a program, and at most {MaxArguments - 1} arguments",
                var type => IsText(value, type)
                && IsUrl(Text(value, type))
                && Uri.TryCreate(Text(value, type), UriKind.Absolute, out _)
                    ? null
                    : $"needs an address that begins with http:// or https:// as '{type}'",
            };
    }

    private static string? ValidateMail(JsonElement value)
    {
        if (MailKeys.FirstOrDefault(key => value.TryGetProperty(key, out _)) is not { } first)
        {
            return null;
        }

        if (!value.TryGetProperty("mail", out _))
        {
            return $"has '{first}', which is for mail only";
        }

        if (MailKeys.FirstOrDefault(key => value.TryGetProperty(key, out _) && !IsText(value, key)) is { } empty)
        {
            return $"needs a string as '{empty}'";
        }

        if (value.TryGetProperty("from", out _) && !Text(value, "from").Contains('@', StringComparison.Ordinal))
        {
            return "needs an address as 'from'";
        }

        return value.TryGetProperty("user", out _) != value.TryGetProperty("password", out _)
            ? "needs 'user' and 'password' together"
            : null;
    }

    private static string? ValidateHttp(JsonElement value)
    {
        var isWeb = !value.TryGetProperty("mail", out _) && !value.TryGetProperty("command", out _);
        if (value.TryGetProperty("body", out _) && !value.TryGetProperty("http", out _))
        {
            return "has 'body', which is for 'http' only";
        }

        if (!value.TryGetProperty("headers", out var headers))
        {
            return null;
        }

        if (!isWeb)
        {
            return "has 'headers', which are for web requests only";
        }

        if (
            headers.ValueKind != JsonValueKind.Object
            || headers.EnumerateObject().Count() > MaxHeaders
            || !headers.EnumerateObject().All(header => Names.IsName(header.Name) && IsText(headers, header.Name))
        )
        {
            return """needs strings as 'headers', such as {"Authorization": "Bearer ..."}""";
        }

        var distinctCount = headers.EnumerateObject().DistinctBy(header => header.Name, StringComparer.OrdinalIgnoreCase).Count();
        return distinctCount < headers.EnumerateObject().Count() ? "has a header twice" : null;
    }

    private static string? ValidateFilters(JsonElement value)
    {
        if (Filters.FirstOrDefault(key => value.TryGetProperty(key, out var names) && !IsNames(names)) is { } invalidKey)
        {
            return $"needs a list of names as '{invalidKey}', such as [\"web\"]";
        }

        if (Filters.FirstOrDefault(key => value.TryGetProperty("alive", out _) && value.TryGetProperty(key, out _)) is { } filter)
        {
            return $"has '{filter}' for 'alive', which only sends heartbeats and cannot be filtered";
        }

        if (ReadStrings(value, "kinds").FirstOrDefault(kind => !NoticeKinds.AllNames.Contains(kind)) is { } unknown)
        {
            return $"has the kind '{Clip.To(unknown, 32)}', which is not one of {string.Join(", ", NoticeKinds.AllNames)}";
        }

        return null;
    }

    private static bool IsNames(JsonElement names) =>
        names.ValueKind == JsonValueKind.Array
        && names.GetArrayLength() is > 0 and <= MaxNames
        && names.EnumerateArray().All(name => name.ValueKind == JsonValueKind.String && Names.IsName(name.GetString()!));

    private static IReadOnlyList<string> ReadStrings(JsonElement value, string key) =>
        value.TryGetProperty(key, out var list) ? [.. list.EnumerateArray().Select(item => item.GetString()!)] : [];
}
