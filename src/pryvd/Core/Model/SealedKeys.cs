namespace Pryvd.Model;

/// <summary>
/// Names the secrets that are encrypted only because their value came from outside a compose file. Unlike a recognised password,
/// such a value may be an ordinary setting.
/// </summary>
internal static class SealedKeys
{
    public const string Prefix = "sealed.";

    public static bool Includes(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);
}
