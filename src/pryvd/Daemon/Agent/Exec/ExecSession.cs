using System.IO.Pipes;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Agent.Exec;

/// <summary>
/// An operator's exec session: a program running in an instance, with its standard streams connected to the client. When the
/// client disconnects, the program receives SIGHUP and is killed if it keeps running.
/// </summary>
/// <param name="to">The stream to the client.</param>
internal sealed class ExecSession(IDriver driver, IServerStreamWriter<ProgramOutput> to) : IDisposable
{
    /// <summary>How long the exec session's program may take to clean up after SIGHUP.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>
    /// After the program has exited, reading its output stops if nothing arrives for this long. A leftover child process could
    /// otherwise keep the output open forever.
    /// </summary>
    private static readonly TimeSpan DrainIdleTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Maximum time for reading the remaining output after the program has exited. Without a limit, a leftover child process
    /// could keep writing forever. The time is enough to deliver the program's own output unless the client is slow.
    /// </summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private const int ChunkBytes = 64 << 10;

    /// <summary>With pipes of one chunk, the program and the daemon would wake each other for each.</summary>
    private const int PipeBytes = 4 * ChunkBytes;

    private const int KilledExitCode = 137;

    /// <summary>
    /// Shell script that runs the program with the pseudo-terminal as its controlling terminal. Opening the terminal makes it the
    /// controlling terminal of the Unix session.
    /// </summary>
    private const string EnterTerminal = "exec \"$@\" <>\"$0\" >&0 2>&0";

    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly CancellationTokenSource _kill = new();
    private readonly CancellationTokenSource _end = new();
    private readonly AnonymousPipeServerStream _input = CreatePipe(PipeDirection.Out);
    private readonly AnonymousPipeServerStream _output = CreatePipe(PipeDirection.In);
    private readonly AnonymousPipeServerStream _errors = new(PipeDirection.In);
    private PseudoTerminal? _terminal;
    private volatile RunningCommand? _running;
    private volatile bool _isClientDisconnected;
    private volatile string _reason = "";
    private int _chunkCount;
    private int _sending;

    /// <summary>Runs the operator's command, and returns after its exit status was sent to the client.</summary>
    /// <param name="size">Terminal size, or null to use pipes.</param>
    /// <param name="from">The stream from the client.</param>
    /// <param name="disconnected">Signals that the client has disconnected.</param>
    /// <exception cref="DriverException">
    /// The operator's command could not be started, or the process driver lost track of it.
    /// </exception>
    /// <exception cref="IOException">No terminal could be allocated.</exception>
    public async Task RunAsync(
        CommandRequest command,
        TerminalSize? size,
        IAsyncStreamReader<ProgramInput> from,
        CancellationToken disconnected
    )
    {
        _terminal = size is not null && command.Inside is null ? PseudoTerminal.Open() : null;
        _terminal?.Resize(size!.Columns, size.Rows);
        var ready = (_terminal is { } own ? InTerminal(command, own) : Piped(command)) with
        {
            OnStarted = running => _running = running,
        };
        await using var hangingUp = disconnected.Register(() => HangUp(""));
        _ = FeedAsync(from);
        var outputPump = _terminal is null
            ? Task.WhenAll(
                DrainAsync(_output, data => new ProgramOutput { Data = data }),
                DrainAsync(_errors, data => new ProgramOutput { Errors = data })
            )
            : _terminal.ReadAsync(shown =>
                SendAsync(new ProgramOutput { Data = UnsafeByteOperations.UnsafeWrap(shown) }).GetAwaiter().GetResult()
            );
        try
        {
            var end = await driver.RunAsync(ready, _kill.Token)
                ?? throw new DriverException(
                    "The guard process of this node is older than its daemon and cannot run interactive programs. "
                        + "Restart pryvd-guard at a time when projects with automatic failover may be interrupted."
                );
            await FinishAsync(outputPump);
            await EndAsync(end.ExitCode ?? KilledExitCode);
        }
        catch (OperationCanceledException) when (_kill.IsCancellationRequested)
        {
            await EndAsync(KilledExitCode);
        }
        finally
        {
            await _end.CancelAsync();
        }
    }

    /// <summary>Sends SIGHUP to the exec session's process, and kills the process after the grace period.</summary>
    /// <param name="reason">Shown to the client. Empty if the client has disconnected.</param>
    public void HangUp(string reason)
    {
        if (_kill.IsCancellationRequested)
        {
            return;
        }

        _reason = reason;
        _isClientDisconnected |= reason.Length == 0;
        _kill.CancelAfter(Grace);
        _terminal?.Dispose();
        _input.Dispose();
        _ = _running?.SignalAsync(PosixSignals.HangUp);
    }

    public void Dispose()
    {
        _terminal?.Dispose();
        _input.Dispose();
        _output.Dispose();
        _errors.Dispose();
    }

    private static AnonymousPipeServerStream CreatePipe(PipeDirection direction)
    {
        var pipe = new AnonymousPipeServerStream(direction);

        // If the kernel refuses, the pipe keeps its size.
        _ = Libc.Control((int)pipe.SafePipeHandle.DangerousGetHandle(), Libc.SetPipeSize, PipeBytes);
        return pipe;
    }

