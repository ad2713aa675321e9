using Microsoft.Extensions.Logging;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;

namespace Pryvd.Hosting;

/// <summary>Configures the daemon's console log: text on a terminal, JSON lines otherwise.</summary>
public static class LogSetup
{
    private const int StandardOutput = 1;

    /// <param name="level">The minimum level, which can be changed at run time.</param>
    /// <param name="extraSink">An additional sink that receives every entry.</param>
    public static Logger Create(LoggingLevelSwitch level, LogFormat format, ILogEventSink extraSink)
    {
        var lines = JournalFormatter.IsJournal(StandardOutput)
            ? JournalFormatter.Create(format)
            : Formatter(format, isTerminal: !Console.IsOutputRedirected);
        return Configure(level)
            .WriteTo.Sink(new BackgroundSink(lines, Console.OpenStandardOutput().Write))
            .WriteTo.Sink(extraSink)
            .CreateLogger();
    }

    /// <summary>Configures all logger settings except the outputs (Serilog sinks).</summary>
    internal static LoggerConfiguration Configure(LoggingLevelSwitch level) =>
        new LoggerConfiguration()
            .MinimumLevel.ControlledBy(level)
            .MinimumLevel.Override("Microsoft", LogEventLevel.Warning)
            .MinimumLevel.Override("System", LogEventLevel.Warning)
            .MinimumLevel.Override("Grpc", LogEventLevel.Fatal)
            .Enrich.FromLogContext();

    internal static ITextFormatter Formatter(LogFormat format, bool isTerminal) =>
        (format, isTerminal) switch
        {
            (LogFormat.Json, _) or (LogFormat.Auto, false) => new JsonLineFormatter(),
            _ => new TextLineFormatter(colours: isTerminal),
        };

    /// <summary>Routes ASP.NET Core's log output to the same logger.</summary>
    public static ILoggingBuilder UseSerilog(this ILoggingBuilder builder, Serilog.ILogger log)
    {
        builder.ClearProviders();
        return builder.AddSerilog(log, dispose: false);
    }
}
