using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

/// <summary>
/// Notifies a running instance that files have changed. Each distinct signal and command is used once, however many files specify
/// it.
/// </summary>
internal static class Telling
{
    private const int CommandMs = 60_000;

    /// <summary>
    /// How long to wait for a new process to install its signal handler. Without a handler the signal would terminate the
    /// process.
    /// </summary>
    private static readonly TimeSpan HandlerPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HandlerPace = TimeSpan.FromMilliseconds(50);

    /// <returns>The first error, or an empty string.</returns>
    public static async Task<string> RunAsync(AgentEffect.Tell tell, ProbeTarget target, IDriver driver, CancellationToken cancel)
    {
        var problems = new List<string>();
        foreach (var signal in tell.Changed.Where(file => file.OnChange == FileChange.Signal).Select(file => file.Signal).Distinct())
        {
            problems.Add(await SignalAsync(tell.Run, signal, driver, cancel));
        }

        foreach (var command in tell.Changed.Where(file => file.OnChange == FileChange.Command).Select(file => file.Command).DistinctBy(command => string.Join('\0', command)))
        {
            var run = new CheckSpec("on_change", CheckKind.Command, "", "", command, CommandMs, CommandMs, 1, 1, 0);
            problems.Add(await RunAsync(run, target, cancel) is { } problem ? $"'{command[0]}' failed after a change of its files: {problem}" : "");
        }

        return problems.FirstOrDefault(problem => problem.Length > 0) ?? "";
    }

    private static async Task<string?> RunAsync(CheckSpec command, ProbeTarget target, CancellationToken cancel)
    {
        try
        {
            return await Probes.LookAsync(command, target, cancel);
        }
        catch (DriverException silence)
        {
            return silence.Message;
        }
    }

    /// <summary>Asks the driver for the current pid, because an earlier one may have been reused by another process.</summary>
    private static async Task<string> SignalAsync(DriverInstance run, string signal, IDriver driver, CancellationToken cancel)
    {
        try
        {
            var found = (await driver.ListAsync(cancel)).FirstOrDefault(item => item.Instance == run.Instance && item.Run == run.Run && item.End is null);
            await AwaitHandlerAsync(found?.Pid ?? 0, PosixSignals.NumberOf(signal), cancel);
            if (found is null || (found.Pid > 0 && Sys.Kill(found.Pid, PosixSignals.NumberOf(signal)) == 0))
            {
                return "";
            }

            return $"{signal} could not be sent after a change of its files: {(found.Pid > 0 ? Sys.LastError() : "its process is not known")}";
        }
        catch (DriverException failure)
        {
            return $"{signal} could not be sent after a change of its files: {failure.Message}";
        }
    }

    private static async Task AwaitHandlerAsync(int pid, int signal, CancellationToken cancel)
    {
        for (var waited = TimeSpan.Zero; waited < HandlerPatience && ProcessTable.EndsBy(pid, signal); waited += HandlerPace)
        {
            await Task.Delay(HandlerPace, cancel);
        }
    }
}
