using Pryvd.Guard.Native;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Captures a command's output while the command runs, up to a limit. Capturing does not wait for end-of-file, because a leftover
/// child process may keep the pipe open forever.
/// </summary>
internal sealed class CommandOutput : IDisposable
{
    /// <summary>Maximum number of unread bytes that the pipe can contain when the command exits.</summary>
    private const int PipeBytes = 1 << 20;

    private const int BufferBytes = 8_192;

    private readonly int[] _pipe = new int[2];
    private readonly WakeUp _ended = new();
    private readonly Stream _captured;
    private readonly int _maxBytes;
    private readonly Task _reading;

    /// <exception cref="IOException">Too many files are open.</exception>
    public CommandOutput(Stream captured, int maxBytes)
    {
        (_captured, _maxBytes) = (captured, maxBytes);
        if (Sys.Pipe(_pipe, Sys.CloseOnExec) != 0)
        {
            throw new IOException($"A pipe for the output of a command could not be created: {Sys.LastError()}.");
        }

        _reading = Task.Factory.StartNew(Read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>The path that the command writes to.</summary>
    public string Path => $"/proc/{Environment.ProcessId}/fd/{_pipe[1]}";

    /// <summary>Call this after the command has exited. Completes when the output has been captured.</summary>
    public Task FinishAsync()
    {
        _ended.Signal();
        return _reading;
    }

    /// <summary>Call this after <see cref="FinishAsync"/>.</summary>
    public void Dispose()
    {
        _ = Sys.Close(_pipe[0]);
        _ = Sys.Close(_pipe[1]);
        _ended.Dispose();
    }

    private void Read()
    {
        Sys.PollItem[] items =
        [
            new() { Descriptor = _pipe[0], Events = Sys.Readable },
            new() { Descriptor = _ended.Descriptor, Events = Sys.Readable },
        ];
        var buffer = new byte[BufferBytes];
        for (var after = 0; after < PipeBytes; )
        {
            _ = Sys.PollUninterrupted(items, int.MaxValue);
            if (items[0].ReturnedEvents == 0 && items[1].ReturnedEvents != 0)
            {
                return;
            }

            var read = items[0].ReturnedEvents == 0 ? 0 : (int)Sys.Read(_pipe[0], buffer, buffer.Length);
            _captured.Write(buffer, 0, (int)Math.Min(read, Math.Max(0, _maxBytes - _captured.Length)));
            after += items[1].ReturnedEvents == 0 ? 0 : read;
        }
    }
}
