using System.Collections.Concurrent;
using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Guard;
using Pryvd.Guard.Containers;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Runs commands in containers directly from the daemon instead of through the guard process. This fallback is used while an
/// older version of the guard is running. An old guard would run these commands with full privileges on the host, or without a
/// terminal.
/// </summary>
internal sealed class DirectContainerCommands
{
    private static long _commandCount;

    // The commands for which the container engine has not yet responded.
    private readonly ConcurrentDictionary<ContainerCommand, string> _unanswered = [];

    /// <summary>Runs the command in the given container.</summary>
    /// <exception cref="DriverException">The engine rejected the command or did not respond.</exception>
    public async Task<CommandExit> RunAsync(CommandRequest request, GuardRun run, CancellationToken cancel)
    {
        if (_unanswered.Values.Count(container => container == run.Container) >= ContainerCommands.MaxInDoubt)
        {
            throw new DriverException($"The container engine at {run.Engine} has not answered the previous commands.")
            {
                IsEngineUnresponsive = true,
            };
        }

        var marker = string.Create(
            CultureInfo.InvariantCulture,
            $"{MarkedCommands.Variable}={Environment.ProcessId}.inside.{Interlocked.Increment(ref _commandCount)}"
        );
        var command = new ContainerCommand(
            new Container(new Engine(run.Engine), run.Container),
            GuardMessages.CommandOf(request with { PrefersShell = false }),
            marker
        );
        await using var cancelling = cancel.Register(command.Cancel);
        request.OnStarted?.Invoke(
            new RunningCommand(
                signal => OnThread(() => Signal(marker, signal)),
                (columns, rows) =>
                {
                    command.Resize(new GuardSize { Columns = columns, Rows = rows });
                    return Task.CompletedTask;
                }
            )
        );
        try
        {
            var code = await OnThread(command.Run);
            cancel.ThrowIfCancellationRequested();
            return new CommandExit(code);
        }
        catch (GuardException failure)
        {
            cancel.ThrowIfCancellationRequested();
            throw new DriverException(failure.Message, failure)
            {
                IsEngineUnresponsive = failure is EngineUnresponsiveException or EngineMissingException,
            };
        }
        finally
        {
            if (command.IsInDoubt)
            {
                _ = FinishAsync(command);
            }
        }
    }

    private static int Signal(string marker, int signal)
    {
        CommandProcesses.Signal(line => line == marker, signal);
        return 0;
    }

    private async Task FinishAsync(ContainerCommand command)
    {
        _unanswered[command] = command.ContainerName;
        await OnThread(() =>
        {
            command.Finish();
            return 0;
        });
        _unanswered.TryRemove(command, out _);
    }

    private static Task<T> OnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
