using System.Text;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>
/// Prints the output of one instance, or of all instances of a component with the instance's name before each line.
/// </summary>
/// <param name="request">The request, which names an instance or a component.</param>
/// <param name="hasTimes">Whether each line begins with its timestamp.</param>
/// <param name="maxAge">Skips lines older than this; null for no limit.</param>
internal sealed class InstanceOutput(Call call, ReadLogsRequest request, bool hasTimes, TimeSpan? maxAge)
{
    /// <summary>The stream name of the lines that pryvd itself inserts into the output.</summary>
    public const string OwnStream = "pryvd";

    /// <summary>The service whose output to print. Empty for all services of the component.</summary>
    public string Part { get; init; } = "";

    /// <summary>Log lines after this time are skipped.</summary>
    public long UntilMs { get; init; } = long.MaxValue;

    /// <summary>Whether the user did not choose the number of lines, and must be told when that limit is reached.</summary>
    public bool HasDefaultTail { get; init; }

    private readonly long _startedMs = call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds();
    private readonly Dictionary<string, int> _storedLines = new(StringComparer.Ordinal);
    private readonly long _sinceMs = maxAge is { } age ? (call.Terminal.Clock.GetUtcNow() - age).ToUnixTimeMilliseconds() : 0;
    private readonly Lock _printLock = new();
    private bool _isPartial;
    private string? _head;
    private (string Instance, long TimeMs) _headOrigin;

    /// <summary>
    /// Prints an instance's output. If the instance consists of several services (parts), their output is merged, unless the user
    /// selected one service.
    /// </summary>
    public async Task PrintInstance()
    {
        var sources = await SourcesAsync();
        if (sources.Count <= 1)
        {
            await PrintSource(sources.SingleOrDefault(request.Instance), isOneOfMany: false);
        }
        else if (request.Follow)
        {
            await Task.WhenAll(sources.Select(source => PrintSource(source, isOneOfMany: true)));
        }
        else
        {
            await MergeByTime([
                .. sources.Select(source => new OutputLines(call, new ReadLogsRequest(request) { Instance = source })),
            ]);
            RequireComplete();
        }
    }

