using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Hosting;

/// <summary>The built-in component file that provides HTTPS. Its source is examples/https/https.yaml.</summary>
internal static class FrontDoorFile
{
    public const string Name = "https.yaml";
    public const string Proxy = "proxy";
    public const string Certificates = "certificates";

    /// <summary>
    /// The cluster variable in which 'https enable' stores the <see cref="Fingerprint"/> of its components. A different
    /// fingerprint later means that an operator has changed them.
    /// </summary>
    public const string FingerprintKey = "https.builtin";

    public static readonly IReadOnlyList<string> Components = [Proxy, Certificates];

    public static string Read() => ReadResource(Name);

    /// <summary>
    /// Returns the file for a cluster with these versions of pryvd. Nodes before 0.8 lack 'renew-certificates', and get the script of
    /// 0.7. The leader replaces it after the upgrade.
    /// </summary>
    public static string ReadFor(IEnumerable<string> nodeVersions)
    {
        const string separator = "\n---\n";
        var hasOldNode = nodeVersions.Any(text =>
            Version.TryParse(Prerequisite.VersionIn(text), out var version) && version < new Version(0, 8)
        );
        return hasOldNode ? Read().Split(separator)[0] + separator + ReadResource("certificates-0.7.yaml") : Read();
    }

    /// <param name="specs">The component specs as JSON, in the order of <see cref="Components"/>.</param>
    public static string Fingerprint(IEnumerable<string> specs) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', specs))));

    private static string ReadResource(string name)
    {
        using var reader = new StreamReader(typeof(FrontDoorFile).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd().ReplaceLineEndings("\n");
    }
}
