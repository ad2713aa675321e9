using Pryvd.Hosting;
using Serilog.Core;
using Serilog.Events;

namespace Pryvd.LogCollection;

/// <summary>
/// Writes the daemon's own log to files, from which it is sent to a collector. Nothing is written if there is no collector. Audit
/// and security entries have separate files, so a flood of other entries cannot rotate them out.
/// </summary>
public sealed class DaemonLogSink : ILogEventSink, IDisposable
{
    private readonly string _data;
    private readonly Lazy<BackgroundSink> _sink;

    /// <param name="data">The data folder.</param>
    public DaemonLogSink(string data)
    {
        _data = Path.GetFullPath(data);
        _sink = new(() => new BackgroundSink(new DaemonLogFormatter(), new DaemonLogFiles(_data).Write));

        // At startup the daemon does not know yet whether the cluster has a log collector. Assume that it does if the previous
        // daemon process wrote log files for one.
        IsEnabled = FoldersOf(_data).All(Directory.Exists);
    }

    /// <summary>Whether a node is available to collect this log.</summary>
    public bool IsEnabled { get; set; }

    /// <summary>Returns the log folders, the one for audit and security entries first.</summary>
    internal static IReadOnlyList<string> FoldersOf(string data) =>
        [Path.Combine(data, "daemon-log", LogCategory.Audit), Path.Combine(data, "daemon-log", LogCategory.Debug)];

    internal static bool IsImportant(string category) => category is LogCategory.Audit or LogCategory.Security;

    public void Emit(LogEvent logEvent)
    {
        if (IsEnabled)
        {
            _sink.Value.Emit(logEvent);
        }
    }

    public void Dispose()
    {
        if (_sink.IsValueCreated)
        {
            _sink.Value.Dispose();
        }
    }
}
