using Pryvd.Model.Networking;

namespace Pryvd.Model.Components;

/// <summary>The host names of a part within its instance's network.</summary>
internal static class ServiceNames
{
    /// <summary>The name <c>tasks.web</c> resolves to all containers of <c>web</c>, as in Docker Swarm.</summary>
    public const string TasksPrefix = "tasks.";

    /// <summary>198.19.0.0/16, which is reserved for benchmarks. These addresses never leave the client's container.</summary>
    private const uint BalancedRange = 0xC613_0000;

    private const int BalancedPrefixBits = 16;

    /// <summary>Returns the address that spreads connections over the containers of the part with the given address.</summary>
    public static Ipv4 BalancedAddress(Ipv4 first) => new(BalancedRange | (first.Value & ushort.MaxValue));

    public static bool IsBalanced(string address) =>
        Ipv4.Parse(address)?.SharesPrefix(new Ipv4(BalancedRange), BalancedPrefixBits) == true;

    public static IEnumerable<string> All(ProcessSpec part) => part.Names.Prepend(part.Name).Distinct(StringComparer.Ordinal);
}
