using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Pryvd.Cli;

/// <summary>
/// Makes the Windows console behave like a Unix terminal. Input stays in raw mode until this object is disposed.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsConsole : IDisposable
{
    private const string Library = "kernel32";
    private const int Input = -10;
    private const int Output = -11;

    // The mode flags for line input, echo, and Ctrl-C as a signal.
    private const uint Cooked = 0x1 | 0x2 | 0x4;
    private const uint KeysAsSequences = 0x200;
    private const uint UnderstandsSequences = 0x4;

    private static readonly TimeSpan ResizePollInterval = TimeSpan.FromMilliseconds(500);

    private readonly uint _originalMode;
    private readonly Timer _resizeTimer;
    private (int, int) _size = (Console.WindowWidth, Console.WindowHeight);

    /// <param name="resized">Called when the window size changes.</param>
    public WindowsConsole(Action resized)
    {
        _ = GetMode(GetHandle(Input), out _originalMode);
        _ = SetMode(GetHandle(Input), (_originalMode & ~Cooked) | KeysAsSequences);
        _resizeTimer = new Timer(
            _ =>
            {
                var size = (Console.WindowWidth, Console.WindowHeight);
                if (size != _size)
                {
                    _size = size;
                    resized();
                }
            },
            null,
            ResizePollInterval,
            ResizePollInterval
        );
    }

    /// <summary>
    /// Enables UTF-8 for input and output, and escape sequences for colours and cursor movement. Redirected streams are not
    /// affected.
    /// </summary>
    public static void Prepare()
    {
        if (GetMode(GetHandle(Input), out _))
        {
            Console.InputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        }

        if (GetMode(GetHandle(Output), out var mode))
        {
            Console.OutputEncoding = Encoding.UTF8;
            _ = SetMode(GetHandle(Output), mode | UnderstandsSequences);
        }
    }

    public void Dispose()
    {
        _resizeTimer.Dispose();
        _ = SetMode(GetHandle(Input), _originalMode);
    }

    [DllImport(Library, EntryPoint = "GetStdHandle")]
    private static extern nint GetHandle(int stream);

    [DllImport(Library, EntryPoint = "GetConsoleMode")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool GetMode(nint console, out uint mode);

    [DllImport(Library, EntryPoint = "SetConsoleMode")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool SetMode(nint console, uint mode);
}
