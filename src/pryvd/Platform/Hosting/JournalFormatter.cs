using Serilog.Events;
using Serilog.Formatting;

namespace Pryvd.Hosting;

/// <summary>
/// Prefixes each line with its priority as in sd-daemon(3), for <c>journalctl -p warning</c>. journald strips the prefix, so the
/// lines are stored as the inner formatter writes them.
/// </summary>
internal sealed class JournalFormatter(ITextFormatter lines) : ITextFormatter
{
    private const string StreamVariable = "JOURNAL_STREAM";

    /// <summary>
    /// Creates the formatter for journald. The format is terse, because the journal records the time and level itself and is read
    /// by humans.
    /// </summary>
    public static JournalFormatter Create(LogFormat format) =>
        new(
            format == LogFormat.Text
                ? new TextLineFormatter(colours: false, hasTime: false)
                : new JsonLineFormatter(isTerse: true)
        );

    public void Format(LogEvent logEvent, TextWriter output)
    {
        var priority = PriorityOf(logEvent.Level);
        if (logEvent.Exception is null)
        {
            output.Write(priority);
            lines.Format(logEvent, output);
            return;
        }

        using var text = new StringWriter();
        lines.Format(logEvent, text);
        foreach (var line in text.ToString().TrimEnd().Split('\n'))
        {
            output.WriteLine(priority + line);
        }
    }

    /// <summary>
    /// Whether the file descriptor is connected to journald. It may have been redirected since systemd set JOURNAL_STREAM.
    /// </summary>
    public static bool IsJournal(int descriptor) =>
        Environment.GetEnvironmentVariable(StreamVariable) is { } stream
        && IsJournal(stream, File.ResolveLinkTarget($"/proc/self/fd/{descriptor}", returnFinalTarget: false)?.Name);

    /// <param name="stream">The value of JOURNAL_STREAM: device and inode.</param>
    /// <param name="file">The path that the file descriptor refers to.</param>
    public static bool IsJournal(string stream, string? file) =>
        stream.Split(':') is [_, var inode] && file == $"socket:[{inode}]";

    public static string PriorityOf(LogEventLevel level) =>
        level switch
        {
            LogEventLevel.Verbose or LogEventLevel.Debug => "<7>",
            LogEventLevel.Information => "<6>",
            LogEventLevel.Warning => "<4>",
            LogEventLevel.Error => "<3>",
            _ => "<2>",
        };
}