    private async Task<IReadOnlyList<string>> SourcesAsync()
    {
        if (!InstanceId.TryParse(request.Instance, out var instance))
        {
            return [];
        }

        try
        {
            var reply = await call.Read(options =>
                call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = instance.Component }, options)
            );
            return reply.Component?.Instances.FirstOrDefault(item => item.Id == request.Instance) is { } found
                ? SourcesOf(found)
                : [];
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            // The instance was not found. The attempt to read its output reports this error later.
            return [];
        }
    }

    /// <summary>
    /// Returns the names of an instance's logs: one per service if it has several, otherwise just the instance's name.
    /// </summary>
    private IReadOnlyList<string> SourcesOf(Instance instance) =>
        instance.Parts.Count == 0 && Part.Length == 0
            ? [instance.Id]
            : [.. instance.Parts.Where(part => Part.Length == 0 || part == Part).Select(part => $"{instance.Id}/{part}")];

    /// <summary>
    /// Prints the stored output of all instances in time order. In follow mode, prints lines as they arrive, including those of
    /// new instances.
    /// </summary>
    public async Task PrintComponent()
    {
        var reply = await call.Read(options =>
            call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = request.Instance }, options)
        );
        if (
            Part.Length > 0
            && !reply.Component.Instances.Any(instance => instance.Parts.Contains(Part))
            && reply.Component.Instances.Count > 0
        )
        {
            var parts = reply.Component.Instances[0].Parts;
            throw new CliException(
                ExitCode.NotFound,
                $"{request.Instance} has no service {Visible.Sanitize(Part)}{(parts.Count > 0 ? $"; it has {string.Join(", ", parts)}" : "")}."
            );
        }

        if (request.Follow)
        {
            await Follow();
            return;
        }

        await MergeByTime([
            .. reply
                .Component.Instances.SelectMany(SourcesOf)
                .Select(source => new OutputLines(call, new ReadLogsRequest(request) { Instance = source })),
        ]);
        if (reply.Component.Instances.Count == 0)
        {
            Report.Note(call.Terminal, $"component {request.Instance} has no instances.");
        }

        RequireComplete();
    }

    private void RequireComplete()
    {
        if (_isPartial)
        {
            throw CliException.Failed($"The output of {request.Instance} is incomplete.");
        }
    }

    private async Task MergeByTime(IReadOnlyList<OutputLines> instances)
    {
        var next = new PriorityQueue<int, (long TimeMs, int Instance)>();
        try
        {
            for (var i = 0; i < instances.Count; i++)
            {
                await Advance(i, 0);
            }

            var merged = new List<(string Instance, LogLine Line)>();
            while (next.TryDequeue(out var first, out var at))
            {
                merged.Add((instances[first].Request.Instance, instances[first].Current));
                if (!instances[first].HasReceivedNext)
                {
                    Print(merged, isOneOfMany: true);
                    merged.Clear();
                }

                await Advance(first, at.TimeMs);
            }
        }
        finally
        {
            instances.ToList().ForEach(lines => lines.Dispose());
        }

        // A line without a timestamp stays directly after the previous line.
        async Task Advance(int instance, long before)
        {
            try
            {
                if (await instances[instance].NextAsync())
                {
                    next.Enqueue(instance, (Math.Max(before, instances[instance].Current.TimeMs), instance));
                }
            }
            catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
            {
                ReportMissing(failure);
            }
        }
    }

    /// <summary>Reports that one log is unavailable. The other requested logs are still printed.</summary>
    private void ReportMissing(RpcException failure)
    {
        _isPartial = true;
        Report.Note(call.Terminal, failure.Status.Detail);
    }

    private async Task Follow()
    {
        var followed = new Dictionary<string, Task>(StringComparer.Ordinal);
        var failed = new TaskCompletionSource();
        var watch = new Watch(call).Follow(
            (_, options) =>
                call.Daemon.Components.WatchInstances(new WatchInstancesRequest { Component = request.Instance }, options),
            "",
            _ => "",
            change =>
            {
                foreach (
                    var id in change is { Instance: { } instance, Removed: false }
                        ? SourcesOf(instance).Where(id => !followed.TryGetValue(id, out var running) || running.IsCompleted)
                        : []
                )
                {
                    followed[id] = FollowAsync(id);
                }
            }
        );
        await await Task.WhenAny(watch, failed.Task);
        await Task.WhenAll(followed.Values);

        // A failure in one task, such as a closed output pipe, ends the whole command.
        async Task FollowAsync(string id)
        {
            try
            {
                await PrintSource(id, isOneOfMany: true);
            }
            catch (Exception e)
            {
                failed.TrySetException(e);
            }
        }
    }

    private async Task PrintSource(string instance, bool isOneOfMany)
    {
        var one = new ReadLogsRequest(request) { Instance = instance };
        try
        {
            await (request.Follow ? Follow(one, isOneOfMany) : Read(one, isOneOfMany));
        }
        catch (RpcException failure) when (isOneOfMany && !call.Stop.IsCancellationRequested)
        {
            ReportMissing(failure);
        }
    }

    private async Task Read(ReadLogsRequest one, bool isOneOfMany)
    {
        using var stream = call.Daemon.Logs.ReadLogs(one, call.StreamOptions(call.Timeout));
        while (await stream.ResponseStream.MoveNext(call.Stop))
        {
            Print(one, stream.ResponseStream.Current, isOneOfMany);
        }
    }

    private Task Follow(ReadLogsRequest one, bool isOneOfMany) =>
        new Watch(call, isQuiet: isOneOfMany).Follow(
            (after, options) => call.Daemon.Logs.ReadLogs(new ReadLogsRequest(one) { After = after }, options),
            "",
            lines => lines.Position,
            lines => Print(one, lines, isOneOfMany)
        );

    private void Print(ReadLogsRequest one, LogLines lines, bool isOneOfMany)
    {
        Print([.. lines.Lines.Select(line => (one.Instance, line))], isOneOfMany);
        lines.Notes.ToList().ForEach(note => Report.Note(call.Terminal, note));
    }

    private void NoteLimit(string instance, IEnumerable<LogLine> lines)
    {
        var before = _storedLines.GetValueOrDefault(instance);
        _storedLines[instance] = before + lines.Count(line => !request.Follow || line.TimeMs <= _startedMs);
        if (before < request.Tail && _storedLines[instance] >= request.Tail)
        {
            Report.Note(call.Terminal, $"only the last {request.Tail} lines of {instance} are shown; '--tail 0' shows all.");
        }
    }

    private void Print(List<(string Instance, LogLine Line)> lines, bool isOneOfMany)
    {
        lock (_printLock)
        {
            call.Output.Batch(() =>
            {
                foreach (var (instance, line) in lines)
                {
                    if (line.TimeMs == 0 || (line.TimeMs >= _sinceMs && line.TimeMs <= UntilMs))
                    {
                        Print(instance, line, isOneOfMany);
                    }
                }
            });
            foreach (var ofInstance in HasDefaultTail ? lines.GroupBy(item => item.Instance, item => item.Line) : [])
            {
                NoteLimit(ofInstance.Key, ofInstance);
            }
        }
    }

    private void Print(string instance, LogLine line, bool isOneOfMany)
    {
        if (call.Output.IsJson)
        {
            var document = new JsonObject
            {
                ["time"] = Times.Rfc3339(line.TimeMs),
                ["stream"] = line.Stream,
                ["text"] = line.Text.ToStringUtf8(),
                ["instance"] = instance,
            };
            call.Output.Line(JsonText.Line(document), []);
            return;
        }

        // Most lines begin like the one before.
        var origin = (Instance: isOneOfMany ? instance : "", TimeMs: hasTimes ? line.TimeMs : 0);
        if (_head is null || _headOrigin != origin)
        {
            _head = $"{(hasTimes ? $"{Times.Rfc3339(line.TimeMs) ?? "-"}  " : "")}{(isOneOfMany ? $"{instance}  " : "")}";
            _headOrigin = origin;
        }

        call.Output.Line(
            _head,
            line.Stream == OwnStream ? Encoding.UTF8.GetBytes($"[{OwnStream}: {line.Text.ToStringUtf8()}]") : line.Text.Span
        );
    }
}
