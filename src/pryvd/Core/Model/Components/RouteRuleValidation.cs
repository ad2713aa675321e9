using System.Text.RegularExpressions;
using Pryvd.Model.Networking;

namespace Pryvd.Model.Components;

/// <summary>Validates <see cref="RouteRules"/>. Their values become part of a configuration that all namespaces share.</summary>
internal static partial class RouteRuleValidation
{
    private const int MaxLogins = 50;
    private const int MaxNetworks = 200;
    private const int MaxHeaders = 16;

    /// <summary>nginx's table of gRPC headers has no room for a much longer name.</summary>
    private const int MaxHeaderLength = 40;

    /// <summary>The proxy removes each spelling of a header with '-' and '_', and each word doubles their number.</summary>
    private const int MaxHeaderWords = 5;

    /// <summary>The proxy sets these itself, or they describe the connection.</summary>
    private static readonly string[] ReservedHeaders =
    [
        "connection",
        "content-length",
        "expect",
        "host",
        "keep-alive",
        "te",
        "transfer-encoding",
        "upgrade",
        "x-forwarded-for",
        "x-forwarded-host",
        "x-forwarded-prefix",
        "x-forwarded-proto",
        "x-real-ip",
    ];

    /// <summary>Returns what is wrong with the rules of a route, or null.</summary>
    public static string? FindError(RouteSpec route)
    {
        var rules = route.Rules;
        if (rules == RouteRules.None)
        {
            return null;
        }

        if (route.IsPrivate || route.Redirect.Length > 0 || HostPattern.IsPerUser(route.Host))
        {
            return "a private route, a redirect or a route for each user cannot have login, allow, forward_auth or strip_prefix";
        }

        if (rules.StripsPrefix && route.Path.Length == 0)
        {
            return $"'strip_prefix' removes the route's path, and this route has none; name one, as in {route.Host}/api";
        }

        return FindLoginError(rules.Login) ?? FindAllowError(rules.Allow) ?? FindAuthError(route);
    }

    /// <summary>The message never has the entry, which may be a password.</summary>
    private static string? FindLoginError(IReadOnlyList<string> logins)
    {
        if (logins.Count > MaxLogins)
        {
            return $"'login' has more than {MaxLogins} users; use 'forward_auth' for that many";
        }

        return logins.All(Login().IsMatch)
            ? null
            : "each entry of 'login' must be USER:HASH, as 'htpasswd -nB USER' prints it. "
                + "The cost of bcrypt can be at most 10, because the proxy computes it for each request";
    }

    private static string? FindAllowError(IReadOnlyList<string> networks)
    {
        if (networks.Count > MaxNetworks)
        {
            return $"'allow' has more than {MaxNetworks} entries; list larger networks";
        }

        return networks.FirstOrDefault(network => !AddressRange.IsValid(network)) is { } invalid
            ? $"'{Clip.To(invalid, 64)}' in 'allow' is not an address or a network, such as 192.0.2.7 or 10.0.0.0/8"
            : null;
    }

    private static string? FindAuthError(RouteSpec route)
    {
        if (route.Rules.ForwardAuth is not { } auth)
        {
            return null;
        }

        if (!SpecRules.IsHostName(auth.Host) || auth.Route == route.Host + route.Path)
        {
            return "'route' of forward_auth must name the route of the authentication service, such as auth.example.com";
        }

        if (!AuthPath().IsMatch(auth.Path))
        {
            return $"'{Clip.To(auth.Path, 64)}' is not a valid path for forward_auth, such as /api/authz/forward-auth";
        }

        if (auth.Headers.Count > MaxHeaders)
        {
            return $"forward_auth has more than {MaxHeaders} headers; list only those that the service reads";
        }

        return auth.Headers.FirstOrDefault(header => !MayBeCopied(header)) is { } invalid
            ? $"forward_auth cannot set the header '{Clip.To(invalid, 64)}'. It must have at most {MaxHeaderLength} characters in "
                + $"{MaxHeaderWords} words of letters and digits, joined by -, and the proxy must not set it itself"
            : null;
    }

    private static bool MayBeCopied(string header) =>
        header.Length <= MaxHeaderLength
        && header.Split('-') is { Length: <= MaxHeaderWords } words
        && words.All(word => word.Length > 0 && word.All(char.IsAsciiLetterOrDigit))
        && !words[0].Equals("pryvd", StringComparison.OrdinalIgnoreCase)
        && !ReservedHeaders.Contains(header, StringComparer.OrdinalIgnoreCase);

    // Matches the hashes bcrypt, Apache's MD5, SHA-crypt with its default rounds, and SHA-1. nginx skips a line that begins with #.
    [GeneratedRegex(
        @"^[A-Za-z0-9._@+-]{1,64}:(\$2[aby]\$(0[4-9]|10)\$[./A-Za-z0-9]{53}|\$(apr1|5|6)\$[./A-Za-z0-9]{1,16}\$[./A-Za-z0-9]{22,86}|\{SHA\}[+/A-Za-z0-9]{27}=)\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Login();

    [GeneratedRegex(@"^/[A-Za-z0-9._~/?&=%:,@+-]{0,255}\z", RegexOptions.CultureInvariant)]
    private static partial Regex AuthPath();
}
