using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Prints collected log lines: instance output unchanged, and daemon log entries as their message text.</summary>
internal sealed class LogSearchPrinter(Call call)
{
    public async Task RunAsync(FindLogsRequest request)
    {
        using var stream = call.Daemon.Logs.FindLogs(request, call.StreamOptions(call.Timeout));
        var (count, oldestMs) = (0, 0L);
        while (await stream.ResponseStream.MoveNext(call.Stop))
        {
            var found = stream.ResponseStream.Current;
            call.Output.Batch(() => found.Lines.ToList().ForEach(Print));
            oldestMs = count == 0 && found.Lines.Count > 0 ? found.Lines[0].TimeMs : oldestMs;
            count += found.Lines.Count;
            found.Notices.ToList().ForEach(notice => Report.Note(call.Terminal, notice));
            if (found.IsCut)
            {
                var until = $"--until {Times.Rfc3339(oldestMs) ?? "TIME"} searches further back";
                var more = request.Most == 0 ? "one search shows no more" : "--tail shows more";
                Report.Note(call.Terminal, $"there are older lines; {more}, and {until}.");
            }
        }

        if (count == 0)
        {
            Report.Note(call.Terminal, "nothing was found.");
        }
    }

    private void Print(CollectedLine line)
    {
        var time = Times.Rfc3339(line.TimeMs);
        if (line.Category.Length == 0)
        {
            JsonObject Document() =>
                new()
                {
                    ["time"] = time,
                    ["node"] = line.Node,
                    ["instance"] = line.Instance,
                    ["stream"] = line.Stream,
                    ["text"] = line.Text.ToStringUtf8(),
                };
            var isOwn = line.Stream == InstanceOutput.OwnStream;
            call.Output.Line(
                Document,
                $"{time}  {line.Node}  {line.Instance}  ",
                isOwn ? Encoding.UTF8.GetBytes($"[{line.Stream}: {line.Text.ToStringUtf8()}]") : line.Text.Span
            );
            return;
        }

        var entry = EntryOf(line.Text.ToStringUtf8());
        var message = entry["message"]?.ToString() ?? "";
        var document = new JsonObject
        {
            ["time"] = time,
            ["node"] = line.Node,
            ["category"] = line.Category,
            ["level"] = entry["level"]?.DeepClone(),
            ["text"] = message,
            ["properties"] = entry["properties"]?.DeepClone(),
        };
        call.Output.Line(() => document, $"{time}  {line.Node}  {line.Category}  ", Encoding.UTF8.GetBytes(message));
    }

    /// <summary>Parses a daemon log entry. A truncated entry is shown as raw text.</summary>
    private static JsonObject EntryOf(string text)
    {
        try
        {
            return JsonNode.Parse(text) as JsonObject ?? new JsonObject { ["message"] = text };
        }
        catch (JsonException)
        {
            return new JsonObject { ["message"] = text };
        }
    }
}
