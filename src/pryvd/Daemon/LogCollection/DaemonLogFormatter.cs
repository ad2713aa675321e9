using Pryvd.Hosting;
using Serilog.Events;
using Serilog.Formatting;

namespace Pryvd.LogCollection;

/// <summary>Formats a daemon log entry as JSON, prefixed with its category for <see cref="DaemonLogFiles"/>.</summary>
internal sealed class DaemonLogFormatter : ITextFormatter
{
    private readonly JsonLineFormatter _json = new();

    public void Format(LogEvent logEvent, TextWriter output)
    {
        output.Write(LogText.CategoryOf(logEvent));
        output.Write(' ');
        _json.Format(logEvent, output);
    }
}
