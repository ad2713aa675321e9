using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Agent.Logs;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>
/// Relays an instance's output to one reader from the node that hosts the instance. In follow mode the stream stays open: an
/// unreachable node is reported once, and the output resumes when the node is back. If the instance moves, the output continues
/// from its new node.
/// </summary>
/// <param name="here">Reads the output stored on this node.</param>
internal sealed class LogRelay(
    ClusterSession session, ReadLogsRequest request, PatientWriter<LogLines> writer, ServerCallContext context,
    Func<ReadLogsRequest, CancellationToken, IAsyncEnumerable<LogLines>> here)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Resume positions on the instance's previous nodes, in case the instance returns to one of them.</summary>
    private readonly Dictionary<string, string> _left = new(StringComparer.Ordinal);
    private readonly ReadLogsRequest _next = request.Clone();
    private bool _isAnswered;
    private bool _isBegun;
    private bool _isAway;

    /// <param name="instance">A configured instance, which may not have a node yet.</param>
    /// <exception cref="RpcException">The instance no longer exists, or its node is unreachable and the reader is not following
    /// or has received nothing yet.</exception>
    public async Task RunAsync(InstanceId instance)
    {
        if (request.Follow && (Placed(instance) is not { } first || !HasStarted(first)))
        {
            await SayAsync($"{instance} is not running, 'pryvd component explain {instance}' shows why; waiting for output");
        }

        for (var at = request.Follow ? await PlacedAsync(instance) : Placed(instance); at is not null; at = await AgainAsync(at))
        {
            try
            {
                await CopyAsync(at);
            }
            catch (RpcException lost) when (IsAway(lost))
            {
                await MissAsync(at, lost);
            }

            if (!request.Follow)
            {
                break;
            }
        }

        if (!_isBegun)
        {
            await SayAsync(Silence(instance));
        }
    }

    // These status codes come from a daemon that is stopping, starting or no longer responding.
    private bool IsAway(RpcException lost) => !context.CancellationToken.IsCancellationRequested
        && lost.StatusCode is StatusCode.Unavailable or StatusCode.Internal or StatusCode.Cancelled or StatusCode.Unknown or StatusCode.FailedPrecondition;

    private Assignment? Placed(InstanceId instance) => session.Store.Read().State.Running.Assignments.Find(instance.Whole);

    private bool HasStarted(Assignment at) => (session.Store.Read().State.Running.StatusOf(at)?.State ?? InstanceState.Pending)
        is not (InstanceState.Pending or InstanceState.Fetching or InstanceState.Preparing);

    private string Silence(InstanceId instance) => Placed(instance) is { } at && HasStarted(at)
        ? $"{instance} has written nothing yet"
        : $"{instance} has not run yet; 'pryvd component explain {instance}' says what it waits for";

    private async Task CopyAsync(Assignment at)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        var watching = request.Follow ? EndWhenMovedAsync(at, over) : Task.CompletedTask;
        try
        {
            var isHere = at.Node.Value == session.NodeId;
            var output = isHere ? here(_next, over.Token) : ThereAsync(at, over.Token);
            await (isHere ? AnswerAsync() : Task.CompletedTask);
            await foreach (var lines in output)
            {
                _isAway = false;
                await writer.WriteAsync(lines, "");
                _isBegun = true;
                _next.After = lines.Position.Length > 0 ? lines.Position : _next.After;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled }
            && over.IsCancellationRequested && !context.CancellationToken.IsCancellationRequested)
        {
            // The instance moved. The remaining output is on its new node.
        }
        finally
        {
            await over.CancelAsync();
            await watching;
        }
    }

    private async IAsyncEnumerable<LogLines> ThereAsync(Assignment at, [EnumeratorCancellation] CancellationToken ct)
    {
        var node = session.Store.Read().State.Nodes.Find(at.Node)
            ?? throw Errors.NotFound($"The node of {at.Instance} is not known here (yet); try again.");
        using var call = session.Channels.Client(node.Id.Value, node.Address).ReadLogs(_next, cancellationToken: ct);
        await call.ResponseHeadersAsync;
        await AnswerAsync();
        while (await call.ResponseStream.MoveNext(ct))
        {
            yield return call.ResponseStream.Current;
        }
    }

    /// <summary>
    /// Sends the response headers, so that the reader knows the stream is open even if the instance writes nothing for a long
    /// time.
    /// </summary>
    private async Task AnswerAsync()
    {
        if (!_isAnswered && !_isBegun)
        {
            await context.WriteResponseHeadersAsync([]);
        }

        _isAnswered = true;
    }

    /// <summary>
    /// Cancels the read after the instance has moved, waiting one more poll interval for its last lines on the old node.
    /// </summary>
    private async Task EndWhenMovedAsync(Assignment at, CancellationTokenSource over)
    {
        try
        {
            while (Placed(at.Instance)?.Node == at.Node)
            {
                await Task.Delay(Pause, over.Token);
            }

            await Task.Delay(Pause, over.Token);
            await over.CancelAsync();
        }
        catch (OperationCanceledException)
        {
            // The reader disconnected or the output ended.
        }
    }

    private async Task MissAsync(Assignment at, RpcException lost)
    {
        var name = session.Store.Read().State.Nodes.Find(at.Node) is { } node ? $"{node.Name} ({node.Address})" : at.Node.Value;
        var reason = $"Node {name}, where {at.Instance} is, cannot be reached: {lost.Status.DebugException?.GetBaseException().Message ?? lost.Status.Detail}";
        if (!request.Follow || !_isBegun)
        {
            throw lost.StatusCode == StatusCode.Unavailable || LostCall.Is(lost) ? new RpcException(new Status(StatusCode.Unavailable, $"{reason} The instance's output is stored only on that node.")) : lost;
        }

        if (!_isAway)
        {
            _isAway = true;
            session.Parts.Logger.LogInformation("Waiting for the output of {Instance}: {Reason}", at.Instance, reason);
            await SayAsync($"{reason} The output resumes when the node is back.");
        }
    }

    /// <summary>Waits briefly, then returns the instance's current assignment.</summary>
    private async Task<Assignment> AgainAsync(Assignment former)
    {
        await Task.Delay(Pause, context.CancellationToken);
        var now = await PlacedAsync(former.Instance);
        if (now.Node != former.Node)
        {
            _left[former.Node.Value] = _next.After;
            (_next.After, _next.Tail, _isAway) = (_left.GetValueOrDefault(now.Node.Value, ""), 0, false);
            var name = session.Store.Read().State.Nodes.Find(now.Node)?.Name ?? now.Node.Value;
            await SayAsync($"{former.Instance} is on node {name} now; its output from that node follows");
        }

        return now;
    }

    /// <summary>Waits until the instance is assigned to a node.</summary>
    private async Task<Assignment> PlacedAsync(InstanceId instance)
    {
        while (true)
        {
            if (Placed(instance) is { } placed)
            {
                return placed;
            }

            if (!IsWanted(session, instance))
            {
                throw Errors.NotFound($"There is no instance {instance} any more.");
            }

            await Task.Delay(Pause, context.CancellationToken);
        }
    }

    /// <summary>Returns whether the component's spec includes the instance, whether or not it is assigned to a node.</summary>
    public static bool IsWanted(ClusterSession session, InstanceId instance) =>
        session.Store.Read().State.Running.Components.GetValueOrDefault(instance.Component) is { Deleting: false } component && component.Spec.Has(instance.Whole);

    private Task SayAsync(string word)
    {
        _isBegun = true;
        return writer.WriteAsync(LogReader.OwnWord(word), "");
    }
}
