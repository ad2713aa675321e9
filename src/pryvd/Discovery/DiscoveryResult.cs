using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>The result of querying a discovery source.</summary>
/// <param name="Machines">The machines, with unique names.</param>
/// <param name="Error">Why the list could not be read, in whole or in part. If empty, the list is complete and machines that
/// are not in it count as missing.</param>
public sealed record DiscoveryResult(IReadOnlyList<Machine> Machines, string Error)
{
    public static DiscoveryResult Failed(string error) => new([], error);
}
