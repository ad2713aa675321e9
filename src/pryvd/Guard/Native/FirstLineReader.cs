using System.Text;

namespace Pryvd.Guard.Native;

/// <summary>Reads the first line that a program writes to a pipe.</summary>
internal static class FirstLineReader
{
    private const int MaxBytes = 4096;

    /// <summary>Returns the first line, or whatever has arrived when the timeout expires or the pipe closes.</summary>
    public static string Read(int pipe, int timeoutMs)
    {
        var text = new byte[MaxBytes];
        var length = 0;
        Sys.PollItem[] items = [new() { Descriptor = pipe, Events = Sys.Readable }];
        while (
            !text.AsSpan(0, length).Contains((byte)'\n') && length < text.Length && Sys.PollUninterrupted(items, timeoutMs) > 0
        )
        {
            var chunk = new byte[text.Length - length];
            var read = (int)Sys.Read(pipe, chunk, chunk.Length);
            if (read <= 0)
            {
                break;
            }

            chunk.AsSpan(0, read).CopyTo(text.AsSpan(length));
            length += read;
        }

        return Encoding.UTF8.GetString(text, 0, length).Trim();
    }
}
