using System.Globalization;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Formatting.Json;
using Serilog.Parsing;

namespace Pryvd.Hosting;

/// <summary>Formats the log as one JSON object per line, with time, level, category, message, properties and exception.</summary>
/// <param name="isTerse">
/// Whether to omit properties that already appear in the message, which suits human readers. Audit entries always keep their
/// properties, because they are searched by property.
/// </param>
internal sealed class JsonLineFormatter(bool isTerse = false) : ITextFormatter
{
    private const int MaxTimeLength = 33;

    private static readonly JsonValueFormatter Values = new(typeTagName: null);

    public void Format(LogEvent logEvent, TextWriter output)
    {
        output.Write("{\"time\":\"");
        Span<char> time = stackalloc char[MaxTimeLength];
        logEvent.Timestamp.UtcDateTime.TryFormat(time, out var characters, "O", CultureInfo.InvariantCulture);
        output.Write(time[..characters]);
        output.Write("\",\"level\":\"");
        output.Write(LogText.LevelName(logEvent.Level));
        output.Write("\",\"category\":");
        JsonValueFormatter.WriteQuotedJsonString(LogText.CategoryOf(logEvent), output);
        output.Write(",\"message\":");
        JsonValueFormatter.WriteQuotedJsonString(LogText.MessageOf(logEvent), output);
        if (CompactLogEntry.From(logEvent) is { } preformatted)
        {
            output.Write(",\"properties\":{");
            preformatted.WriteProperties(output);
            output.Write('}');
        }
        else
        {
            WriteProperties(logEvent, output);
        }

        if (logEvent.Exception is { } exception)
        {
            output.Write(",\"exception\":");
            JsonValueFormatter.WriteQuotedJsonString(exception.ToString(), output);
        }

        output.WriteLine('}');
    }

    private void WriteProperties(LogEvent logEvent, TextWriter output)
    {
        var separator = ",\"properties\":{";
        foreach (var (name, value) in logEvent.Properties)
        {
            if (name == LogCategory.Property || (isTerse && IsRedundant(name, logEvent.MessageTemplate)))
            {
                continue;
            }

            output.Write(separator);
            JsonValueFormatter.WriteQuotedJsonString(name, output);
            output.Write(':');
            Values.Format(value, output);
            separator = ",";
        }

        output.Write(separator == "," ? "}" : null);
    }

    /// <summary>
    /// Whether a property can be omitted: it already appears in the message, or it is the source context, which is always pryvd.
    /// </summary>
    private static bool IsRedundant(string name, MessageTemplate template) =>
        name == Constants.SourceContextPropertyName
        || template.Tokens.Any(token => token is PropertyToken property && property.PropertyName == name);
}
