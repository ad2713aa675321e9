using Grpc.HealthCheck;
using Pryvd.Membership;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace Pryvd.Api;

/// <summary>
/// The standard gRPC health service on the local socket and the peer port. Reports serving while the node is active in its
/// cluster and not shutting down.
/// </summary>
internal sealed class NodeHealth
{
    private readonly NodeHost _host;
    private volatile bool _isStopping;

    public NodeHealth(NodeHost host)
    {
        _host = host;
        host.PhaseChanged += UpdateStatus;
        UpdateStatus();
    }

    public HealthServiceImpl Service { get; } = new();

    /// <summary>Reports not serving from now on, so that callers switch to another node.</summary>
    public void Stop()
    {
        _isStopping = true;
        UpdateStatus();
    }

    private void UpdateStatus() =>
        Service.SetStatus(
            "",
            _host.Phase == NodePhase.Running && !_isStopping ? ServingStatus.Serving : ServingStatus.NotServing
        );
}
