namespace Pryvd.Guard.Containers;

/// <summary>
/// Connects the supervisor of a container with the command that attaches to the container's streams. The command attaches
/// between the creation and the start, so no output is lost, and the program never runs without its session.
/// </summary>
internal sealed class ContainerAttachment
{
    private const int PollIntervalMs = 100;
    private const int AttachTimeoutMs = 30_000;

    private readonly TaskCompletionSource _created = new();
    private readonly TaskCompletionSource _attached = new();
    private readonly TaskCompletionSource _started = new();
    private readonly TaskCompletionSource<int> _exited = new();

    /// <summary>The supervisor calls this once the container exists.</summary>
    /// <exception cref="EngineException">No command has attached in time.</exception>
    public void AwaitCommand(Func<bool> isWanted)
    {
        _created.TrySetResult();
        for (var waitedMs = 0; isWanted() && !_attached.Task.Wait(PollIntervalMs); waitedMs += PollIntervalMs)
        {
            if (waitedMs >= AttachTimeoutMs)
            {
                throw new EngineException("The session of the container did not connect to it.");
            }
        }
    }

    public void Started() => _started.TrySetResult();

    public void Exited(int code) => _exited.TrySetResult(code);

    /// <summary>Makes each wait of the command throw, unless its step has already succeeded.</summary>
    public void Fail(string reason)
    {
        var failure = new EngineException(reason);
        _created.TrySetException(failure);
        _started.TrySetException(failure);
        _exited.TrySetException(failure);
    }

    public void AwaitCreation() => _created.Task.GetAwaiter().GetResult();

    /// <summary>Lets the container start, and waits until it has.</summary>
    public void Start()
    {
        _attached.TrySetResult();
        _started.Task.GetAwaiter().GetResult();
    }

    /// <summary>Returns the exit code, or null if the command was cancelled first.</summary>
    public int? AwaitExit(Func<bool> isCancelled)
    {
        while (Task.WaitAny([_exited.Task], PollIntervalMs) < 0)
        {
            if (isCancelled())
            {
                return null;
            }
        }

        return _exited.Task.GetAwaiter().GetResult();
    }
}
