using System.Diagnostics;
using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

public sealed class CloneLinkTests
{
    [Theory]
    [InlineData("/var/lib/pryvd/homes/db/0/a space", "/data/homes/test/0/a space")]
    [InlineData("/data/homes/db/1", "/data/homes/test/1")]
    [InlineData("/data/homes/db2/0", "/data/homes/db2/0")]
    [InlineData("../space", "../space")]
    public async Task Only_links_into_the_original_are_redirected(string target, string expected)
    {
        using var folder = new TemporaryFolder();
        var link = File.CreateSymbolicLink(folder.In("link"), target).FullName;
        var command = CloneWork.RedirectLinksCommand(folder.In(""), "db", "/data/homes/test");

        using var find = Process.Start(command[0], command[1..]);
        await find.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal((0, expected), (find.ExitCode, new FileInfo(link).LinkTarget));
    }
}
