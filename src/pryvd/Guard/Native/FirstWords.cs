using System.Text;

namespace Pryvd.Guard.Native;

/// <summary>Reads the first line that a program writes to a pipe.</summary>
internal static class FirstWords
{
    private const int Most = 4096;

    /// <summary>Returns the first line, or whatever has arrived when the timeout expires or the pipe closes.</summary>
    public static string Read(int pipe, int patienceMs)
    {
        var text = new byte[Most];
        var length = 0;
        Sys.PollItem[] items = [new() { Descriptor = pipe, Wanted = Sys.Readable }];
        while (!text.AsSpan(0, length).Contains((byte)'\n') && length < text.Length && Sys.PollThrough(items, patienceMs) > 0)
        {
            var piece = new byte[text.Length - length];
            var read = (int)Sys.Read(pipe, piece, piece.Length);
            if (read <= 0)
            {
                break;
            }

            piece.AsSpan(0, read).CopyTo(text.AsSpan(length));
            length += read;
        }

        return Encoding.UTF8.GetString(text, 0, length).Trim();
    }
}
