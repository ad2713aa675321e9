using System.Text.Json;
using Pryvd.Model.Notices;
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

    private static readonly string[] Forms = [.. Enum.GetNames<ReceiverForm>().Select(name => name.ToLowerInvariant())];
    private static readonly string[] OfMail = ["server", "user", "password", "from"];
    private static readonly string[] Filters = ["components", "groups", "kinds"];
    private static readonly string[] Keys = [.. Forms, .. OfMail, "headers", "body", .. Filters];

    /// <summary>Returns an error message to print after the variable's key, or null if the value is a valid receiver.</summary>
    public static string? Problem(string json)
    {
        using var document = JsonDocument.Parse(json);
        try
        {
            return Problem(document.RootElement);
        }
        catch (InvalidOperationException)
        {
            // JSON can encode a lone surrogate, which is not valid Unicode text.
            return "has a text that is not valid Unicode";
        }
    }

    /// <summary>Parses a value that has already been validated.</summary>
    public static ReceiverSetting Read(string name, string json)
    {
        using var document = JsonDocument.Parse(json);
        var value = document.RootElement;
        var form = Forms.Single(form => value.TryGetProperty(form, out _));
        var words = form == "command" ? value.GetProperty(form).EnumerateArray().Select(word => word.GetString()!).ToList() : [Text(value, form)];
        return new ReceiverSetting
        {
            Name = name,
            Form = Enum.Parse<ReceiverForm>(form, ignoreCase: true),
            To = words[0],
            Arguments = words[1..],
            Server = Text(value, "server"),
            User = Text(value, "user"),
            Password = Text(value, "password"),
            From = Text(value, "from"),
            Headers = value.TryGetProperty("headers", out var headers) ? headers.EnumerateObject().ToDictionary(header => header.Name, header => header.Value.GetString()!, StringComparer.OrdinalIgnoreCase) : new Dictionary<string, string>(),
            Body = value.TryGetProperty("body", out var body) ? body.GetRawText() : "",
            Components = Texts(value, "components"),
            Groups = Texts(value, "groups"),
            Kinds = Texts(value, "kinds"),
        };
    }

    private static string? Problem(JsonElement value) => value.ValueKind != JsonValueKind.Object
        ? """must be an object, such as {"mail": "ops@example.com", "server": "smtp.example.com"} or {"slack": "https://hooks.slack.com/..."}"""
        : KeysProblem(value, Keys) ?? ToProblem(value) ?? MailProblem(value) ?? WebProblem(value) ?? FilterProblem(value);

    private static string? ToProblem(JsonElement value)
    {
        var given = Forms.Where(form => value.TryGetProperty(form, out _)).ToList();
        return given.Count != 1 ? $"needs one of {string.Join(", ", Forms)}; it has {(given.Count == 0 ? "none" : string.Join(" and ", given))}" : given[0] switch
        {
            "mail" => IsText(value, "mail") && Text(value, "mail").Split(',').All(address => address.Contains('@', StringComparison.Ordinal)) ? null : "needs addresses as 'mail', such as \"ops@example.com\"",
            "command" => IsCommand(value.GetProperty("command")) ? null : $"needs a list as 'command': the absolute path of a program, and at most {MaxWords - 1} arguments",
            var form => IsText(value, form) && IsUrl(Text(value, form)) && Uri.TryCreate(Text(value, form), UriKind.Absolute, out _) ? null : $"needs an address that begins with http:// or https:// as '{form}'",
        };
    }

    private static string? MailProblem(JsonElement value)
    {
        if (OfMail.FirstOrDefault(key => value.TryGetProperty(key, out _)) is not { } first)
        {
            return null;
        }

        if (!value.TryGetProperty("mail", out _))
        {
            return $"has '{first}', which is for mail only";
        }

        if (OfMail.FirstOrDefault(key => value.TryGetProperty(key, out _) && !IsText(value, key)) is { } empty)
        {
            return $"needs a text as '{empty}'";
        }

        if (value.TryGetProperty("from", out _) && !Text(value, "from").Contains('@', StringComparison.Ordinal))
        {
            return "needs an address as 'from'";
        }

        return value.TryGetProperty("user", out _) != value.TryGetProperty("password", out _) ? "needs 'user' and 'password' together" : null;
    }

    private static string? WebProblem(JsonElement value)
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

        if (headers.ValueKind != JsonValueKind.Object || headers.EnumerateObject().Count() > MaxHeaders || !headers.EnumerateObject().All(header => Names.IsName(header.Name) && IsText(headers, header.Name)))
        {
            return """needs texts as 'headers', such as {"Authorization": "Bearer ..."}""";
        }

        var distinctCount = headers.EnumerateObject().DistinctBy(header => header.Name, StringComparer.OrdinalIgnoreCase).Count();
        return distinctCount < headers.EnumerateObject().Count() ? "has a header twice" : null;
    }

    private static string? FilterProblem(JsonElement value)
    {
        if (Filters.FirstOrDefault(key => value.TryGetProperty(key, out var names) && !IsNames(names)) is { } wrong)
        {
            return $"needs a list of names as '{wrong}', such as [\"web\"]";
        }

        if (Filters.FirstOrDefault(key => value.TryGetProperty("alive", out _) && value.TryGetProperty(key, out _)) is { } filter)
        {
            return $"has '{filter}' for 'alive', which tells nothing but that all is well";
        }

        if (Texts(value, "kinds").FirstOrDefault(kind => !NoticeKinds.Words.Contains(kind)) is { } unknown)
        {
            return $"has the kind '{Clip.To(unknown, 32)}', which is none of {string.Join(", ", NoticeKinds.Words)}";
        }

        return null;
    }

    private static bool IsNames(JsonElement names) =>
        names.ValueKind == JsonValueKind.Array && names.GetArrayLength() is > 0 and <= MaxNames && names.EnumerateArray().All(name => name.ValueKind == JsonValueKind.String && Names.IsName(name.GetString()!));

    private static IReadOnlyList<string> Texts(JsonElement value, string key) => value.TryGetProperty(key, out var list) ? [.. list.EnumerateArray().Select(item => item.GetString()!)] : [];
}
