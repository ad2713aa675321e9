using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Operations;

/// <summary>Streams to and from programs over the local socket and the peer port, with a real guard.</summary>
public sealed class StreamTests : IAsyncLifetime
{
    private readonly GuardLab _lab = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() =>
        _node = await TestNode.InitAsync(
            streams: new StreamServer((_, opening, _) => Task.FromResult((Script(opening.What), _lab.Driver)))
        );

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        await _lab.DisposeAsync();
    }

    [Fact]
    public async Task Data_passes_through_unchanged_and_the_exit_status_follows()
    {
        var sent = RandomNumberGenerator.GetBytes(5_000_000);
        using var call = await OpenAsync("cat; echo first >&2; echo last >&2; exit 3");
        var sending = SendAsync(call, sent);

        var (data, end) = await ReadAsync(call);

        await sending;
        Assert.Equal(Convert.ToHexString(SHA256.HashData(sent)), Convert.ToHexString(SHA256.HashData(data)));
        Assert.Equal((3, "first last"), (end.ExitCode, end.LastWords));
    }

    [Fact]
    public async Task A_program_may_exit_before_its_input_ends()
    {
        using var call = await OpenAsync("echo enough");

        var (data, end) = await ReadAsync(call);

        Assert.Equal(("enough\n", 0), (System.Text.Encoding.UTF8.GetString(data), end.ExitCode));
    }

    [Fact]
    public async Task A_program_is_killed_when_its_caller_disconnects_or_is_replaced()
    {
        const string longRunning = "echo $$ > pid; exec sleep 100";
        var first = await OpenAsync(longRunning);
        var pid = await _lab.PidWritten("pid");
        first.Dispose();
        await DriverLab.Until("it is dead", () => !DriverLab.IsAlive(pid));

        File.Delete(Path.Combine(_lab.Folder, "pid"));
        using var lost = await OpenAsync(longRunning);
        pid = await _lab.PidWritten("pid");
        using var next = await OpenAsync(longRunning);

        Assert.Equal(StatusCode.Aborted, (await Assert.ThrowsAsync<RpcException>(() => ReadAsync(lost))).StatusCode);
        await DriverLab.Until("the first one is dead", () => !DriverLab.IsAlive(pid));
    }

    [Fact]
    public async Task A_refusal_and_an_unknown_node_say_why()
    {
        using var refused = await OpenAsync("refuse");
        Assert.Equal("nothing is moved", (await Assert.ThrowsAsync<RpcException>(() => ReadAsync(refused))).Status.Detail);

        using var unknown = await OpenAsync("cat", "n9");
        Assert.Equal(StatusCode.NotFound, (await Assert.ThrowsAsync<RpcException>(() => ReadAsync(unknown))).StatusCode);
    }

    private BoundedCommand Script(string script) =>
        script == "refuse"
            ? throw new RpcException(new Status(StatusCode.FailedPrecondition, "nothing is moved"))
            : new BoundedCommand(
                ["/bin/sh", "-c", script],
                new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" },
                _lab.Folder
            )
            {
                Timeout = TimeSpan.FromMinutes(1),
            };

    private async Task<AsyncDuplexStreamingCall<StreamPiece, StreamPiece>> OpenAsync(string what, string node = "n1")
    {
        var call = new ProgramStreams.ProgramStreamsClient(_node.Channel).Join(deadline: DateTime.UtcNow.AddMinutes(1));
        await call.RequestStream.WriteAsync(
            new StreamPiece
            {
                Opening = new StreamOpening
                {
                    Node = node,
                    What = what,
                    Job = 1,
                },
            }
        );
        return call;
    }

    private static async Task SendAsync(AsyncDuplexStreamingCall<StreamPiece, StreamPiece> call, byte[] data)
    {
        foreach (var chunk in data.Chunk(100_000))
        {
            await call.RequestStream.WriteAsync(new StreamPiece { Data = ByteString.CopyFrom(chunk) });
        }

        await call.RequestStream.CompleteAsync();
    }

    private static async Task<(byte[] Data, StreamEnd End)> ReadAsync(AsyncDuplexStreamingCall<StreamPiece, StreamPiece> call)
    {
        using var data = new MemoryStream();
        var end = await StreamCopy.ReceiveAsync(call.ResponseStream, data, CancellationToken.None);
        return (data.ToArray(), end!);
    }
}
