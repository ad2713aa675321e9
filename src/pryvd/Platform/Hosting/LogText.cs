using System.Globalization;
using Pryvd.Model;
using Serilog.Events;

namespace Pryvd.Hosting;

/// <summary>Helpers shared by both log formats: level names and single-line messages.</summary>
internal static class LogText
{
    public static string LevelName(LogEventLevel level) =>
        level switch
        {
            LogEventLevel.Verbose => "trace",
            LogEventLevel.Debug => "debug",
            LogEventLevel.Information => "info",
            LogEventLevel.Warning => "warning",
            LogEventLevel.Error => "error",
            _ => "fatal",
        };

    public static string MessageOf(LogEvent entry) =>
        CompactLogEntry.From(entry)?.Message ?? entry.RenderMessage(CultureInfo.InvariantCulture);

    public static string CategoryOf(LogEvent entry)
    {
        if (entry.Properties.TryGetValue(LogCategory.Property, out var value) && value is ScalarValue { Value: string category })
        {
            return category;
        }

        return entry.Level >= LogEventLevel.Warning ? LogCategory.Operation : LogCategory.Debug;
    }

    /// <summary>Escapes control characters, so that an untrusted value cannot forge log lines or move the cursor.</summary>
    public static string OneLine(string text) => TextEscaping.OneLine(text);
}
