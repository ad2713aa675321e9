using Pryvd.Hosting;

namespace Pryvd.Cli.Setup;

/// <summary>A machine that is being set up.</summary>
/// <param name="User">The account that logs in with ssh.</param>
internal sealed record NewNode(RemoteMachine Machine, string User, MachineSurvey Survey)
{
    public string Name => Survey.NodeName;

    /// <summary>The address at which all other machines reach this one. Null until the ports have been checked.</summary>
    public HostAndPort? Peer { get; set; }

    /// <summary>Whether the machine was given with --witness.</summary>
    public bool IsWitness { get; init; }

    /// <summary>The machines that cannot connect to this one, which therefore opens the connections to them.</summary>
    public IReadOnlyList<string> HiddenFrom { get; set; } = [];

    /// <summary>The address that the operator gave with --advertise, or null.</summary>
    public HostAndPort? Requested { get; init; }

    /// <summary>The IPv4 addresses to which ssh connects. Behind NAT, the machine itself does not know them.</summary>
    public IReadOnlyList<string> SshAddresses { get; init; } = [];

    /// <summary>Whether the daemon must be told <see cref="Peer"/>, because it would not choose that address by itself.</summary>
    public bool MustAdvertise
    {
        get
        {
            if (Peer is null || (Peer == Survey.Advertise && Survey.ClusterId.Length > 0))
            {
                return false;
            }

            return Requested is not null
                || !Survey.Addresses.Contains(Peer.Host)
                || (Survey.Advertise is null && !Survey.IsDefaultAddress(Peer.Host));
        }
    }
}
