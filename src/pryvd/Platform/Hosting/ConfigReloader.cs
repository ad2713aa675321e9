using System.Runtime.InteropServices;
using Serilog;
using Serilog.Core;

namespace Pryvd.Hosting;

/// <summary>
/// Reloads the configuration on SIGHUP. Settings that can change at run time are applied, those that need a restart are reported,
/// and an invalid configuration changes nothing.
/// </summary>
internal sealed class ConfigReloader : IDisposable
{
    private readonly ServiceManager _systemd;
    private readonly Func<ConfigResult> _read;
    private readonly DaemonOptions _running;
    private readonly LoggingLevelSwitch _level;
    private readonly Func<string> _status;
    private readonly ILogger _log;
    private readonly Lock _oneAtATime = new();
    private readonly PosixSignalRegistration _registration;
    private volatile string _statusSuffix = "";

    /// <param name="systemd">Notified when a reload starts and ends.</param>
    /// <param name="read">Loads the configuration from all sources.</param>
    /// <param name="running">The options that the daemon was started with.</param>
    /// <param name="status">Returns the node's status text for systemd.</param>
    public ConfigReloader(
        ServiceManager systemd,
        Func<ConfigResult> read,
        DaemonOptions running,
        LoggingLevelSwitch level,
        Func<string> status,
        ILogger log
    )
    {
        (_systemd, _read, _running, _level, _status, _log) = (systemd, read, running, level, status, log);
        _registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            Run();
        });
    }

    /// <summary>
    /// Returns the node's status text for systemd, plus a remark if the last reload could not apply some settings. The remark
    /// stays when the rest of the text changes.
    /// </summary>
    public string Status() => _status() + _statusSuffix;

    public void Dispose() => _registration.Dispose();

    internal void Run()
    {
        lock (_oneAtATime)
        {
            _systemd.Reloading();
            _statusSuffix = Apply(_read());
            _systemd.Ready(Status());
        }
    }

    /// <returns>A note on the changes that could not be applied, to append to the status text for systemd.</returns>
    private string Apply(ConfigResult read)
    {
        if (read.Options is not { } options)
        {
            var errors = string.Join(" | ", read.Errors);
            _log.Error("The reloaded configuration is invalid, nothing was changed: {Problems}", errors);
            return $"; the configuration on disk is invalid: {errors}";
        }

        _level.MinimumLevel = options.LogLevel;
        var needRestart = RestartOnlySettings.Changed(_running, options);
        _log.Information("The configuration was reloaded: log_level is {Level}", options.LogLevel);
        if (needRestart.Count == 0)
        {
            return "";
        }

        _log.Warning("The changes to {Settings} take effect at the next restart", needRestart);
        return $"; {string.Join(", ", needRestart)} changed, restart to apply";
    }
}
