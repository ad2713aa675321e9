using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Artifacts;

/// <summary>R1, R2: an artifact is uploaded once and fetched from peers over real HTTP/2, even if some peers fail.</summary>
public sealed class ArtifactFetchTests : IDisposable
{
    private static readonly byte[] Content = Archives.TarGz(
        Archives.File("bin/tool", "#!/bin/sh\nexit 0\n", 0b111_101_101),
        Archives.File("random", Convert.ToBase64String(RandomNumberGenerator.GetBytes(2 << 20)))
    );

    private static readonly ArtifactRef Reference = new(
        Convert.ToHexStringLower(SHA256.HashData(Content)),
        Content.Length,
        ArtifactFormat.TarGz,
        "core.tar.gz"
    );

    private readonly TemporaryFolder _folder = new();
    private readonly List<string> _downloads = [];

    [Fact]
    public async Task An_artifact_uploaded_to_one_node_is_fetched_by_another()
    {
        await using var source = await PeerNode.StartAsync(_folder.In("giver"));
        await source.PutAsync(Content);
        var store = Store();
        using var fetcher = Fetcher(store, source);

        var path = await fetcher.FetchAsync(Reference, () => _downloads.Add("begun"), CancellationToken.None);

        Assert.Equal(Content, await File.ReadAllBytesAsync(path));
        await fetcher.FetchAsync(Reference, () => _downloads.Add("begun"), CancellationToken.None);
        Assert.Single(_downloads);
    }

    [Fact]
    public async Task A_download_resumes_from_the_next_peer_when_a_peer_dies()
    {
        await using var dying = await PeerNode.StartAsync(_folder.In("dying"), dieAfter: Content.Length / 2);
        await using var lying = await PeerNode.StartAsync(_folder.In("lying"), lies: true);
        await using var empty = await PeerNode.StartAsync(_folder.In("empty"));
        await using var good = await PeerNode.StartAsync(_folder.In("good"));
        await dying.PutAsync(Content);
        await good.PutAsync(Content);
        using var fetcher = Fetcher(Store(), empty, dying, good);

        var path = await fetcher.FetchAsync(Reference, () => { }, CancellationToken.None);

        Assert.Equal(Content, await File.ReadAllBytesAsync(path));
        Assert.InRange(good.Offsets.Single(), 1, Content.Length);

        // A peer that sends wrong data is detected, and the download restarts from the beginning with the next peer.
        using var another = new ArtifactFetcher(new ArtifactStore(_folder.In("another"), 1 << 30, _ => true), _ =>
            [lying.Peer, good.Peer]
        );
        Assert.Equal(
            Content,
            await File.ReadAllBytesAsync(await another.FetchAsync(Reference, () => { }, CancellationToken.None))
        );
        Assert.Equal(0, good.Offsets.Last());
    }

    [Fact]
    public async Task An_artifact_that_no_peer_has_is_reported()
    {
        await using var empty = await PeerNode.StartAsync(_folder.In("empty"));
        using var fetcher = Fetcher(Store(), empty);

        var none = await Assert.ThrowsAsync<ArtifactException>(() =>
            fetcher.FetchAsync(Reference, () => { }, CancellationToken.None)
        );

        Assert.Contains("none of 1 peers has it", none.Message, StringComparison.Ordinal);
        Assert.False(none.IsPermanent);
    }

    [Fact]
    public async Task An_upload_with_a_wrong_checksum_or_name_or_too_many_bytes_is_rejected()
    {
        await using var node = await PeerNode.StartAsync(_folder.In("node"));

        Assert.Contains(
            "checksum",
            (await Assert.ThrowsAsync<RpcException>(() => node.PutAsync(Content, [1, 2, 3]))).Status.Detail,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "declared size",
            (await Assert.ThrowsAsync<RpcException>(() => node.PutAsync([1, 2, 3], [1, 2, 3, 4]))).Status.Detail,
            StringComparison.Ordinal
        );
        await Assert.ThrowsAsync<RpcException>(() =>
            node.Artifacts.FindArtifactAsync(new FindArtifactRequest { Sha256 = "../../../etc/passwd" }).ResponseAsync
        );
        Assert.False((await node.Artifacts.FindArtifactAsync(new FindArtifactRequest { Sha256 = Reference.Sha256 })).Found);
    }

