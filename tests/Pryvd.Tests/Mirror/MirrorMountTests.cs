using System.Net.Sockets;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Mirror;

public sealed class MirrorMountTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_sender_that_exits_with_a_waiting_connection_counts_as_ended()
    {
        using var folder = new TemporaryFolder();
        var paths = new AgentPaths(folder.Path);
        Assert.True(InstanceId.TryParse("db/0", out var instance));
        Directory.CreateDirectory(paths.MirrorSender(instance));
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(MirrorMount.SocketIn(paths.MirrorSender(instance))));
        listener.Listen();

        // A restore suspends the mirror, and then renames the folder. Both end the sender.
        var removals = Task.Run(() =>
        {
            MirrorMount.Remove(paths.Home(instance));
            MirrorMount.Remove(paths.Home(instance));
        });
        using (var connection = await listener.AcceptAsync().WaitAsync(Timeout))
        {
            await connection.ReceiveAsync(new byte[1_024]).WaitAsync(Timeout);
        }

        Assert.True(listener.Poll(Timeout, SelectMode.SelectRead));
        listener.Close();

        await removals.WaitAsync(Timeout);
    }
}
