using Serilog.Events;

namespace Pryvd.Hosting;

/// <summary>The categories of log entries, by intended audience. Every entry has a category.</summary>
public static class LogCategory
{
    /// <summary>Name of the log property that holds the category.</summary>
    public const string Property = "category";

    /// <summary>For debugging the daemon.</summary>
    public const string Debug = "debug";

    /// <summary>Warnings and errors for the node's operator.</summary>
    public const string Operation = "operation";

    /// <summary>Records which user or node made each change.</summary>
    public const string Audit = "audit";

    /// <summary>Rejected requests, revocations and suspicious activity.</summary>
    public const string Security = "security";

    /// <summary>The category property for audit entries that are created without a template.</summary>
    internal static readonly LogEventProperty AuditProperty = new(Property, new ScalarValue(Audit));

    /// <summary>
    /// The property that marks a log entry as security-related. Used for entries that are built without a message template.
    /// </summary>
    internal static readonly LogEventProperty SecurityProperty = new(Property, new ScalarValue(Security));
}
