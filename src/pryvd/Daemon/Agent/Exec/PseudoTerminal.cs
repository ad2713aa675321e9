using System.Runtime.InteropServices;
using Pryvd.Guard.Native;

namespace Pryvd.Agent.Exec;

/// <summary>
/// The master side of a pseudo-terminal for a program on this machine. When it is closed, the kernel sends SIGHUP to the
/// processes in the terminal.
/// </summary>
internal sealed class PseudoTerminal : IDisposable
{
    private const string Library = "libc";
    private const int NoControllingTerminal = 0x100;
    private const nuint SetWindowSize = 0x5414;
    private const int ChunkBytes = 32 << 10;
    private static readonly TimeSpan WriteRetryDelay = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private readonly WakeUp _end = new();
    private readonly int _master;
    private bool _isClosed;
    private bool _isReading;

    private PseudoTerminal(int master, string path) => (_master, Path) = (master, path);

    /// <summary>Path of the slave side of the pseudo-terminal, which the child process opens.</summary>
    public string Path { get; }

    /// <exception cref="IOException">No pseudo-terminal is available.</exception>
    public static PseudoTerminal Open()
    {
        var name = new byte[64];
        var master = NewTerminal(Sys.ReadWrite | NoControllingTerminal | Sys.CloseOnExec | Sys.NonBlocking);
        if (master >= 0 && Grant(master) == 0 && Unlock(master) == 0 && NameOf(master, name, (nuint)name.Length) == 0)
        {
            return new PseudoTerminal(master, System.Text.Encoding.ASCII.GetString(name, 0, Array.IndexOf(name, (byte)0)));
        }

        var reason = Sys.LastError();
        _ = master < 0 ? 0 : Sys.Close(master);
        throw new IOException($"This node could not allocate a terminal for the program: {reason}.");
    }

    public void Resize(int columns, int rows)
    {
        ushort[] size = [(ushort)Math.Clamp(rows, 1, ushort.MaxValue), (ushort)Math.Clamp(columns, 1, ushort.MaxValue), 0, 0];
        lock (_gate)
        {
            _ = _isClosed ? 0 : Control(_master, SetWindowSize, size);
        }
    }

    /// <summary>Writes input as if it were typed. Input to a closed terminal is discarded.</summary>
    public async Task WriteAsync(ReadOnlyMemory<byte> input, CancellationToken cancel)
    {
        for (var rest = input.ToArray(); rest.Length > 0; )
        {
            var written = TryIo(() => Sys.Write(_master, rest, rest.Length));
            if (written < 0)
            {
                // The program is not reading, and the input buffer is full.
                await Task.Delay(WriteRetryDelay, TimeProvider.System, cancel);
            }
            else if (written == 0)
            {
                return;
            }

            rest = rest[Math.Max(0, (int)written)..];
        }
    }

    /// <summary>Reads output on a dedicated thread until the terminal is closed or no process has it open.</summary>
    public Task ReadAsync(Action<ReadOnlyMemory<byte>> onOutput)
    {
        _isReading = true;
        return Task.Factory.StartNew(
            () => Read(onOutput),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            _ = Sys.Close(_master);
            _end.Signal();
            if (!_isReading)
            {
                _end.Dispose();
            }
        }
    }

    private void Read(Action<ReadOnlyMemory<byte>> onOutput)
    {
        try
        {
            ReadToEnd(onOutput);
        }
        finally
        {
            lock (_gate)
            {
                _isReading = false;
                if (_isClosed)
                {
                    _end.Dispose();
                }
            }
        }
    }

    private void ReadToEnd(Action<ReadOnlyMemory<byte>> onOutput)
    {
        var chunk = new byte[ChunkBytes];
        Sys.PollItem[] items =
        [
            new() { Descriptor = _master, Events = Sys.Readable },
            new() { Descriptor = _end.Descriptor, Events = Sys.Readable },
        ];
        while (true)
        {
            _ = Sys.PollUninterrupted(items, int.MaxValue);
            var read = TryIo(() => Sys.Read(_master, chunk, chunk.Length));
            if (read == 0)
            {
                return;
            }

            if (read > 0)
            {
                onOutput(chunk.AsMemory(0, (int)read));
            }
        }
    }

    /// <summary>Returns the byte count, 0 if the terminal is closed on either side, or -1 if the call must be retried.</summary>
    private nint TryIo(Func<nint> call)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return 0;
            }

            var done = call();
            if (done >= 0)
            {
                return done;
            }

            return Marshal.GetLastPInvokeError() is Sys.WouldBlock or Sys.Interrupted ? -1 : 0;
        }
    }

    [DllImport(Library, EntryPoint = "posix_openpt", SetLastError = true)]
    private static extern int NewTerminal(int flags);

    [DllImport(Library, EntryPoint = "grantpt", SetLastError = true)]
    private static extern int Grant(int master);

    [DllImport(Library, EntryPoint = "unlockpt", SetLastError = true)]
    private static extern int Unlock(int master);

    [DllImport(Library, EntryPoint = "ptsname_r", SetLastError = true)]
    private static extern int NameOf(int master, [Out] byte[] name, nuint length);

    [DllImport(Library, EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(int master, nuint request, ushort[] size);
}
