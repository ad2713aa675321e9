using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.LogCollection;

/// <summary>Sends the logs of this node's instances and daemon to a collector of its datacenter, if there is one.</summary>
internal sealed class LogSender(NodeHost host, ClusterSession session, DaemonLogSink daemonLog)
{
    private const string TaskName = "log shipping";

    /// <summary>How often to check whether a node is available to collect the logs.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>After sending to a log collector fails, other collectors are preferred for this long.</summary>
    private static readonly TimeSpan FailureBackoff = TimeSpan.FromSeconds(15);

    private readonly Dictionary<NodeId, DateTimeOffset> _avoidUntil = [];
    private readonly Backlogs _backlogs = new(Path.GetFullPath(host.Options.DataDir), () =>
        session
            .Store.Read()
            .State.Running.Assignments.On(new NodeId(session.NodeId))
            .Any(assignment => assignment.Spec.Driver == Driver.Systemd)
    );
    private string _lastMessage = "";

    public async Task RunAsync()
    {
        using var end = new CancellationTokenSource();
        var ended = session.Ended.ContinueWith(_ => end.Cancel(), TaskScheduler.Default);
        await session.Faults.RunWithRestartAsync(
            new PeriodicTask(TaskName, PollInterval, SendOnceAsync),
            session.Ended,
            end.Token
        );
        await ended;
    }

    private async Task SendOnceAsync(CancellationToken cancel)
    {
        var collector = Choose();
        daemonLog.IsEnabled = collector is not null;
        if (collector is null)
        {
            session.Problems.Set(TaskName, null);
            return;
        }

        await TrySendAsync(collector, cancel);
    }

    private Node? Choose() =>
        Collectors
            .InPreferredOrder(session.Store.Read().State, host.Options.Datacenter, new NodeId(session.NodeId))
            .OrderBy(node => _avoidUntil.TryGetValue(node.Id, out var until) && until > host.Clock.GetUtcNow())
            .FirstOrDefault();

    private async Task TrySendAsync(Node collector, CancellationToken cancel)
    {
        try
        {
            using var call = session
                .Channels.Client(collector.Id.Value, collector.Address)
                .CollectLogs(cancellationToken: cancel);
            await call.ResponseHeadersAsync.WaitAsync(CollectorConnection.ResponseTimeout, cancel);
            LogOnce($"Logs of this node are collected on {collector.Name}");
            await new CollectorConnection(host, _backlogs, call).RunAsync(
                () => Choose()?.Id == collector.Id,
                () => session.Problems.Set(TaskName, null),
                cancel
            );
        }
        catch (Exception failure)
        {
            // A failure to send logs must never stop the node. If the task was cancelled, sending resumes when the node next
            // connects to its cluster.
            if (!cancel.IsCancellationRequested)
            {
                _avoidUntil[collector.Id] = host.Clock.GetUtcNow() + FailureBackoff;
                var error = failure is RpcException { Status.Detail: { Length: > 0 } detail } ? detail : failure.Message;
                var reason = $"sending to {collector.Name} failed: {error}";
                LogOnce($"Logs of this node are queued locally, because {reason}");
                session.Problems.Set(TaskName, new NodeWarning(NodeWarningKind.LogCollectionFailed) { Detail = reason });
            }
        }
    }

    /// <summary>Logs a message only when it changes, not on every retry.</summary>
    private void LogOnce(string message)
    {
        if (message != _lastMessage)
        {
            _lastMessage = message;
            host.Logger.LogInformation("{Word:l}", message);
        }
    }
}
