using System.Text;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

public sealed class LogFramesTests
{
    [Fact]
    public void Terminal_lines_arrive_completely_even_if_very_long_or_unterminated()
    {
        var bar = new string('x', 3 << 20);
        var entries = Parse($"1 one\r\n2 {bar}\r\n3 name? ");

        Assert.Equal(("1 one\n", "3 name? "), (entries[0], entries[^1]));
        Assert.All(entries[1..^1], entry => Assert.StartsWith("2 ", entry, StringComparison.Ordinal));
        Assert.Equal($"{bar}\n", string.Concat(entries[1..^1].Select(entry => entry[2..])));
    }

    private static string[] Parse(string output)
    {
        var (frames, entries) = (new LogFrames(isTerminal: true), new List<string>());
        var remaining = Encoding.ASCII.GetBytes(output).AsSpan();
        while (remaining.Length > 0)
        {
            var buffer = frames.FreeBuffer;
            var length = Math.Min(buffer.Length, remaining.Length);
            remaining[..length].CopyTo(buffer);
            remaining = remaining[length..];
            frames.Take(length, Keep);
        }

        frames.End(Keep);
        return [.. entries];

        void Keep(string stream, ReadOnlySpan<byte> entry) => entries.Add(Encoding.ASCII.GetString(entry));
    }
}
