using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Cli.Client;

/// <summary>
/// Puts the user's terminal into raw mode, so that every key, including Ctrl-C, goes to a remote process. Disposing restores the
/// previous mode.
/// </summary>
internal sealed class RawTerminal : IDisposable
{
    private const string Library = "libc";
    private const int StandardInput = 0;
    private const int StandardOutput = 1;
    private const nuint GetSize = 0x5413;

    /// <summary>TERM values that most machines and images support. Newer terminals are compatible with xterm.</summary>
    private static readonly string[] CommonTypes =
    [
        "xterm",
        "xterm-256color",
        "screen",
        "screen-256color",
        "tmux",
        "tmux-256color",
        "linux",
        "vt100",
        "vt220",
        "ansi",
        "dumb",
    ];

    private readonly IDisposable _mode;

    /// <param name="resized">Called when the window size changes.</param>
    public RawTerminal(Action resized) => _mode = OperatingSystem.IsWindows() ? new WindowsConsole(resized) : new Mode(resized);

    /// <summary>
    /// Unbuffered keyboard input. The console's own input stream is used only on Windows, because on other systems it waits for
    /// the end of a line.
    /// </summary>
    public Stream Keys { get; } =
        OperatingSystem.IsWindows()
            ? Console.OpenStandardInput()
            : new FileStream(new SafeFileHandle(StandardInput, ownsHandle: false), FileAccess.Read, bufferSize: 0);

    public static (int Columns, int Rows) Size()
    {
        if (!OperatingSystem.IsLinux())
        {
            return (Console.WindowWidth, Console.WindowHeight);
        }

        var size = new ushort[4];
        return Control(StandardOutput, GetSize, size) == 0 && size is [> 0, > 0, ..] ? (size[1], size[0]) : (80, 24);
    }

    /// <summary>Returns the TERM value to give to the remote process.</summary>
    public static string TypeOf(string? term) => CommonTypes.Contains(term) ? term! : "xterm-256color";

    public void Dispose() => _mode.Dispose();

    [SupportedOSPlatform("linux")]
    [DllImport(Library, EntryPoint = "ioctl")]
    private static extern int Control(int terminal, nuint request, [Out] ushort[] size);

    /// <summary>Raw mode through termios, on Linux and macOS.</summary>
    [UnsupportedOSPlatform("windows")]
    private sealed class Mode : IDisposable
    {
        private const int AfterDrain = 1;

        // Buffer size for struct termios. The buffer is larger than the struct in any C library.
        private const int TermiosBytes = 256;

        private readonly byte[] _original = new byte[TermiosBytes];
        private readonly PosixSignalRegistration _resized;

        public Mode(Action resized)
        {
            _ = Read(StandardInput, _original);
            var raw = _original.ToArray();
            MakeRaw(raw);
            _ = Write(StandardInput, AfterDrain, raw);
            _resized = PosixSignalRegistration.Create(PosixSignal.SIGWINCH, _ => resized());
        }

        public void Dispose()
        {
            _resized.Dispose();
            _ = Write(StandardInput, AfterDrain, _original);
        }

        [DllImport(Library, EntryPoint = "tcgetattr")]
        private static extern int Read(int terminal, [Out] byte[] record);

        [DllImport(Library, EntryPoint = "tcsetattr")]
        private static extern int Write(int terminal, int when, byte[] record);

        [DllImport(Library, EntryPoint = "cfmakeraw")]
        private static extern void MakeRaw([In, Out] byte[] record);
    }
}
