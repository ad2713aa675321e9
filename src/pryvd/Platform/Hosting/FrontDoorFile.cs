using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Hosting;

/// <summary>The built-in component files for HTTPS and for the delegated name. Their source is examples/https.</summary>
internal static class FrontDoorFile
{
    public const string Name = "https.yaml";
    public const string DnsName = "dns.yaml";
    public const string Proxy = Model.Networking.ServingNodes.Proxy;
    public const string Certificates = "certificates";

    /// <summary>
    /// The cluster variable in which 'https enable' stores the <see cref="Fingerprint"/> of its components. A different
    /// fingerprint later means that an operator has changed them.
    /// </summary>
    public const string FingerprintKey = "https.builtin";

    public static readonly IReadOnlyList<string> Components = [Proxy, Certificates];

    public static string Read(string name = Name)
    {
        using var reader = new StreamReader(typeof(FrontDoorFile).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd().ReplaceLineEndings("\n");
    }

    /// <param name="specs">The component specs as JSON, in the order of <see cref="Components"/>.</param>
    public static string Fingerprint(IEnumerable<string> specs) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', specs))));
}
