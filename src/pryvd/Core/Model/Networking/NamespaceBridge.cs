using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Networking;

/// <summary>
/// Names the bridge of an instance that is outside the default namespace or has an internal service. The firewall recognizes the
/// instance by this name, which is known before a container starts, and which a container cannot forge as it could an address.
/// </summary>
internal static class NamespaceBridge
{
    public const string Prefix = "pryvdn";

    /// <summary>The prefix in the default namespace.</summary>
    public const string InternalPrefix = "pryvdi";

    private const int MaxInterfaceName = 15;

    /// <summary>Returns null if the engine chooses the name.</summary>
    public static string? NameOf(InstanceId instance, bool hasInternal = false)
    {
        var isInNamespace = NamespaceName.IsQualified(instance.Component);
        if (!isInNamespace && !hasInternal)
        {
            return null;
        }

        var hash = Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes($"{instance.Parent}")));
        return ((isInNamespace ? Prefix : InternalPrefix) + hash)[..MaxInterfaceName];
    }
}
