using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Messages;
using Pryvd.Summaries;
using InstanceId = Pryvd.Model.Components.InstanceId;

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
    /// Prints the last lines of output from the latest start of the instance, regardless of how its process exited. Of several
    /// services, only those that fail are shown.
    /// </summary>
    public static async Task Show(Call call, Instance instance)
    {
        var failed = instance.Parts.Count > 0 ? await FailedLogsAsync(call, ProjectSummaries.MemberOf(instance)) : [];
        await Show(call, instance, SourcesOf(instance, failed));
    }

    /// <summary>Prints the output of the processes that made an update fail. Returns their component, or null if none is known.</summary>
    public static async Task<Component?> ShowFailure(Call call, IEnumerable<Component> components)
    {
        foreach (var component in components)
        {
            var failed = await FailedLogsAsync(call, component.Name);
            if (component.Instances.FirstOrDefault(item => failed.Any(log => IsOf(item, log))) is { } instance)
            {
                // The output from before the last restart is included, because a rollback may have replaced the failed process.
                await Show(call, new Instance(instance) { State = Starting }, SourcesOf(instance, failed));
                return component;
            }
        }

        return null;
    }

    private static async Task<IReadOnlyList<string>> FailedLogsAsync(Call call, string component) =>
        (await ProjectReport.ReadAsync(call, new GetComponentRequest { Name = component, WithFailedLogs = true }))?.FailedLogs
        ?? [];

    private static bool IsOf(Instance instance, string log) =>
        InstanceId.TryParseWithPart(log, out var id) && $"{id.Parent}" == instance.Id;

    private static IEnumerable<string> SourcesOf(Instance instance, IReadOnlyList<string> failed) =>
        failed.Any(log => IsOf(instance, log))
            ? failed.Where(log => IsOf(instance, log))
            : instance.Parts.Select(part => $"{instance.Id}/{part}").DefaultIfEmpty(instance.Id);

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
            Report.Note(call.Terminal, $"the last output of {call.NameOf(instance.Id)} cannot be shown: {why}");
        }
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
            call.Terminal.Out.WriteLine(
                $"last output of {call.NameOf(source)}; '{Suggestion.Logs.For(call.Project, source)}' shows more:"
            );
            lines.ForEach(line => call.Terminal.Out.WriteLine("  " + Visible.Line(line)));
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
