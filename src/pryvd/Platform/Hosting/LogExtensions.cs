using Serilog;
using Serilog.Core;

namespace Pryvd.Hosting;

public static class LogExtensions
{
    /// <summary>Logs a security warning, such as a rejected request or a suspected unauthorized action.</summary>
    [MessageTemplateFormatMethod("template")]
    public static void Security(this ILogger log, string template, params object?[] values) =>
        log.ForContext(LogCategory.Property, LogCategory.Security).Warning(template, values);
}
