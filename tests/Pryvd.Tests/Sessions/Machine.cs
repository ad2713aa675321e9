using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Api;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Operations.Work;
using Pryvd.PeerPort;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;
using Serilog.Events;
using Serilog.Extensions.Logging;

namespace Pryvd.Tests.Sessions;

/// <summary>An in-process node that keeps its folder and peer port across restarts. It has no local socket.</summary>
internal sealed class Machine : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly RecordedLog _log = new();
    private readonly SerilogLoggerFactory _loggers;
    private readonly IPEndPoint _listen = FreePort();
    private readonly string _datacenter;
    private readonly TimeProvider _clock;
    private WebApplication? _peers;
    private IdleAgent? _agent;

    public Machine(string name, string datacenter, TimeProvider? clock = null)
    {
        (Name, _datacenter, _clock) = (name, datacenter, clock ?? TimeProvider.System);
        _loggers = new SerilogLoggerFactory(_log.Log);
        Host = null!;
        Leader = null!;
    }

    public string Name { get; }

    public NodeHost Host { get; private set; }

    public LeaderCalls Leader { get; private set; }

    public bool IsRunning => _peers is not null;

    public IEnumerable<string> Log => _log.Lines;

    public ClusterSession Session => Host.RequireSession();

    public async Task StartAsync()
    {
        Host = new NodeHost(Options(), _clock, _loggers.CreateLogger("pryvd"), () => _agent!.Agent);
        Leader = new LeaderCalls(Host);
        var artifacts = ArtifactStore.Create(Host);
        _agent = new IdleAgent(Host, Leader, artifacts);
        new SessionTasks(Host, Leader, _agent.Agent, () => []).Register();
        new StateServices(Host, Leader, Pryvd.Agent.Artifacts.ArtifactStore.Create(Host), _log.Log).Register();
        _peers = await PeerListener.StartAsync(
            _listen,
            Host,
            Leader,
            artifacts,
            StreamServer.None,
            new NodeHealth(Host),
            _log.Log,
            api: _ => Task.CompletedTask
        );
        await Host.StartAsync();
    }

    /// <summary>Stops the node abruptly, from the point of view of its peers.</summary>
    public async Task StopAsync()
    {
        if (_peers is { } peers)
        {
            _peers = null;
            await peers.DisposeAsync();
            await Host.DisposeAsync();
            await Host.WaitForSessionTasksAsync();
            await _agent!.DisposeAsync();
        }
    }

    public void WipeAllButIdentity()
    {
        foreach (
            var item in Directory.EnumerateFileSystemEntries(_folder.In("data")).Where(i => Path.GetFileName(i) != "identity")
        )
        {
            if (Directory.Exists(item))
            {
                Directory.Delete(item, recursive: true);
            }
            else
            {
                File.Delete(item);
            }
        }
    }

    public async Task SetAsync(string key, string json) =>
        await Leader.CallAsync<WriteReply>(
            "/pryv.v1.Vars/SetVars",
            TestCalls.Set("", key, json),
            Actor,
            DateTime.UtcNow + Within.DefaultTimeout,
            CancellationToken.None
        );

    public async Task<string> TokenAsync(string role)
    {
        var reply = await Leader.CallAsync<CreateTokenReply>(
            "/pryv.v1.Tokens/CreateToken",
            new CreateTokenRequest { Role = role },
            Actor,
            DateTime.UtcNow + Within.DefaultTimeout,
            CancellationToken.None
        );
        return reply.Token;
    }

    public Task CommissionAsync(string node, string group) =>
        Leader.CallAsync<WriteReply>(
            "/pryv.v1.Nodes/CommissionNode",
            new CommissionNodeRequest { Name = node, Group = group },
            Actor,
            DateTime.UtcNow + Within.DefaultTimeout,
            CancellationToken.None
        );

    public Task DecommissionAsync(string node) =>
        Leader.CallAsync<WriteReply>(
            "/pryv.v1.Nodes/DecommissionNode",
            new DecommissionNodeRequest { Node = node },
            Actor,
            DateTime.UtcNow + Within.DefaultTimeout,
            CancellationToken.None
        );

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _loggers.Dispose();

        // The guard is made to outlive its daemon.
        if (int.TryParse(GuardFolder.In(_folder.In("data")).LockHolderPid(), out var guard))
        {
            _ = Sys.Kill(guard, PosixSignals.Kill);
        }

        _folder.Dispose();
    }

    private Pryvd.Model.Actor Actor => new(Name, 0, 1);

    private DaemonOptions Options() =>
        new()
        {
            DataDir = Directory.CreateDirectory(_folder.In("data")).FullName,
            IdentityDir = _folder.In("data/identity"),
            Socket = _folder.In("pryvd.sock"),
            SocketGroup = null,
            Listen = _listen,
            Advertise = null,
            Name = Name,
            Datacenter = _datacenter,
            Group = DaemonOptions.DefaultGroup,
            Tags = new Dictionary<string, string>(),
            LogLevel = LogEventLevel.Debug,
            LogFormat = LogFormat.Json,
            Peers = [],
            TokenFile = null,
        };

    private static IPEndPoint FreePort()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return (IPEndPoint)socket.LocalEndPoint!;
    }
}
