using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>A changed secret of a compose project gets a new key with a numeric suffix, so that older versions keep their value.</summary>
public static partial class ReplacedSecrets
{
    /// <summary>The hash by which a client asks whether a value is stored.</summary>
    public static string HashOf(string value) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(value)));

    /// <summary>Returns the keys that no spec uses although a spec uses another value of the same secret.</summary>
    public static IReadOnlyList<string> FindUnused(IEnumerable<string> keys, IEnumerable<ComponentSpec> specs)
    {
        var used = specs.SelectMany(UnsetVariables.KeysOf).SelectMany(item => item.Names).ToHashSet(StringComparer.Ordinal);
        var names = used.Select(WithoutSuffix).ToHashSet(StringComparer.Ordinal);
        return [.. keys.Where(key => !used.Contains(key) && names.Contains(WithoutSuffix(key)))];
    }

    private static string WithoutSuffix(string key) => Suffix().Replace(key, "");

    [GeneratedRegex("_[0-9]+$", RegexOptions.CultureInvariant)]
    private static partial Regex Suffix();
}