    [Fact]
    public async Task A_version_is_prepared_once_and_a_prepare_step_that_fails_or_hangs_is_reported()
    {
        var store = Store();
        using (var intake = store.OpenWriter(Reference.Sha256, Reference.Size))
        {
            intake.Write(Content);
            await intake.FinishAsync(CancellationToken.None);
        }

        using var fetcher = new ArtifactFetcher(store, _ => []);
        var self = new AgentSelf(World.Self, "run", "n1", "dc1", "127.0.0.1", "/s", new AgentPaths(_folder.Path));
        var maker = new VersionInstaller(self, fetcher, UnpackLimits.Default);
        var spec = Make.Spec("core") with
        {
            Artifact = Reference,
            Prepare = [new PrepareStep(["sh", "-c", "echo once >> made; test -x bin/tool; echo $PRYVD_NODE"], 30_000)],
        };
        var key = VersionKey.For(Make.Assignment(Make.Core0, 1, spec));

        await maker.InstallAsync(key, spec, Configuration.None, _ => { }, CancellationToken.None);
        await maker.InstallAsync(key, spec, Configuration.None, _ => { }, CancellationToken.None);

        Assert.Equal("once\n", await File.ReadAllTextAsync(Path.Combine(self.Paths.Version(key), "made")));
        Assert.Equal("n1\n", await File.ReadAllTextAsync(Path.Combine(self.Paths.Logs, "core/prepare-1-1.log")));

        foreach (
            var (script, timeoutMs, reason) in new[]
            {
                ("exit 3", 30_000, "exited with code 3"),
                ("sleep 100", 300, "did not finish within 300 ms"),
            }
        )
        {
            var bad = spec with { Prepare = [new PrepareStep(["sh", "-c", script], timeoutMs)] };
            var failed = await Assert.ThrowsAsync<ArtifactException>(() =>
                maker.InstallAsync(
                    VersionKey.For(Make.Assignment(Make.Core0, 1, bad, 2)),
                    bad,
                    Configuration.None,
                    _ => { },
                    CancellationToken.None
                )
            );
            Assert.Contains(reason, failed.Message, StringComparison.Ordinal);
        }

        maker.Folders.SetNeeded(new AgentEffect.KeepVersions([], [("core", 2)]));
        maker.Prune((_, _) => VersionRetention.None);
        Assert.False(Directory.Exists(self.Paths.Version(key)));
        Assert.Equal(2, Directory.GetDirectories(Path.Combine(self.Paths.Versions, "core")).Length);
    }

    /// <summary>The previous version keeps running until the next one is ready.</summary>
    [Theory]
    [InlineData("/usr/bin/pyton3", false)]
    [InlineData("${PRYVD_DATA}/bin/tool", true)]
    [InlineData("/bin/true", true)]
    public async Task A_version_whose_program_is_missing_is_not_ready(string program, bool isReady)
    {
        using var fetcher = new ArtifactFetcher(Store(), _ => []);
        var maker = new VersionInstaller(
            new AgentSelf(World.Self, "run", "n1", "dc1", "127.0.0.1", "/s", new AgentPaths(_folder.Path)),
            fetcher,
            UnpackLimits.Default
        );
        var spec = Make.Spec("core") with { Command = [program] };
        var error = (
            await Record.ExceptionAsync(() =>
                maker.InstallAsync(
                    VersionKey.For(Make.Assignment(Make.Core0, 1, spec)),
                    spec,
                    Configuration.None,
                    _ => { },
                    CancellationToken.None
                )
            )
        )?.Message;

        Assert.Equal(
            isReady
                ? null
                : "There is no program /usr/bin/pyton3 on this node. Install it, or correct the command of the project.",
            error
        );
    }

    public void Dispose() => _folder.Dispose();

    private static ArtifactFetcher Fetcher(ArtifactStore store, params PeerNode[] peers) =>
        new(store, _ => [.. peers.Select(p => p.Peer)]);

