using System.Diagnostics;
using System.Net.Sockets;
using Pryvd.Hosting;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Hosting;

/// <summary>Requirement G6: the local socket is guarded by file mode and peer credentials.</summary>
public sealed class LocalSocketTests : IDisposable
{
    private const UnixFileMode OwnerAndGroup =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    private readonly TemporaryFolder folder = new();

    private string SocketPath => folder.In("run/pryvd.sock");

    [Fact]
    public void A_bound_socket_is_for_owner_and_group_only_and_gone_after_the_stop()
    {
        using (var file = SocketFile.Acquire(SocketPath, null))
        {
            using var listening = file.Bind();
            Assert.Equal(OwnerAndGroup, FileStat.FromPath(SocketPath)!.Mode);
            using var client = Connect();
            Assert.True(client.Connected);
        }

        Assert.Null(FileStat.FromPath(SocketPath));
        Assert.Null(FileStat.FromPath(SocketPath + ".new"));
    }

    [Fact]
    public void The_socket_of_a_killed_daemon_is_replaced()
    {
        Directory.CreateDirectory(folder.In("run"));
        using var dead = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        dead.Bind(new UnixDomainSocketEndPoint(SocketPath));
        File.WriteAllText(SocketPath + ".lock", "4194305\n");

        using var file = SocketFile.Acquire(SocketPath, null);
        using var listening = file.Bind();
        using var client = Connect();

        Assert.True(client.Connected);
    }

    [Fact]
    public void A_second_daemon_is_refused_with_the_pid_of_the_first()
    {
        using var first = SocketFile.Acquire(SocketPath, null);
        using var listening = first.Bind();

        var e = Assert.Throws<StartupException>(() => SocketFile.Acquire(SocketPath, null));
        Assert.Contains($"pid {Environment.ProcessId}", e.Message);
        using var client = Connect();
        Assert.True(client.Connected);
    }

    [Fact]
    public void A_file_that_is_not_a_socket_is_left_alone()
    {
        Directory.CreateDirectory(folder.In("run"));
        File.WriteAllText(SocketPath, "precious");

        Assert.Contains("was not replaced", Assert.Throws<StartupException>(() => SocketFile.Acquire(SocketPath, null)).Message);
        Assert.Equal("precious", File.ReadAllText(SocketPath));
    }

    [Fact]
    public void A_group_that_does_not_exist_is_refused_when_it_was_asked_for()
    {
        using var file = SocketFile.Acquire(SocketPath, "no-such-group-here");

        Assert.Contains("groupadd no-such-group-here", Assert.Throws<StartupException>(file.Bind).Message);
        Assert.Null(FileStat.FromPath(SocketPath));
    }

    [Fact]
    public void Groups_are_found_by_name()
    {
        Assert.Equal(0u, SocketGroup.Find("root"));
        Assert.Null(SocketGroup.Find("no-such-group-here"));
    }

    [Fact]
    public void Peer_credentials_come_from_the_kernel()
    {
        using var file = SocketFile.Acquire(SocketPath, null);
        using var listening = file.Bind();
        using var client = Connect();
        using var accepted = listening.Accept();

        var peer = PeerCredentials.FromSocket(accepted);

        Assert.Equal((Environment.ProcessId, Libc.EffectiveUser()), (peer.Pid, peer.Uid));
    }

    [Fact]
    public void One_data_folder_has_one_daemon()
    {
        using (DataFolderLock.Acquire(folder.Path))
        {
            var e = Assert.Throws<StartupException>(() => DataFolderLock.Acquire(folder.Path));
            Assert.Contains($"in use by another pryvd (pid {Environment.ProcessId})", e.Message);
        }

        DataFolderLock.Acquire(folder.Path).Dispose();
    }

    [Fact]
    public void A_child_process_does_not_keep_the_lock()
    {
        Process child;
        using (DataFolderLock.Acquire(folder.Path))
        {
            child = Process.Start(new ProcessStartInfo("sleep", "60") { RedirectStandardOutput = true })!;
        }

        using (child)
        {
            DataFolderLock.Acquire(folder.Path).Dispose();
            child.Kill();
            Assert.True(child.WaitForExit(TimeSpan.FromSeconds(20)));
        }
    }

    [Fact]
    public void A_missing_data_folder_is_reported() =>
        Assert.Contains(
            "cannot be locked",
            Assert.Throws<StartupException>(() => DataFolderLock.Acquire(folder.In("none"))).Message
        );

    public void Dispose() => folder.Dispose();

    private Socket Connect()
    {
        var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        client.Connect(new UnixDomainSocketEndPoint(SocketPath));
        return client;
    }
}
