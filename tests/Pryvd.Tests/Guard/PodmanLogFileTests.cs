using System.Text;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

public sealed class PodmanLogFileTests : IDisposable
{
    private const string Time = "2026-01-31T12:00:00.123456789+01:00";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    private string LogPath => $"{_folder.FullName}/ctr.log";

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Each_entry_is_read_once_whenever_the_file_is_read_and_rotated()
    {
        var random = new Random(1);
        var (written, read) = (new List<string>(), new List<string>());
        using var file = Open("");
        for (var number = 0; number < 500; number++)
        {
            var (stream, isPartial) = (random.Next(2) == 0 ? "stdout" : "stderr", random.Next(3) == 0);
            var text = random.Next(10) == 0 ? "" : $"{number} {new string('x', random.Next(8_000))}";
            var line = $"{Time} {stream} {(isPartial ? 'P' : 'F')} {text}\n";
            written.Add($"{stream} {Time} {text}{(isPartial ? "" : "\n")}");

            var split = random.Next(line.Length);
            File.AppendAllText(LogPath, line[..split]);
            read.AddRange(number % 20 == 0 ? ReadAll(file) : []);
            File.AppendAllText(LogPath, line[split..]);
            if (number % 47 == 0)
            {
                File.WriteAllText($"{LogPath}.tmp", "");
                File.Move($"{LogPath}.tmp", LogPath, overwrite: true);
            }
        }

        Assert.Equal(written, read.Concat(ReadAll(file)));
    }

    [Theory]
    [InlineData(true, "text\n")]
    [InlineData(false, "text\r\n")]
    public void Only_the_carriage_return_of_a_terminal_is_dropped(bool isTerminal, string expected)
    {
        using var file = Open($"{Time} stdout F text\r\n", isTerminal);

        Assert.Equal([$"stdout {Time} {expected}"], ReadAll(file));
    }

    [Fact]
    public void Damaged_lines_are_skipped()
    {
        var zeros = new string('\0', 200_000);
        using var file = Open($"\n{Time} stdout\n2026-01{Time} stdout F cut\n{zeros}\n{Time} stdout F next\n");

        Assert.Equal([$"stdout {Time} next\n"], ReadAll(file));
    }

    [Fact]
    public void An_emptied_file_is_read_from_its_start()
    {
        using var file = Open($"{Time} stdout F before\n");
        Assert.Single(ReadAll(file));

        File.WriteAllText(LogPath, $"{Time} stdout F new\n");

        Assert.Equal([$"stdout {Time} new\n"], ReadAll(file));
    }

    private PodmanLogFile Open(string content, bool isTerminal = false)
    {
        File.WriteAllText(LogPath, content);
        return PodmanLogFile.Open(LogPath, isTerminal)!;
    }

    private static List<string> ReadAll(PodmanLogFile file)
    {
        var entries = new List<string>();
        var hasMore = true;
        while (hasMore)
        {
            hasMore = file.Read((stream, entry) => entries.Add($"{stream} {Encoding.ASCII.GetString(entry)}"));
        }

        return entries;
    }
}
