using Pryvd.Hosting;

namespace Pryvd.Cli.Setup;

/// <summary>A machine that is being set up.</summary>
/// <param name="User">The account that logs in with ssh.</param>
internal sealed record NewNode(RemoteMachine Machine, string User, MachineSurvey Survey)
{
    public string Name => Survey.NodeName;

    /// <summary>The address at which all other machines reach this one. Null until the ports have been checked.</summary>
    public HostAndPort? Peer { get; set; }
}
