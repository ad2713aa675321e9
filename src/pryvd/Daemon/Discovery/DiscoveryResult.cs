using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>The result of querying a discovery source.</summary>
/// <param name="Machines">The machines, with unique names.</param>
/// <param name="Error">
/// Why the machine list could not be read completely. If there is no error, the list is complete, and known machines that it
/// omits count as missing.
/// </param>
public sealed record DiscoveryResult(IReadOnlyList<Machine> Machines, string Error)
{
    public static DiscoveryResult Failed(string error) => new([], error);
}
