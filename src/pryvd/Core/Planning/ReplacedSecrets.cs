using System.Security.Cryptography;
using System.Text;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>A changed secret of a compose project gets a new key with a numeric suffix, so that older versions keep their value.</summary>
public static class ReplacedSecrets
{
    /// <summary>The hash by which a client asks whether a value is stored.</summary>
    public static string HashOf(string value) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(value)));

    /// <summary>Returns the keys that no spec uses although a spec uses another value of the same secret.</summary>
    /// <param name="keys">The secrets that were stored from the project's files. An operator's own secrets are never replaced.</param>
    public static IReadOnlyList<string> FindUnused(IEnumerable<string> keys, IEnumerable<ComponentSpec> specs)
    {
        var used = KeysOf(specs);
        var names = used.Select(SecretNames.WithoutSuffix).ToHashSet(StringComparer.Ordinal);
        return [.. keys.Where(key => !used.Contains(key) && names.Contains(SecretNames.WithoutSuffix(key)))];
    }

    /// <summary>
    /// An old record of a project does not list its secrets. Returns the keys under which earlier versions of the project
    /// used the secrets that its files have now.
    /// </summary>
    public static IEnumerable<string> FindEarlier(IEnumerable<string> keys, IEnumerable<ComponentSpec> history) =>
        KeysOf(history).Where(key => keys.Any(other => SecretNames.WithoutSuffix(other) == SecretNames.WithoutSuffix(key)));

    private static HashSet<string> KeysOf(IEnumerable<ComponentSpec> specs) =>
        specs
            .SelectMany(spec => UnsetVariables.KeysOf(spec.WithAllParts()))
            .SelectMany(item => item.Names)
            .ToHashSet(StringComparer.Ordinal);
}
