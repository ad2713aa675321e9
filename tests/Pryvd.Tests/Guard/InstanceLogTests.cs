using Pryvd.Guard.Output;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Guard;

/// <summary>V3: the output of an instance is kept even if its log file is deleted.</summary>
public sealed class InstanceLogTests
{
    [Fact]
    public void A_file_that_was_deleted_to_free_space_is_recreated_and_no_line_is_lost()
    {
        using var folder = new Folder();
        using var log = new InstanceLog(folder.Path, fileBytes: 1 << 20, files: 2);
        Write("before");
        File.Delete(LogFolder.CurrentOf(folder.Path));
        Write("after");
        Assert.Equal("1970-01-01T00:00:00.000Z stdout after\n", File.ReadAllText(LogFolder.CurrentOf(folder.Path)));

        void Write(string line)
        {
            log.Add("stdout", System.Text.Encoding.UTF8.GetBytes(line), DateTimeOffset.UnixEpoch);
            log.Flush(DateTimeOffset.UnixEpoch);
        }
    }
}