    private ArtifactStore Store() => new(_folder.In("artifacts"), 1 << 30, _ => true);

    /// <summary>A store behind the two real services, over HTTP/2 without TLS.</summary>
    private sealed class PeerNode : Peer.PeerBase, IAsyncDisposable
    {
        private readonly ArtifactSender _sending;
        private readonly int? _dieAfter;
        private readonly bool _lies;
        private WebApplication? _app;
        private GrpcChannel? _channel;

        private PeerNode(string folder, int? dieAfter, bool lies)
        {
            (Store, _dieAfter, _lies) = (new ArtifactStore(folder, 1 << 30, _ => true), dieAfter, lies);
            _sending = new ArtifactSender(Store);
        }

        public ArtifactStore Store { get; }

        public List<long> Offsets { get; } = [];

        public ArtifactPeer Peer => new("peer", () => new Peer.PeerClient(_channel!));

        public Pryv.V1.Artifacts.ArtifactsClient Artifacts => new(_channel!);

        public static async Task<PeerNode> StartAsync(string folder, int? dieAfter = null, bool lies = false)
        {
            var node = new PeerNode(folder, dieAfter, lies);
            var builder = WebApplication.CreateSlimBuilder();
            builder.WebHost.ConfigureKestrel(kestrel =>
                kestrel.Listen(System.Net.IPAddress.Loopback, 0, endpoint => endpoint.Protocols = HttpProtocols.Http2)
            );
            builder.Services.AddSingleton(node).AddSingleton(new ArtifactService(node.Store, null!, _ => null)).AddGrpc(_ => { });
            node._app = builder.Build();
            node._app.MapGrpcService<PeerNode>();
            node._app.MapGrpcService<ArtifactService>();
            await node._app.StartAsync();
            node._channel = GrpcChannel.ForAddress(node._app.Urls.Single());
            return node;
        }

        public override async Task FetchArtifact(
            FetchArtifactRequest request,
            IServerStreamWriter<ArtifactPiece> responseStream,
            ServerCallContext context
        )
        {
            Offsets.Add(request.Offset);
            if (_lies)
            {
                await responseStream.WriteAsync(
                    new ArtifactPiece
                    {
                        Size = Content.Length,
                        Data = ByteString.CopyFrom(new byte[Content.Length - (int)request.Offset]),
                    },
                    context.CancellationToken
                );
                return;
            }

            await _sending.SendAsync(
                request,
                _dieAfter is { } bytes ? new DyingWriter(responseStream, bytes, context) : responseStream,
                context
            );
        }

        public Task PutAsync(byte[] content) => PutAsync(content, content);

        public async Task PutAsync(byte[] named, byte[] content)
        {
            using var call = Artifacts.PutArtifact();
            var first = new PutArtifactRequest { Sha256 = Convert.ToHexStringLower(SHA256.HashData(named)), Size = named.Length };
            await call.RequestStream.WriteAsync(first, CancellationToken.None);
            foreach (var chunk in content.Chunk(100_000))
            {
                await call.RequestStream.WriteAsync(
                    new PutArtifactRequest { Data = ByteString.CopyFrom(chunk) },
                    CancellationToken.None
                );
            }

            await call.RequestStream.CompleteAsync();
            await call.ResponseAsync;
        }

        public async ValueTask DisposeAsync()
        {
            _channel?.Dispose();
            await _app!.DisposeAsync();
        }
    }

    /// <summary>Simulates a peer that dies after sending the given number of bytes.</summary>
    private sealed class DyingWriter(IServerStreamWriter<ArtifactPiece> inner, int bytes, ServerCallContext context)
        : IServerStreamWriter<ArtifactPiece>
    {
        private int _sent;

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(ArtifactPiece message) => WriteAsync(message, CancellationToken.None);

        public async Task WriteAsync(ArtifactPiece message, CancellationToken cancellationToken)
        {
            await inner.WriteAsync(message, cancellationToken);
            if ((_sent += message.Data.Length) > bytes)
            {
                context.GetHttpContext().Abort();
                throw new IOException("dead");
            }
        }
    }
}
