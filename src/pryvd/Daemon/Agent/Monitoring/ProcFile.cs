using System.Buffers.Text;
using System.Text;
using Pryvd.Guard.Native;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Reads small kernel files into a reused buffer, because each sampling pass reads thousands of them. Not thread-safe.
/// </summary>
internal sealed class ProcFile
{
    private readonly byte[] _buffer = new byte[16 << 10];

    /// <summary>Returns an empty span if the file is missing or unreadable. The span is valid until the next call.</summary>
    public ReadOnlySpan<byte> Read(string path)
    {
        var file = Sys.Open(path, Sys.ReadOnly | Sys.CloseOnExec, 0);
        if (file < 0)
        {
            return default;
        }

        var length = Sys.Read(file, _buffer, _buffer.Length);
        _ = Sys.Close(file);
        return _buffer.AsSpan(0, (int)Math.Max(0, length));
    }

    /// <summary>Parses the whitespace-separated field at a zero-based index. Returns 0 if there is none.</summary>
    public static long Number(ReadOnlySpan<byte> text, int index)
    {
        foreach (var token in text.SplitAny(" \t\n"u8))
        {
            if (text[token].Length > 0 && index-- == 0)
            {
                return Utf8Parser.TryParse(text[token], out long number, out _) ? number : 0;
            }
        }

        return 0;
    }

    /// <summary>
    /// Parses the number after a label at the start of a line, such as 'MemTotal:'. Returns NaN if there is no such line.
    /// </summary>
    public static double After(ReadOnlySpan<byte> text, ReadOnlySpan<byte> name)
    {
        foreach (var line in text.Split((byte)'\n'))
        {
            if (text[line].StartsWith(name))
            {
                return Number(text[line], 1);
            }
        }

        return double.NaN;
    }

    public static string Text(ReadOnlySpan<byte> text) => Encoding.UTF8.GetString(text);
}
