using System.Net.Sockets;
using Pryvd.Snapshots;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Snapshots;

public sealed class DiskFolderTests
{
    [Fact]
    public void A_file_or_folder_that_has_become_a_socket_counts_as_gone()
    {
        using var temporary = new TemporaryFolder();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(temporary.In("name")));
        using var folder = DiskFolder.Open(temporary.In(""));

        Assert.Null(folder.Read("name"));
        Assert.Null(folder.OpenFolder("name"));
    }
}
