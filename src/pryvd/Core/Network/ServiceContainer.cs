using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>A running container that has its own address, as the agent knows it.</summary>
/// <param name="IsAlternate">Whether it runs in its part's alternate slot.</param>
internal sealed record ServiceProcess(Assignment Assignment, int Pid, bool IsAlternate, bool Serves);

/// <summary>The network settings of a container, as its engine reports them.</summary>
/// <param name="Hosts">Its initial hosts entries within the subnet. A program may remember them for as long as it runs.</param>
internal sealed record ContainerEndpoint(
    Ipv4 Address,
    int PrefixBits,
    ILookup<string, Ipv4> Hosts,
    IReadOnlyList<PortBinding> Ports
)
{
    /// <summary>The node's address in the container's network.</summary>
    public Ipv4? Gateway { get; init; }

    public string Mac { get; init; } = "";
}

/// <summary>A port that the engine publishes.</summary>
/// <param name="Host">The node's address on which the port is open, or empty for all addresses.</param>
internal sealed record PortBinding(string Protocol, string Host, int Number, int Inside);

internal sealed record ServiceContainer(ServiceProcess Process, ContainerEndpoint Endpoint)
{
    public Assignment Assignment => Process.Assignment;

    public Ipv4 Address => Endpoint.Address;
}
