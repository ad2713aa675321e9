using System.Text;
using Pryvd.Guard.Output;

namespace Pryvd.Tests.Guard;

public sealed class LineSplitterTests
{
    [Fact]
    public void No_text_is_lost_and_no_character_is_split_for_any_line_length_and_chunk_size()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var text = string.Concat(
                Enumerable
                    .Range(0, random.Next(1, 60))
                    .Select(_ => (string[])["a", "é", "日", "😀", "\n"])
                    .Select(characters => characters[random.Next(characters.Length)])
            );
            var lines = Cut(Encoding.UTF8.GetBytes(text), random, maxBytes: 10);

            Assert.Equal(text.Replace("\n", "", StringComparison.Ordinal), string.Concat(lines));
            Assert.All(lines, line => Assert.InRange(Encoding.UTF8.GetByteCount(line), 0, 10));
            Assert.DoesNotContain(lines, line => line.Contains('\ufffd'));
        }
    }

    [Fact]
    public void Bytes_that_are_not_UTF_8_are_kept_too()
    {
        var bytes = new byte[1_000];
        Array.Fill(bytes, (byte)0xC3);
        var emittedBytes = 0;
        var cutter = new LineSplitter(10);
        cutter.Take(bytes, line => emittedBytes += line.Length);
        cutter.End(line => emittedBytes += line.Length);

        Assert.Equal(1_000, emittedBytes);
    }

    private static List<string> Cut(byte[] bytes, Random random, int maxBytes)
    {
        var lines = new List<string>();
        var cutter = new LineSplitter(maxBytes);
        for (var at = 0; at < bytes.Length; )
        {
            var length = Math.Min(random.Next(1, 40), bytes.Length - at);
            cutter.Take(bytes.AsSpan(at, length), line => lines.Add(Encoding.UTF8.GetString(line)));
            at += length;
        }

        cutter.End(line => lines.Add(Encoding.UTF8.GetString(line)));
        return lines;
    }
}
