using System.Globalization;
using System.Text;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror;

/// <summary>The log of a mirror process. It goes to stderr, which the daemon directs to a file in append mode.</summary>
internal static class MirrorLog
{
    private const int StandardError = 2;
    private const long MaxBytes = 1 << 20;

    private static string _previous = "";

    /// <summary>Skips repeated messages. Errors are ignored, because a full disk must not stop the process.</summary>
    public static unsafe void Write(string message)
    {
        const int seekEnd = 2;
        if (Interlocked.Exchange(ref _previous, message) == message)
        {
            return;
        }

        if (Posix.lseek(StandardError, 0, seekEnd) > MaxBytes)
        {
            _ = Posix.ftruncate(StandardError, 0);
        }

        var line = Encoding.UTF8.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $"{TimeProvider.System.GetUtcNow():yyyy-MM-dd HH:mm:ss.fff} {message}\n")
        );
        fixed (byte* start = line)
        {
            _ = Posix.write(StandardError, start, line.Length);
        }
    }
}
