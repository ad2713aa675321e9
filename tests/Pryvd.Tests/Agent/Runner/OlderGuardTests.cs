using System.Buffers.Binary;
using System.Net.Sockets;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Guard.Protocol;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Runner;

/// <summary>M13: a machine that was never rebooted still has the guard of release 0.1.</summary>
public sealed class OlderGuardTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Socket _guard = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    [Fact]
    public async Task Commands_and_pauses_are_refused_with_the_remedy_and_fail_no_check()
    {
        _ = AnswerAsync();
        await using var driver = new GuardDriver(_folder.Path, ["/bin/false"]);
        var command = new CommandRequest(
            ["/bin/true"],
            new Dictionary<string, string>(),
            "/",
            null,
            1_000,
            "/dev/null",
            "/dev/null"
        );

        var refusal = await Assert.ThrowsAsync<DriverException>(() => driver.RunAsync(command, CancellationToken.None));

        Assert.True(refusal.IsEngineUnresponsive);
        Assert.Contains("pryvd node roll --reboot", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("0.1.0", driver.OtherRelease);
        await Assert.ThrowsAsync<DriverException>(() =>
            driver.FreezeAsync(new("core", 0), TimeSpan.FromSeconds(1), CancellationToken.None)
        );
    }

    public void Dispose()
    {
        _guard.Dispose();
        _folder.Dispose();
    }

    /// <summary>Answers the handshake as the guard of release 0.1 does.</summary>
    private async Task AnswerAsync()
    {
        var address = GuardFolder.In(_folder.Path).Address();
        Directory.CreateDirectory(Path.GetDirectoryName(address)!);
        _guard.Bind(new UnixDomainSocketEndPoint(address));
        _guard.Listen();
        while (true)
        {
            var stream = new NetworkStream(await _guard.AcceptAsync(), ownsSocket: true);
            var header = new byte[GuardFrames.HeaderBytes];
            await stream.ReadExactlyAsync(header);
            var body = new byte[BinaryPrimitives.ReadInt32LittleEndian(header)];
            await stream.ReadExactlyAsync(body);
            await stream.WriteAsync(
                GuardFrames.Encode(
                    new GuardReply
                    {
                        Id = GuardRequest.Parser.ParseFrom(body).Id,
                        Welcome = new GuardWelcome { Version = 1, Release = "0.1.0" },
                    }
                )
            );
        }
    }
}
