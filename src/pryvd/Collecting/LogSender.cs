using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Collecting;

/// <summary>Sends what instances and the daemon write on this node to a collector of its datacenter, as long as there is one.</summary>
internal sealed class LogSender(NodeHost host, ClusterSession session, OwnLog own)
{
    /// <summary>How often a node looks whether there is a collector.</summary>
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(1);

    /// <summary>For how long a collector that failed is the last choice.</summary>
    private static readonly TimeSpan Avoided = TimeSpan.FromSeconds(15);

    private readonly Dictionary<NodeId, DateTimeOffset> _failed = [];
    private readonly Backlogs _backlogs = new(
        Path.GetFullPath(host.Options.DataDir),
        () => session.Store.Read().State.Running.Assignments.On(new NodeId(session.NodeId)).Any(held => held.Spec.Driver == Driver.Systemd));
    private string _said = "";

    public async Task RunAsync()
    {
        using var end = new CancellationTokenSource();
        var ended = session.Ended.ContinueWith(_ => end.Cancel(), TaskScheduler.Default);
        await session.Faults.KeepAsync(new PeriodicTask("log shipping", Pace, SendOnceAsync), session.Ended, end.Token);
        await ended;
    }

    private async Task SendOnceAsync(CancellationToken cancel)
    {
        var collector = Choose();
        own.IsWanted = collector is not null;
        if (collector is not null)
        {
            await TrySendAsync(collector, cancel);
        }
    }

    private Node? Choose() => Collectors.For(session.Store.Read().State, host.Options.Datacenter, new NodeId(session.NodeId))
        .OrderBy(node => _failed.TryGetValue(node.Id, out var until) && until > host.Clock.GetUtcNow()).FirstOrDefault();

    private async Task TrySendAsync(Node collector, CancellationToken cancel)
    {
        try
        {
            using var call = session.Channels.Client(collector.Id.Value, collector.Address).CollectLogs(cancellationToken: cancel);
            await call.ResponseHeadersAsync.WaitAsync(LogSending.Patience, cancel).ConfigureAwait(false);
            Say($"Lines of this node are collected on {collector.Name}");
            await new LogSending(host, _backlogs, call).RunAsync(() => Choose()?.Id == collector.Id, cancel).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // Whatever it is, a node does not stop for its logs. Once the session ends, the next one goes on.
            if (!cancel.IsCancellationRequested)
            {
                _failed[collector.Id] = host.Clock.GetUtcNow() + Avoided;
                Say($"Lines of this node wait here, since {collector.Name} does not collect them: {(failure is RpcException { Status.Detail: { Length: > 0 } detail } ? detail : failure.Message)}");
            }
        }
    }

    /// <summary>Once, not at each attempt.</summary>
    private void Say(string word)
    {
        if (word != _said)
        {
            _said = word;
            host.Logger.LogInformation("{Word:l}", word);
        }
    }
}