    private CommandRequest Piped(CommandRequest command) =>
        command with
        {
            Input = PathOf(_input),
            Output = PathOf(_output),
            Error = PathOf(command.Terminal is null ? _errors : _output),
        };

    private static CommandRequest InTerminal(CommandRequest command, PseudoTerminal terminal)
    {
        if (
            command.User is { } user
            && UserAccount.Find(user) is var owner
            && Libc.ChangeOwner(terminal.Path, owner.User, uint.MaxValue) != 0
        )
        {
            throw new IOException(
                $"The owner of the program's terminal could not be changed to user {user}: {Libc.LastError()}."
            );
        }

        return command with
        {
            Command = ["/bin/sh", "-c", EnterTerminal, terminal.Path, .. command.Command],
            Input = NullDevice.Path,
        };
    }

    /// <summary>Returns the path through which another process opens its end of the pipe.</summary>
    private static string PathOf(AnonymousPipeServerStream pipe) =>
        $"/proc/{Environment.ProcessId}/fd/{pipe.ClientSafePipeHandle.DangerousGetHandle()}";

    /// <summary>Forwards the client's input until the exec session's process has exited.</summary>
    private async Task FeedAsync(IAsyncStreamReader<ProgramInput> from)
    {
        try
        {
            while (await from.MoveNext(_end.Token))
            {
                await HandleInputAsync(from.Current);
            }

            await _input.DisposeAsync();
        }
        catch (Exception lost)
            when (lost is RpcException or IOException or OperationCanceledException or InvalidOperationException)
        {
            if (!_end.IsCancellationRequested)
            {
                HangUp("");
            }
        }
    }

    private async Task HandleInputAsync(ProgramInput input)
    {
        switch (input.WhatCase)
        {
            case ProgramInput.WhatOneofCase.Data when _terminal is not null:
                await _terminal.WriteAsync(input.Data.Memory, _end.Token);
                break;
            case ProgramInput.WhatOneofCase.Data:
                await WriteAsync(input.Data.Memory);
                break;
            case ProgramInput.WhatOneofCase.Size when _terminal is not null:
                _terminal.Resize(input.Size.Columns, input.Size.Rows);
                break;
            case ProgramInput.WhatOneofCase.Size:
                await (_running?.ResizeAsync(input.Size.Columns, input.Size.Rows) ?? Task.CompletedTask);
                break;
            case ProgramInput.WhatOneofCase.End:
                await _input.DisposeAsync();
                break;
        }
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> data)
    {
        try
        {
            await _input.WriteAsync(data, _end.Token);
        }
        catch (Exception closed) when (closed is IOException or ObjectDisposedException)
        {
            // The program has closed its standard input. This is not an error, and the program may keep running.
        }
    }

    private async Task DrainAsync(Stream from, Func<ByteString, ProgramOutput> chunk)
    {
        var buffer = new byte[ChunkBytes];
        for (int read; (read = await from.ReadAsync(buffer)) > 0; )
        {
            await SendAsync(chunk(UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, read))));
        }
    }

    /// <summary>After the client disconnects, output is still read and discarded, so that the program does not block.</summary>
    private async Task SendAsync(ProgramOutput chunk)
    {
        Interlocked.Increment(ref _chunkCount);
        Interlocked.Increment(ref _sending);
        await _writeLock.WaitAsync();
        try
        {
            await (_isClientDisconnected ? Task.CompletedTask : to.WriteAsync(chunk));
        }
        catch (Exception lost)
            when (lost is RpcException or IOException or OperationCanceledException or InvalidOperationException)
        {
            HangUp("");
        }
        finally
        {
            _writeLock.Release();
            Interlocked.Decrement(ref _sending);
        }
    }

    private async Task FinishAsync(Task outputPump)
    {
        // Close the daemon's copies of the pipes' write ends, so that the readers see end-of-file. The program's copies were
        // closed when it exited.
        _output.DisposeLocalCopyOfClientHandle();
        _errors.DisposeLocalCopyOfClientHandle();
        var end = Deadline.In(DrainTimeout);
        for (var before = -1; !outputPump.IsCompleted && (_sending > 0 || (before != _chunkCount && !end.IsExpired)); )
        {
            before = _chunkCount;
            await Task.WhenAny(outputPump, Task.Delay(DrainIdleTimeout, TimeProvider.System));
        }

        // The time limits are needed only if a leftover child process still has the pipes open. Otherwise the output is finite
        // and is read completely, even if the daemon is slow.
        if (_terminal is null && !HasWriter(_output) && !HasWriter(_errors))
        {
            await outputPump.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static bool HasWriter(AnonymousPipeServerStream pipe)
    {
        Sys.PollItem[] items = [new() { Descriptor = (int)pipe.SafePipeHandle.DangerousGetHandle(), Events = Sys.Readable }];
        _ = Sys.PollUninterrupted(items, 0);
        return (items[0].ReturnedEvents & Sys.Closed) == 0;
    }

    private async Task EndAsync(int exitCode)
    {
        await _writeLock.WaitAsync();
        try
        {
            await (
                _isClientDisconnected
                    ? Task.CompletedTask
                    : to.WriteAsync(
                        new ProgramOutput
                        {
                            End = new ProgramEnd { ExitCode = exitCode, Reason = _reason },
                        }
                    )
            );
        }
        finally
        {
            _isClientDisconnected = true;
            _writeLock.Release();
        }
    }
}
