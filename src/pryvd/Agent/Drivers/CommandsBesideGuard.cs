using System.Collections.Concurrent;
using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Guard;
using Pryvd.Guard.Containers;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Runs commands in containers directly while the guard is older than this daemon. An old guard would give them full privileges
/// on the machine, or no terminal. A current guard runs them itself.
/// </summary>
internal sealed class CommandsBesideGuard
{
    private static long _begun;

    // Commands that the engine has not answered yet.
    private readonly ConcurrentDictionary<ContainerCommand, string> _doubtful = [];

    /// <summary>Runs the command in the container of the given run.</summary>
    /// <exception cref="DriverException">The engine rejected the command or did not respond.</exception>
    public async Task<CommandEnd> RunAsync(CommandOrder order, GuardRun run, CancellationToken cancel)
    {
        if (_doubtful.Values.Count(place => place == run.Container) >= ContainerCommands.MostDoubtful)
        {
            throw new DriverException($"The container engine at {run.Engine} has not answered the previous commands.") { IsEngineSilent = true };
        }

        var mark = string.Create(CultureInfo.InvariantCulture, $"{MarkedCommands.Variable}={Environment.ProcessId}.inside.{Interlocked.Increment(ref _begun)}");
        var command = new ContainerCommand(new Container(new Engine(run.Engine), run.Container), GuardMessages.CommandOf(order), mark);
        await using var cancelling = cancel.Register(command.Cancel);
        order.Begun?.Invoke(new RunningCommand(
            signal => OnThread(() => Tell(mark, signal)),
            (columns, rows) =>
            {
                command.Resize(new GuardSize { Columns = columns, Rows = rows });
                return Task.CompletedTask;
            }));
        try
        {
            var code = await OnThread(command.Run);
            cancel.ThrowIfCancellationRequested();
            return new CommandEnd(code);
        }
        catch (GuardException refusal)
        {
            cancel.ThrowIfCancellationRequested();
            throw new DriverException(refusal.Message, refusal) { IsEngineSilent = refusal is EngineSilenceException or EngineMissingException };
        }
        finally
        {
            if (command.IsInDoubt)
            {
                _ = FinishAsync(command);
            }
        }
    }

    private static int Tell(string mark, int signal)
    {
        MarkedCommands.Tell(line => line == mark, signal);
        return 0;
    }

    private async Task FinishAsync(ContainerCommand command)
    {
        _doubtful[command] = command.Place;
        await OnThread(() =>
        {
            command.Finish();
            return 0;
        });
        _doubtful.TryRemove(command, out _);
    }

    private static Task<T> OnThread<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
