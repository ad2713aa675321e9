using System.Runtime.CompilerServices;
using System.Text;

namespace Pryvd.Cli.Parsing;

/// <summary>Reads the lines of a text of any size, keeping only one buffer in memory.</summary>
internal static class TextLines
{
    private const int BufferLength = 64 * 1024;

    /// <exception cref="CliException">A line is too long, or the input is not UTF-8 text.</exception>
    public static async IAsyncEnumerable<string> ReadAsync(
        Stream stream,
        string name,
        int maxLine,
        [EnumeratorCancellation] CancellationToken stop
    )
    {
        using var reader = new StreamReader(
            stream,
            new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true)
        );
        var buffer = new char[BufferLength];
        var (rest, number) = ("", 0);
        while (await Read(reader, name, buffer, number, stop) is > 0 and var count)
        {
            var lines = (rest + new string(buffer, 0, count)).Split('\n');
            rest = lines[^1];
            foreach (var line in lines)
            {
                number++;
                if (line.Length > maxLine)
                {
                    throw CliException.Failed(
                        $"{name} has more than {maxLine} characters in line {number}; expected one item per line."
                    );
                }

                if (!ReferenceEquals(line, rest))
                {
                    yield return line.TrimEnd('\r');
                }
            }

            number--;
        }

        if (rest.Length > 0)
        {
            yield return rest.TrimEnd('\r');
        }
    }

    private static async Task<int> Read(StreamReader reader, string name, char[] buffer, int line, CancellationToken stop)
    {
        try
        {
            return await reader.ReadAsync(buffer, stop);
        }
        catch (DecoderFallbackException)
        {
            throw CliException.Failed($"{name} is not UTF-8 text, in line {line + 1} or after it; save it as UTF-8.");
        }
    }
}
