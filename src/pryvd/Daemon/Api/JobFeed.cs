using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>
/// Streams a job's status and command output to a watcher until the job ends. The output is fetched from the nodes that run the
/// commands.
/// </summary>
internal sealed class JobFeed(
    ClusterSession session,
    WatchJobRequest request,
    LogService logs,
    TimeoutStreamWriter<JobNews> writer
)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    /// <summary>For each node, the position up to which its output has been sent.</summary>
    private readonly Dictionary<string, string> _outputPositions = new(StringComparer.Ordinal)
    {
        [request.AfterNode] = request.After,
    };
    private NodeId? _workerNode;

    public async Task RunAsync(ServerCallContext context)
    {
        if (request.OnlyNode.Length > 0)
        {
            var node = session.Store.Read().State.Nodes.Find(request.OnlyNode)
                ?? throw Errors.NotFound($"There is no node '{Clip.To(request.OnlyNode, Names.MaxName)}'.");
            await CopyAsync(node.Id, context.CancellationToken);
            return;
        }

        for (Job? lastSent = null; session.Store.Read() is var view && view.State.Jobs.GetValueOrDefault(request.Id) is { } job; )
        {
            await FollowOutputAsync(job, context.CancellationToken);
            if (lastSent?.Changed != job.Changed)
            {
                await writer.WriteAsync(new JobNews { Job = JobMessages.ToProto(view.State, job) }, "");
                lastSent = job;
            }

            if (!job.IsOpen)
            {
                return;
            }

            await WaitForChangeAsync(view.Position.Index.Next(), context.CancellationToken);
        }
    }

    /// <summary>
    /// Fetches new command output from the nodes and sends it to the client. After a command has exited, its node is read one
    /// more time, so that the command's last lines appear before the job's next step.
    /// </summary>
    private async Task FollowOutputAsync(Job job, CancellationToken cancel)
    {
        NodeId? workerNode = job.Work is { Action: not JobWork.Reboot } work ? work.Node : null;
        foreach (var node in new[] { _workerNode, workerNode }.Distinct())
        {
            try
            {
                await (node is { } known ? CopyAsync(known, cancel) : Task.CompletedTask);
            }
            catch (RpcException failure)
                when (failure.StatusCode != StatusCode.ResourceExhausted && !cancel.IsCancellationRequested)
            {
                // The node's daemon is unreachable or the command has not started. The output stays on the node and is read on
                // the next poll.
            }
        }

        _workerNode = workerNode;
    }

    private async Task CopyAsync(NodeId id, CancellationToken cancel)
    {
        if (session.Store.Read().State.Nodes.Find(id) is not { } node)
        {
            return;
        }

        var after = _outputPositions.GetValueOrDefault(node.Name, "");
        await foreach (
            var lines in (
                id.Value == session.NodeId
                    ? logs.ReadStored(JobWork.RunOf(request.Id), after, cancel)
                    : ReadRemoteAsync(node, after, cancel)
            )
        )
        {
            await writer.WriteAsync(
                new JobNews
                {
                    Output = new JobOutput { Node = node.Name, Lines = lines },
                },
                ""
            );
            _outputPositions[node.Name] =
                lines.Position.Length > 0 ? lines.Position : _outputPositions.GetValueOrDefault(node.Name, "");
        }
    }

    private async IAsyncEnumerable<LogLines> ReadRemoteAsync(
        Model.Node node,
        string after,
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancel
    )
    {
        var read = new ReadLogsRequest { Instance = JobWork.RunOf(request.Id).ToString(), After = after };
        using var call = session
            .Channels.Client(node.Id.Value, node.Address)
            .ReadLogs(read, deadline: DateTime.UtcNow + ReadTimeout, cancellationToken: cancel);
        while (await call.ResponseStream.MoveNext(cancel))
        {
            yield return call.ResponseStream.Current;
        }
    }

    /// <summary>
    /// Waits until the next log entry is applied. While the job is running a command, the wait ends after the poll interval at
    /// the latest, so that the caller can fetch the command's output.
    /// </summary>
    private async Task WaitForChangeAsync(Pryv.Consensus.LogIndex next, CancellationToken cancel)
    {
        using var awake = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var applied = EventFeed.WaitForIndexAsync(session, next, awake.Token);
        await Task.WhenAny(
            applied,
            Task.Delay(_workerNode is null ? Timeout.InfiniteTimeSpan : PollInterval, session.Clock, awake.Token)
        );
        await awake.CancelAsync();
        cancel.ThrowIfCancellationRequested();
        if (applied.IsFaulted)
        {
            await applied;
        }
    }
}
