namespace Pryvd.Cli.Setup;

/// <summary>The features of the cluster that new machines must be ready for.</summary>
/// <param name="HasNetwork">Whether the private network is on, or is about to be.</param>
/// <param name="ProxyPorts">The ports on which the proxy listens. Empty without HTTPS.</param>
/// <param name="HasNameServer">Whether the nodes answer for a delegated name.</param>
internal sealed record NodeRequirements(bool HasNetwork, IReadOnlyList<int> ProxyPorts, bool HasNameServer)
{
    public static readonly NodeRequirements None = new(HasNetwork: false, [], HasNameServer: false);

    /// <summary>A witness serves no visitors, now or later.</summary>
    public NodeRequirements ForWitness => None with { HasNetwork = HasNetwork, MayServe = false };

    /// <summary>Whether the machine may get a proxy or a name server later.</summary>
    public bool MayServe { get; private init; } = true;
}
