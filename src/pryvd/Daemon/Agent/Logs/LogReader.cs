using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Guard.Output;
using Pryvd.Model;

namespace Pryvd.Agent.Logs;

/// <summary>Reads the log of a local instance in batches of bounded size, and follows the log across rotations.</summary>
internal sealed class LogReader(string folder, TimeProvider clock)
{
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// When following a log, the reader skips ahead if it falls behind by more than this many bytes, so that the output stays
    /// current.
    /// </summary>
    private const long MaxBacklogBytes = 32 << 20;

    public bool Exists => Directory.Exists(folder);

    /// <summary>Streams the instance's log lines.</summary>
    /// <param name="tail">Number of last lines, or 0 for all retained lines.</param>
    /// <param name="follow">
    /// Whether to keep streaming new lines until cancelled. If a tail is also given, lines are skipped when the reader falls far
    /// behind.
    /// </param>
    /// <param name="after">
    /// The position after which reading resumes. If a position is given, the tail parameter is ignored. If the lines after the
    /// position were deleted, the reader returns a notice and then all retained lines.
    /// </param>
    public async IAsyncEnumerable<LogLines> ReadAsync(
        int tail,
        bool follow,
        OutputPosition? after,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        using var cursor = new OutputCursor(folder, after);
        if (cursor.IsLost)
        {
            yield return Notice("lines may be missing here: log rotation has deleted their file; the remaining lines follow");
        }
        else if (after is null && tail > 0)
        {
            cursor.GoToLast(tail);
        }

        var buffer = new byte[OutputCursor.MinBufferBytes];
        while (true)
        {
            ct.ThrowIfCancellationRequested();
            var lines = new LogLines();

            // The guard process strips one trailing carriage return when it writes the log. Strip a second one here.
            if (
                cursor.Next(buffer, (text, _) => lines.Lines.Add(LineOf(text is [.. var rest, (byte)'\r'] ? rest : text)))
                is var (_, position)
            )
            {
                lines.Position = position.ToString();
                yield return lines;
                if (follow && tail > 0 && cursor.RemainingBytes is > MaxBacklogBytes and var behind)
                {
                    cursor.GoToLast(tail);
                    yield return Notice(
                        $"{Quantities.FormatApproximateSize(behind)} were skipped here because they were written faster "
                            + "than they were read; --since or --tail 0 shows all retained lines"
                    );
                }
            }
            else if (follow)
            {
                await Task.Delay(FollowInterval, clock, ct);
            }
            else
            {
                yield break;
            }
        }
    }

    /// <summary>Creates a line with a message from pryvd itself.</summary>
    public static LogLines Notice(string text) =>
        new()
        {
            Lines =
            {
                new LogLine { Stream = InstanceLog.OwnStream, Text = ByteString.CopyFromUtf8(text) },
            },
        };

    /// <summary>
    /// Parses a log line. A line that is not in the format written by the guard process is returned unchanged, without time and
    /// stream.
    /// </summary>
    internal static LogLine LineOf(ReadOnlySpan<byte> text)
    {
        var timeEnd = text.IndexOf((byte)' ');
        var streamEnd = timeEnd < 0 ? -1 : text[(timeEnd + 1)..].IndexOf((byte)' ');
        return streamEnd > 0 && TimeOf(text[..timeEnd]) is { } timeMs
            ? new LogLine
            {
                TimeMs = timeMs,
                Stream = StreamOf(text.Slice(timeEnd + 1, streamEnd)),
                Text = ByteString.CopyFrom(text[(timeEnd + streamEnd + 2)..]),
            }
            : new LogLine { Text = ByteString.CopyFrom(text) };
    }

    /// <summary>
    /// Parses a log timestamp with Utf8Parser, because the general parser would take half of the reading time. The text is padded
    /// because Utf8Parser requires seven fractional digits.
    /// </summary>
    private static long? TimeOf(ReadOnlySpan<byte> text)
    {
        const int milliseconds = 23;
        Span<byte> time = stackalloc byte[milliseconds + 5];
        "0000Z"u8.CopyTo(time[milliseconds..]);
        return
            text.Length == milliseconds + 1
            && text[milliseconds] == (byte)'Z'
            && text[..milliseconds].TryCopyTo(time)
            && Utf8Parser.TryParse(time, out DateTimeOffset parsed, out var read, 'O')
            && read == time.Length
            ? parsed.ToUnixTimeMilliseconds()
            : null;
    }

    private static string StreamOf(ReadOnlySpan<byte> name)
    {
        if (name.SequenceEqual("stdout"u8))
        {
            return "stdout";
        }

        return name.SequenceEqual("stderr"u8) ? "stderr" : Encoding.ASCII.GetString(name);
    }
}
