using Pryv.Internal.V1;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;
using Pryvd.Guard.Protocol;

namespace Pryvd.Guard;

/// <summary>
/// Runs short commands in containers on behalf of the daemon. Each command has its own thread, so that a slow or hung container
/// engine cannot block the guard process. This class is used only by the main thread.
/// </summary>
/// <param name="marker">
/// A random id that identifies the processes started by this guard process, in case several guards run on one machine.
/// </param>
/// <param name="inbox">The queue through which other threads pass actions to the main thread of the guard process.</param>
internal sealed class ContainerCommands(string marker, Inbox inbox)
{
    private const int MaxCommands = 200;

    /// <summary>
    /// Maximum number of unanswered commands per container, so that health checks do not pile up in the container engine. It is
    /// more than 1, so that a second hook can undo a hook that got no answer.
    /// </summary>
    private const int MaxInDoubt = 3;
    private const int StackBytes = 256 << 10;

    private readonly List<(GuardCaller Caller, ulong Id, ContainerCommand Command)> _running = [];

    // Commands that were reported as finished but may still be queued in the container engine.
    private readonly List<ContainerCommand> _inDoubt = [];
    private long _startedCount;

    /// <summary>Sends the answer to a request.</summary>
    public Action<GuardCaller, GuardReply> Answer { get; set; } = (_, _) => { };

    /// <exception cref="GuardException">The command could not be started.</exception>
    public void Start(GuardCommand request, Container container, GuardCaller caller, ulong id)
    {
        if (_inDoubt.Count(earlier => earlier.ContainerName == container.Name) >= MaxInDoubt)
        {
            throw new EngineUnresponsiveException(
                $"The container engine at {container.Engine.Path} has not answered earlier commands. Check its service: systemctl status docker podman."
            );
        }

        if (_running.Count >= MaxCommands)
        {
            throw new GuardException(
                $"{MaxCommands} commands are running in containers, which is the limit. Look for health checks that hang or run too often."
            );
        }

        var command = new ContainerCommand(container, request, $"{MarkedCommands.Variable}={marker}.inside.{++_startedCount}");
        _running.Add((caller, id, command));
        new Thread(() => Run(command, caller, id), StackBytes) { Name = container.Name, IsBackground = true }.Start();
    }

    public void Cancel(GuardCaller caller, ulong id) => Cancel(running => running.Caller == caller && running.Id == id);

    public void Signal(GuardCaller caller, ulong id, int signal) => Find(caller, id)?.Signal(signal);

    /// <summary>Resizes the command's terminal without waiting for the engine, which may be slow.</summary>
    public void Resize(GuardCaller caller, ulong id, GuardSize size) => Find(caller, id)?.Resize(size);

    private ContainerCommand? Find(GuardCaller caller, ulong id) =>
        _running.Find(running => running.Caller == caller && running.Id == id).Command;

    /// <summary>Kills the commands of a disconnected caller, or all commands if the caller is null.</summary>
    public void CancelAll(GuardCaller? caller = null) => Cancel(running => caller is null || running.Caller == caller);

    private void Cancel(Func<(GuardCaller Caller, ulong Id, ContainerCommand Command), bool> matches)
    {
        var markers = _running.Where(matches).Select(running => running.Command.Marker).ToHashSet();
        foreach (var (_, _, command) in _running.Where(running => markers.Contains(running.Command.Marker)))
        {
            command.Cancel();
        }

        if (markers.Count > 0)
        {
            CommandProcesses.Signal(markers.Contains, PosixSignals.Kill);
        }
    }

    private void Run(ContainerCommand command, GuardCaller caller, ulong id)
    {
        var reply = ReplyOf(command);
        reply.Id = id;
        inbox.Invoke(() =>
        {
            _running.RemoveAll(running => running.Command == command);
            if (command.IsInDoubt)
            {
                _inDoubt.Add(command);
            }

            Answer(caller, reply);
        });
        if (command.IsInDoubt)
        {
            command.Finish();
            inbox.Invoke(() => _inDoubt.Remove(command));
        }
    }

    private static GuardReply ReplyOf(ContainerCommand command)
    {
        try
        {
            var end = new GuardCommandEnd();
            if (command.Run() is { } code)
            {
                end.ExitCode = code;
            }

            return new GuardReply { CommandEnded = end };
        }
        catch (GuardException rejection)
        {
            return new GuardReply { Refusal = GuardRejections.ToProto(rejection) };
        }
    }
}
