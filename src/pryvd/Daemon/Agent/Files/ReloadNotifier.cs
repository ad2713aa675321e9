using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

/// <summary>
/// Notifies a running instance that its configuration files have changed. If several files specify the same reload signal or
/// command, it is sent or run only once.
/// </summary>
internal static class ReloadNotifier
{
    private const int CommandTimeoutMs = 60_000;

    /// <summary>
    /// How long to wait for a new process to install its signal handler. Without a handler the signal would terminate the
    /// process.
    /// </summary>
    private static readonly TimeSpan HandlerTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HandlerPollInterval = TimeSpan.FromMilliseconds(50);

    /// <returns>The first error, or an empty string.</returns>
    public static async Task<string> RunAsync(
        AgentEffect.NotifyReload reload,
        ProbeTarget target,
        IDriver driver,
        CancellationToken cancel
    )
    {
        var errors = new List<string>();
        foreach (
            var signal in reload.Changed.Where(file => file.OnChange == FileChange.Signal).Select(file => file.Signal).Distinct()
        )
        {
            errors.Add(await SignalAsync(reload.Run, signal, driver, cancel));
        }

        foreach (
            var command in reload
                .Changed.Where(file => file.OnChange == FileChange.Command)
                .Select(file => file.Command)
                .DistinctBy(command => string.Join('\0', command))
        )
        {
            var run = new CheckSpec("on_change", CheckKind.Command, "", "", command, CommandTimeoutMs, CommandTimeoutMs, 1, 1, 0);
            errors.Add(
                await RunAsync(run, target, cancel) is { } error
                    ? $"'{command[0]}' failed {StatusReasons.AfterFilesChanged}: {error}"
                    : ""
            );
        }

        return errors.FirstOrDefault(error => error.Length > 0) ?? "";
    }

    private static async Task<string?> RunAsync(CheckSpec command, ProbeTarget target, CancellationToken cancel)
    {
        try
        {
            return await Probes.ProbeAsync(command, target, cancel);
        }
        catch (DriverException failure)
        {
            return failure.Message;
        }
    }

    /// <summary>
    /// Sends the reload signal. The pid is fetched from the driver first, because a cached pid may have been reused by another
    /// process.
    /// </summary>
    private static async Task<string> SignalAsync(DriverInstance run, string signal, IDriver driver, CancellationToken cancel)
    {
        try
        {
            var found = (await driver.ListAsync(cancel)).FirstOrDefault(item =>
                item.Instance == run.Instance && item.Run == run.Run && item.End is null
            );
            await AwaitHandlerAsync(found?.Pid ?? 0, PosixSignals.NumberOf(signal), cancel);
            if (found is null || (found.Pid > 0 && Sys.Kill(found.Pid, PosixSignals.NumberOf(signal)) == 0))
            {
                return "";
            }

            return $"{signal} could not be sent {StatusReasons.AfterFilesChanged}: {(found.Pid > 0 ? Sys.LastError() : "its process is not known")}";
        }
        catch (DriverException failure)
        {
            return $"{signal} could not be sent {StatusReasons.AfterFilesChanged}: {failure.Message}";
        }
    }

    private static async Task AwaitHandlerAsync(int pid, int signal, CancellationToken cancel)
    {
        for (
            var waited = TimeSpan.Zero;
            waited < HandlerTimeout && ProcessTable.HasDefaultAction(pid, signal);
            waited += HandlerPollInterval
        )
        {
            await Task.Delay(HandlerPollInterval, TimeProvider.System, cancel);
        }
    }
}
