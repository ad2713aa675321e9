using Serilog.Events;
using Serilog.Parsing;

namespace Pryvd.Hosting;

/// <summary>
/// A log entry stored as a single property value, to reduce allocations. Used for entries that occur thousands of times per
/// second. A message template would allocate about fifteen objects per entry.
/// </summary>
internal abstract class CompactLogEntry : LogEventPropertyValue
{
    private const string Name = "entry";

    private static readonly MessageTemplate Template = new([new PropertyToken(Name, "{" + Name + "}")]);

    public abstract string Message { get; }

    /// <summary>Writes the entry's fields as members of a JSON object, without the braces.</summary>
    public abstract void WriteProperties(TextWriter json);

    public override void Render(TextWriter output, string? format = null, IFormatProvider? formatProvider = null) =>
        output.Write(Message);

    /// <summary>Returns the compact entry of a log event, or null for an ordinary event.</summary>
    public static CompactLogEntry? From(LogEvent entry) =>
        ReferenceEquals(entry.MessageTemplate, Template) ? (CompactLogEntry)entry.Properties[Name] : null;

    /// <param name="category">The category property.</param>
    public LogEvent ToLogEvent(DateTimeOffset time, LogEventLevel level, LogEventProperty category) =>
        new(time, level, exception: null, Template, [category, new LogEventProperty(Name, this)]);
}
