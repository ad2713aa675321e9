using System.Net;
using Pryvd.Identity;
using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>
/// Validates the variables that are used in the configuration of the HTTPS proxies. One bad value makes nginx reject its whole
/// configuration. nginx would then ignore all later route changes and fail at its next start.
/// </summary>
internal static class FrontDoorVars
{
    /// <summary>Returns an error message, or null if the value is valid or the proxies do not use the variable.</summary>
    public static string? Validate(string key, string json) =>
        key switch
        {
            "https.pem" or "https.previous.pem" when ServerPem.Validate(ExtraVar.Unquote(json)) is { } error =>
                $"{key} was not changed, because {error}. The value must contain the certificate, its chain and its key "
                    + "in PEM format.",
            "https.behind" when !ExtraVar.Unquote(json).Split(' ', StringSplitOptions.RemoveEmptyEntries).All(IsNetwork) =>
                $"{key} was not changed: the value must be addresses or networks, separated by spaces, such as 10.0.0.0/8.",
            _ => null,
        };

    private static bool IsNetwork(string text) => IPAddress.TryParse(text, out _) || IPNetwork.TryParse(text, out _);
}
