using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// Shows the last log lines of an unhealthy instance, because an exit code alone explains little. Nothing is shown in JSON output
/// mode; scripts should read the logs instead.
/// </summary>
internal static class LastOutput
{
    private const string Starting = "starting";
    private const int MaxLines = 20;
    private const int MaxLineLength = 500;
    private static readonly ByteString _noOutputNotice = ByteString.CopyFromUtf8(
        $"{LogNotices.StartsAgain}, and has written nothing since"
    );
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Prints the instance's last log lines, unless the instance is healthy or has never run.</summary>
    public static async Task Print(Call call, Instance? instance)
    {
        if (instance is not null && (ComponentFormatter.HasExited(instance) || instance.State is Starting or "unhealthy"))
        {
            await Show(call, instance);
        }
    }

    /// <summary>
    /// Prints the last lines of output from the latest start of the instance, regardless of how its process exited.
    /// </summary>
    public static Task Show(Call call, Instance instance) => Show(call, instance, Sources(instance));

    /// <summary>Returns the first instance of the component that is mentioned in a failure message, or null.</summary>
    public static Instance? NamedIn(Component component, string failure) =>
        NamesIn(failure)
            .Select(name => component.Instances.FirstOrDefault(instance => instance.Id == name))
            .FirstOrDefault(instance => instance is not null);

    /// <summary>Prints the output of the process that is mentioned in a failure message.</summary>
    public static async Task ShowFailure(Call call, Component component, string failure)
    {
        if (NamedIn(component, failure) is not { Node.Length: > 0, State: not ComponentFormatter.Unknown } instance)
        {
            return;
        }

        // Show the logs of the processes that the failure message names; a hook, for example, has its own log. Include the output
        // from before the last restart, because a rollback may already have replaced the failed process.
        var names = NamesIn(failure).ToList();
        var logs = names.Where(name => name.StartsWith($"{instance.Id}/", StringComparison.Ordinal)).Distinct().ToList();
        var parts = instance.Parts.Where(names.Contains).Select(part => $"{instance.Id}/{part}").ToList();
        var sources = logs.Count > 0 ? logs : parts;
        await Show(call, new Instance(instance) { State = Starting }, sources.Count > 0 ? sources : Sources(instance));
    }

    private static string[] NamesIn(string text) => text.Split([' ', ',', ';', ':', '\'', '(', ')']);

    private static async Task Show(Call call, Instance instance, IEnumerable<string> sources)
    {
        if (call.Output.IsJson)
        {
            return;
        }

        try
        {
            foreach (var source in sources)
            {
                await Print(call, instance, source);
            }
        }
        catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
        {
            var why =
                failure.StatusCode == StatusCode.DeadlineExceeded
                    ? $"node {instance.Node} did not answer in time"
                    : failure.Status.Detail;
            Report.Note(call.Terminal, $"the last output of {instance.Id} cannot be shown: {why}");
        }
    }

    /// <summary>
    /// Returns the names of the logs to show. If the instance has several services, prefers the unhealthy ones, which its status
    /// text names.
    /// </summary>
    private static IEnumerable<string> Sources(Instance instance)
    {
        var unhealthy = instance
            .Parts.Where(part =>
                instance
                    .Detail.Split("; ")
                    .Any(clause =>
                        clause.StartsWith($"{part}: ", StringComparison.Ordinal)
                        || clause.StartsWith($"{part} is ", StringComparison.Ordinal)
                    )
            )
            .ToList();
        var parts = unhealthy.Count > 0 ? unhealthy : [.. instance.Parts];
        var sources = parts.Count == 0 ? [instance.Id] : parts.Select(part => $"{instance.Id}/{part}");
        return sources.Concat(NamesIn(instance.Detail).Intersect([$"{instance.Id}/{LogNotices.WithheldLog}"]));
    }

    private static async Task Print(Call call, Instance instance, string source)
    {
        var lines = await Read(call, instance, source);

        // Skip logs that contain no output.
        if (
            lines.Count > 0
            && (
                instance.Parts.Count == 0
                || !lines.TrueForAll(line => line.StartsWith($"[{InstanceOutput.OwnStream}:", StringComparison.Ordinal))
            )
        )
        {
            call.Terminal.Out.WriteLine($"last output of {source}; 'pryvd logs {source}' shows more:");
            lines.ForEach(line => call.Terminal.Verbatim.Out.WriteLine("  " + Visible.Line(line)));
        }
    }

    private static async Task<List<string>> Read(Call call, Instance instance, string source)
    {
        var lines = new List<LogLine>();
        using var stream = call.Daemon.Logs.ReadLogs(
            new ReadLogsRequest { Instance = source, Tail = MaxLines },
            call.StreamOptions(ReadTimeout)
        );
        while (await stream.ResponseStream.MoveNext(call.Stop))
        {
            lines.AddRange(stream.ResponseStream.Current.Lines);
            lines.RemoveRange(0, Math.Max(0, lines.Count - MaxLines));
        }

        // For a starting instance, also show the previous process's output, because in a crash loop the new process has not
        // logged the error yet.
        var current = instance.State == Starting ? lines.FindLastIndex(IsStart) : -1;
        return [.. (current < 0 ? OfLastRun(lines) : OfLastRun(lines[..current]).Concat(lines[current..])).Select(Text)];
    }

    /// <summary>
    /// Returns only the lines since the last process start, because earlier processes may have failed for other reasons. If the
    /// last process wrote nothing, the previous process's lines are included.
    /// </summary>
    private static IEnumerable<LogLine> OfLastRun(List<LogLine> lines)
    {
        var written = lines[..(lines.FindLastIndex(line => !IsStart(line)) + 1)];
        return written
            .Skip(written.FindLastIndex(IsStart) + 1)
            .Concat(lines.Skip(written.Count).TakeLast(1).Select(start => new LogLine(start) { Text = _noOutputNotice }));
    }

    /// <summary>Returns whether a log line is the notice that pryvd inserts when a process starts again.</summary>
    public static bool IsStart(LogLine line) =>
        line.Stream == InstanceOutput.OwnStream && line.Text.ToStringUtf8() == LogNotices.StartsAgain;

    private static string Text(LogLine line)
    {
        var text = Clip.To(line.Text.ToStringUtf8(), MaxLineLength);
        return line.Stream == InstanceOutput.OwnStream ? $"[{InstanceOutput.OwnStream}: {text}]" : text;
    }
}
