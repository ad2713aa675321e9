using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Logs;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Merges the output that an instance has left on its current and its earlier nodes, and says what is missing.</summary>
/// <param name="read">Reads the stored output from one node.</param>
internal sealed class StoredOutput(
    ReadView view,
    Assignment assignment,
    ReadLogsRequest request,
    Func<NodeId, CancellationToken, IAsyncEnumerable<LogLines>> read
)
{
    private const int MaxEvents = 1_000;
    private const int MaxBatchBytes = 64 << 10;

    /// <summary>When the instance last left each of its earlier nodes.</summary>
    private readonly Dictionary<NodeId, long> _leftMs = FindEarlierNodes(view, assignment, request.CompleteSinceMs);

    private readonly HashSet<NodeId> _unavailable = [];
    private readonly HashSet<string> _notes = [];

    public bool HasEarlierNodes => _leftMs.Count > 0;

    /// <summary>The position after the output of the current node.</summary>
    public string Position { get; private set; } = "";

    /// <summary>Returns a note if the first lines from a node show that older ones, which were asked for, have been deleted.</summary>
    public static IEnumerable<string> RotationNotes(ReadLogsRequest request, LogLines first)
    {
        if (
            request is { HasCompleteSinceMs: true, Tail: 0, After: "" }
            && first.Lines is [var line, ..]
            && line.TimeMs > request.CompleteSinceMs
            && OutputPosition.TryParse(first.Position, out var position)
            && position.File > 1
        )
        {
            yield return $"log rotation has deleted output of {request.Instance} from before {ClusterTimeText.Format(line.TimeMs)}.";
        }
    }

    public async IAsyncEnumerable<LogLines> ReadAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        // Each node sends the whole tail. Reading twice avoids keeping it in memory.
        var surplus = request.Tail == 0 ? -1 : await MergeAsync(cancel).CountAsync(cancel) - request.Tail;
        var (batch, bytes) = (new LogLines(), 0);
        long? firstMs = null;
        await foreach (var line in MergeAsync(cancel).Skip(surplus))
        {
            firstMs ??= line.TimeMs;
            batch.Lines.Add(line);
            bytes += line.CalculateSize();
            if (bytes > MaxBatchBytes)
            {
                yield return batch;
                (batch, bytes) = (new LogLines(), 0);
            }
        }

        batch.Position = Position;
        batch.Notes.Add(_notes);
        batch.Notes.Add(_unavailable.Where(node => surplus < 0 || _leftMs[node] > firstMs).Select(DescribeMissing));
        if (firstMs is not null || batch.Notes.Count > 0)
        {
            yield return batch;
        }
    }

    private static Dictionary<NodeId, long> FindEarlierNodes(ReadView view, Assignment assignment, long sinceMs)
    {
        var (subject, purgedAt) = (
            $"instance/{assignment.Instance}",
            view.State.Running.EmptyFrom(assignment.Instance.Component)
        );
        var departures =
            from change in view.NewestEvents(subject, MaxEvents).Events
            where change.Subject == subject && change.TimeMs >= sinceMs && change.Position.Index.Value > purgedAt
            where change is { Kind: "instance.moved" or "instance.placed" or "instance.removed", Old.Length: > 0 }
            let node = (string?)JsonNode.Parse(change.Old)?["node"]
            where node is not null && node != assignment.Node.Value
            group change.TimeMs by new NodeId(node);
        return departures.ToDictionary(times => times.Key, times => times.Max());
    }

    private string DescribeMissing(NodeId node) =>
        $"the output of {request.Instance} on {view.State.Nodes.Find(node)?.Name ?? node.Value}, where it ran until {ClusterTimeText.Format(_leftMs[node])}, "
        + "is missing, because that node does not answer or no longer has it.";

    private async IAsyncEnumerable<LogLine> MergeAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        var readers = _leftMs
            .Keys.Append(assignment.Node)
            .ToDictionary(node => node, node => LinesOf(node, cancel).GetAsyncEnumerator(cancel));
        var next = new PriorityQueue<NodeId, long>();
        try
        {
            foreach (var node in readers.Keys.Except(_unavailable).ToList())
            {
                await AdvanceAsync(node);
            }

            while (next.TryDequeue(out var node, out _))
            {
                yield return readers[node].Current;
                await AdvanceAsync(node);
            }
        }
        finally
        {
            foreach (var reader in readers.Values)
            {
                await reader.DisposeAsync();
            }
        }

        async Task AdvanceAsync(NodeId node)
        {
            try
            {
                if (await readers[node].MoveNextAsync())
                {
                    next.Enqueue(node, readers[node].Current.TimeMs);
                }
            }
            catch (RpcException) when (node != assignment.Node && !cancel.IsCancellationRequested)
            {
                _unavailable.Add(node);
            }
        }
    }

    private async IAsyncEnumerable<LogLine> LinesOf(NodeId node, [EnumeratorCancellation] CancellationToken cancel)
    {
        if (node != assignment.Node && view.State.Nodes.Find(node) is not { IsRemoved: false, IsUnresponsive: false })
        {
            _unavailable.Add(node);
            yield break;
        }

        await foreach (var (index, lines) in read(node, cancel).Index())
        {
            _notes.UnionWith(index == 0 ? RotationNotes(request, lines) : []);
            if (node == assignment.Node && lines.Position.Length > 0)
            {
                Position = lines.Position;
            }

            foreach (var line in lines.Lines)
            {
                yield return line;
            }
        }
    }
}
