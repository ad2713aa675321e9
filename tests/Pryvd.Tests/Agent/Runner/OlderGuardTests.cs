using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Guard.Protocol;
using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Runner;

/// <summary>
/// M13: an upgrade keeps the guard of release 0.1, which cannot run commands. Moving homes and users must still work.
/// </summary>
public sealed class OlderGuardTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Socket _guard = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    [Theory]
    [InlineData("cat; echo gone >&2; exit 3", 3)]
    [InlineData("read word; echo $word; exit 0", 0)]
    public async Task A_program_with_both_its_streams_joined_runs_under_the_daemon(string script, int exitCode)
    {
        var answering = AnswerAsync();
        await using var driver = new GuardDriver(_folder.Path, ["/bin/false"]);
        var program = new BoundedCommand(
            ["/bin/sh", "-c", script],
            new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" },
            "/"
        )
        {
            Timeout = TimeSpan.FromMinutes(1),
        };
        var received = new MemoryStream();

        var end = await new PipedProcess(program, driver).RunAsync(
            (input, cancel) => input.WriteAsync("word\n"u8.ToArray(), cancel).AsTask(),
            (output, cancel) => output.CopyToAsync(received, cancel),
            CancellationToken.None
        );

        Assert.Equal(
            (exitCode, exitCode == 3 ? "gone" : "", "word\n"),
            (end.ExitCode, end.StderrTail, Encoding.UTF8.GetString(received.ToArray()))
        );
        Assert.Equal("0.1.0", driver.OtherRelease);
        _guard.Dispose();
        await Assert.ThrowsAnyAsync<Exception>(() => answering);
    }

    [Fact]
    public async Task A_guard_that_cannot_freeze_instances_is_not_an_error()
    {
        _ = AnswerAsync();
        await using var driver = new GuardDriver(_folder.Path, ["/bin/false"]);

        Assert.Null(await driver.FreezeAsync(new("core", 0), TimeSpan.FromSeconds(1), CancellationToken.None));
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
