using System.Diagnostics;
using System.Text;
using Pryvd.Agent.Traffic;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Traffic;

/// <summary>T3: an access log is read line by line from the last offset, even if the file is rotated or truncated.</summary>
public sealed class AccessLogTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<string> _lines = [];
    private AccessLog _log;

    public AccessLogTests() => _log = new AccessLog(Path, default);

    private string Path => _folder.In("access.json");

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void T3_half_a_line_waits_for_its_end()
    {
        Assert.Empty(Read());
        File.AppendAllText(Path, "one\ntw");
        Assert.Equal(["one"], Read());
        Assert.Empty(Read());
        File.AppendAllText(Path, "o\nthree\n");
        Assert.Equal(["two", "three"], Read());
    }

    [Fact]
    public void T3_a_restarted_daemon_resumes_at_the_last_offset_even_after_a_rotation()
    {
        File.AppendAllText(Path, "one\n");
        Read();
        Reopen();
        File.AppendAllText(Path, "two\n");
        Assert.Equal(["two"], Read());

        Reopen();
        File.AppendAllText(Path, "three\n");
        File.Move(Path, Path + ".1");
        File.AppendAllText(Path, "four\n");
        Assert.Equal(["three", "four"], [.. Read(), .. Read()]);
        Assert.Empty(Read());
    }

    [Fact]
    public void T3_a_file_is_read_to_its_end_before_the_one_that_took_its_name()
    {
        File.AppendAllText(Path, "one\n");
        Read();
        File.AppendAllText(Path, "two\n");
        File.Move(Path, Path + ".1");
        Assert.Equal(["two"], Read());
        Assert.Empty(Read());
        File.AppendAllText(Path, "three\n");
        Assert.Equal(["three"], Read());
    }

    [Fact]
    public void T3_a_truncated_file_is_read_from_the_start()
    {
        File.AppendAllText(Path, "one\ntwo\n");
        Read();
        File.WriteAllText(Path, "3\n");
        Assert.Equal(["3"], Read());
    }

    [Fact]
    public void T3_an_overlong_line_does_not_block_the_lines_after_it()
    {
        File.AppendAllText(Path, new string('x', 3 * AccessLog.MaxLineBytes) + "\nnext\n");
        Assert.Equal("next", Read()[^1]);
    }

    [Fact]
    public void T3_a_large_file_is_emptied_once_it_was_read_and_never_through_a_link()
    {
        var line = Encoding.ASCII.GetBytes(new string('x', 999) + "\n");
        var block = Enumerable.Repeat(line, 1_000).SelectMany(bytes => bytes).ToArray();
        using (var file = File.OpenWrite(Path))
        {
            for (var written = 0L; written < AccessLog.TruncateAtBytes; written += block.Length)
            {
                file.Write(block);
            }
        }

        var other = _folder.In("other");
        File.Copy(Path, other);
        File.CreateSymbolicLink(_folder.In("link"), other);
        using var linked = new AccessLog(_folder.In("link"), default);

        // The file is not truncated either if the log's folder is a link to a folder outside the instance.
        File.CreateSymbolicLink(Directory.CreateDirectory(_folder.In("home")).FullName + "/logs", _folder.Path);
        using var behind = new AccessLog(_folder.In("home/logs/other"), default) { Folder = _folder.In("home") };
        for (var round = 0; round < 6; round++)
        {
            _log.Read(_ => { });
            linked.Read(_ => { });
            behind.Read(_ => { });
        }

        Assert.Equal(0, new FileInfo(Path).Length);
        Assert.True(new FileInfo(other).Length > AccessLog.TruncateAtBytes);
        File.AppendAllText(Path, "next\n");
        Assert.Equal(["next"], Read());
    }

    [Fact]
    public void T3_a_pipe_is_never_waited_for()
    {
        using (var make = Process.Start("mkfifo", Path))
        {
            make.WaitForExit();
        }

        Assert.Empty(Read());
    }

    private void Reopen()
    {
        _log.Dispose();
        _log = new AccessLog(Path, _log.Position);
    }

    private List<string> Read()
    {
        _lines.Clear();
        _log.Read(line => _lines.Add(Encoding.UTF8.GetString(line.Span)));
        return [.. _lines];
    }
}
