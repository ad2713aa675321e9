using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Logs;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>
/// Relays an instance's log output from the node that hosts the instance to one client. In follow mode, the stream stays open if
/// that node becomes unreachable. The outage is reported once, and the output resumes when the node is back. If the instance
/// moves, the output continues from its new node.
/// </summary>
/// <param name="readLocal">Reads the output stored on this node.</param>
internal sealed class LogRelay(
    ClusterSession session,
    ReadLogsRequest request,
    TimeoutStreamWriter<LogLines> writer,
    ServerCallContext context,
    Func<ReadLogsRequest, CancellationToken, IAsyncEnumerable<LogLines>> readLocal
)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The position up to which the log was read on each of the instance's previous nodes. If the instance returns to one of
    /// these nodes, reading resumes at that position.
    /// </summary>
    private readonly Dictionary<string, string> _previousPositions = new(StringComparer.Ordinal);
    private readonly ReadLogsRequest _next = request.Clone();
    private bool _hasBegun;
    private bool _headersSent;
    private bool _hasWritten;
    private bool _isUnreachable;

    /// <param name="instance">A configured instance, which may not have a node yet.</param>
    /// <exception cref="RpcException">
    /// The instance no longer exists, or its node is unreachable. In follow mode, an unreachable node causes this exception only
    /// if the client has not received any output yet.
    /// </exception>
    public async Task RunAsync(InstanceId instance)
    {
        if (request.Follow && (FindAssignment(instance) is not { } first || !HasStarted(first)))
        {
            await WriteNoticeAsync(
                $"{instance} is not running ('{Suggestion.Explain.For(instance)}' shows why); waiting for output"
            );
        }

        for (
            var assignment = request.Follow ? await WaitForAssignmentAsync(instance) : FindAssignment(instance);
            assignment is not null;
            assignment = await ReconnectAsync(assignment)
        )
        {
            try
            {
                if (!await CopyStoredAsync(assignment) || request.Follow)
                {
                    await CopyAsync(assignment);
                }
            }
            catch (RpcException failure) when (IsUnreachable(failure))
            {
                await ReportUnreachableAsync(assignment, failure);
            }

            if (!request.Follow)
            {
                break;
            }
        }

        if (!_hasWritten)
        {
            await WriteNoticeAsync(NoOutputNotice(instance));
        }
    }

    // Whether the error means that the other node's daemon is stopping, starting or no longer responding.
    private bool IsUnreachable(RpcException failure) =>
        !context.CancellationToken.IsCancellationRequested
        && failure.StatusCode
            is StatusCode.Unavailable
                or StatusCode.Internal
                or StatusCode.Cancelled
                or StatusCode.Unknown
                or StatusCode.FailedPrecondition;

    private Assignment? FindAssignment(InstanceId instance) =>
        session.Store.Read().State.Running.Assignments.Find(instance.Parent);

    private bool HasStarted(Assignment assignment) =>
        (session.Store.Read().State.Running.StatusOf(assignment)?.State ?? InstanceState.Pending)
            is not (InstanceState.Pending or InstanceState.Fetching or InstanceState.Preparing);

    private string NoOutputNotice(InstanceId instance) =>
        FindAssignment(instance) is { } assignment && HasStarted(assignment)
            ? $"{instance} has written nothing yet"
            : $"{instance} has not run yet; '{Suggestion.Explain.For(instance)}' shows what it is waiting for";

    /// <summary>Sends the stored output of an instance that has run on other nodes. Returns false if there is no need to.</summary>
    private async Task<bool> CopyStoredAsync(Assignment assignment)
    {
        if (_hasBegun || request is not { HasCompleteSinceMs: true, After: "" })
        {
            return false;
        }

        _hasBegun = true;
        var once = new ReadLogsRequest(request) { Follow = false };
        var stored = new StoredOutput(session.Store.Read(), assignment, request, (node, cancel) =>
            node.Value == session.NodeId ? readLocal(once, cancel) : ReadRemoteAsync(node, once, cancel)
        );
        if (!stored.HasEarlierNodes)
        {
            return false;
        }

        await foreach (var lines in stored.ReadAsync(context.CancellationToken))
        {
            await writer.WriteAsync(lines, "");
            _hasWritten = true;
        }

        _next.After = stored.Position;
        return true;
    }

    private async Task CopyAsync(Assignment assignment)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        var watching = request.Follow ? EndWhenMovedAsync(assignment, stop) : Task.CompletedTask;
        try
        {
            var isHere = assignment.Node.Value == session.NodeId;
            var output = isHere ? readLocal(_next, stop.Token) : ReadRemoteAsync(assignment.Node, _next, stop.Token);
            await (isHere ? SendHeadersAsync() : Task.CompletedTask);
            await foreach (var lines in output)
            {
                _isUnreachable = false;
                lines.Notes.Add(StoredOutput.RotationNotes(_next, lines));
                await writer.WriteAsync(lines, "");
                _hasWritten = true;
                _next.After = lines.Position.Length > 0 ? lines.Position : _next.After;
            }
        }
        catch (Exception e)
            when (e is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled }
                && stop.IsCancellationRequested
                && !context.CancellationToken.IsCancellationRequested
            )
        {
            // The instance moved. The remaining output is on its new node.
        }
        finally
        {
            await stop.CancelAsync();
            await watching;
        }
    }

    private async IAsyncEnumerable<LogLines> ReadRemoteAsync(
        Model.NodeId id,
        ReadLogsRequest part,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        var node = session.Store.Read().State.Nodes.Find(id)
            ?? throw Errors.NotFound($"This node does not know the node of {request.Instance} yet; try again.");
        using var call = session.Channels.Client(node.Id.Value, node.Address).ReadLogs(part, cancellationToken: ct);
        await call.ResponseHeadersAsync;
        await SendHeadersAsync();
        while (await call.ResponseStream.MoveNext(ct))
        {
            yield return call.ResponseStream.Current;
        }
    }

    /// <summary>
    /// Sends the response headers, so that the reader knows the stream is open even if the instance writes nothing for a long
    /// time.
    /// </summary>
    private async Task SendHeadersAsync()
    {
        if (!_headersSent && !_hasWritten)
        {
            await context.WriteResponseHeadersAsync([]);
        }

        _headersSent = true;
    }

    /// <summary>
    /// Cancels the read after the instance has moved. First waits one more poll interval for the last lines from the old node.
    /// </summary>
    private async Task EndWhenMovedAsync(Assignment assignment, CancellationTokenSource stop)
    {
        try
        {
            while (FindAssignment(assignment.Instance)?.Node == assignment.Node)
            {
                await Task.Delay(PollInterval, session.Clock, stop.Token);
            }

            await Task.Delay(PollInterval, session.Clock, stop.Token);
            await stop.CancelAsync();
        }
        catch (OperationCanceledException)
        {
            // The reader disconnected or the output ended.
        }
    }

    private async Task ReportUnreachableAsync(Assignment assignment, RpcException failure)
    {
        var name = session.Store.Read().State.Nodes.Find(assignment.Node) is { } node
            ? $"{node.Name} ({node.Address})"
            : assignment.Node.Value;
        var cause = ConnectionFailure.Is(failure) ? "." : $": {failure.Status.Detail}";
        var reason = $"Node {name}, which hosts {assignment.Instance}, cannot be reached{cause}";
        if (!request.Follow || !_hasWritten)
        {
            throw failure.StatusCode == StatusCode.Unavailable || ConnectionFailure.Is(failure)
                ? new RpcException(
                    new Status(StatusCode.Unavailable, $"{reason} The project's output is stored only on that node.")
                )
                : failure;
        }

        if (!_isUnreachable)
        {
            _isUnreachable = true;
            session.Context.Logger.LogInformation(
                "Waiting for the output of {Instance}: {Reason}",
                assignment.Instance,
                ConnectionFailure.Reason(failure)
            );
            await WriteNoticeAsync($"{reason} The output resumes when the node is back.");
        }
    }

    /// <summary>Waits briefly, then returns the instance's current assignment.</summary>
    private async Task<Assignment> ReconnectAsync(Assignment previous)
    {
        await Task.Delay(PollInterval, session.Clock, context.CancellationToken);
        var now = await WaitForAssignmentAsync(previous.Instance);
        if (now.Node != previous.Node)
        {
            _previousPositions[previous.Node.Value] = _next.After;
            (_next.After, _next.Tail, _isUnreachable) = (_previousPositions.GetValueOrDefault(now.Node.Value, ""), 0, false);
            var name = session.Store.Read().State.Nodes.Find(now.Node)?.Name ?? now.Node.Value;
            await WriteNoticeAsync($"{previous.Instance} is on node {name} now; its output from that node follows");
        }

        return now;
    }

    /// <summary>Waits until the instance is assigned to a node.</summary>
    private async Task<Assignment> WaitForAssignmentAsync(InstanceId instance)
    {
        while (true)
        {
            if (FindAssignment(instance) is { } placed)
            {
                return placed;
            }

            if (!IsWanted(session, instance))
            {
                throw Errors.NotFound($"There is no instance {instance} any more.");
            }

            await Task.Delay(PollInterval, session.Clock, context.CancellationToken);
        }
    }

    /// <summary>Returns whether the component's spec includes the instance, whether or not it is assigned to a node.</summary>
    public static bool IsWanted(ClusterSession session, InstanceId instance) =>
        session.Store.Read().State.Running.Components.GetValueOrDefault(instance.Component) is { Deleting: false } component
        && component.Spec.Has(instance.Parent);

    private Task WriteNoticeAsync(string notice)
    {
        _hasWritten = true;
        return writer.WriteAsync(LogReader.Notice(notice), "");
    }
}
