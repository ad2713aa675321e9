using System.IO.Pipes;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Cli.Client;

/// <summary>Opens the standard streams when the parent process supplies non-blocking pipes or sockets.</summary>
internal static class JoinedPipe
{
    private const int StandardInput = 0;
    private const int StandardOutput = 1;

    public static Stream Input(Stream fallback) => Open(PipeDirection.In, StandardInput) ?? fallback;

    public static Stream Output(Stream fallback) => Open(PipeDirection.Out, StandardOutput) ?? fallback;

    /// <summary>Returns null for a file or terminal, and on Windows, which has no file descriptors.</summary>
    private static AnonymousPipeClientStream? Open(PipeDirection direction, int descriptor)
    {
        if (OperatingSystem.IsWindows())
        {
            return null;
        }

        try
        {
            return new AnonymousPipeClientStream(direction, new SafePipeHandle(descriptor, ownsHandle: false));
        }
        catch (IOException)
        {
            return null;
        }
    }
}
