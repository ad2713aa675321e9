using System.Diagnostics;
using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Grpc.Core;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Images;
using Pryvd.Api;
using Pryvd.Cli;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.VarFiles;
using Pryvd.Discovery;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Protocol;
using Pryvd.Hosting;
using Pryvd.Hosting.DnsWire;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Peers;
using Pryvd.Rpc;
using Pryvd.ServiceDns;
using Pryvd.Tests.Api;
using Pryvd.Tests.Cli;
using Pryvd.Tests.House;
using Pryvd.Tests.Identity;
using Pryvd.Web;

namespace Pryvd.Tests.Budgets;

/// <summary>
/// Tests the size limit of every external input, in the order of the table in limits.md. No other tests run in parallel, so
/// that the measurements are accurate.
/// </summary>
[CollectionDefinition(nameof(WaysInTests), DisableParallelization = true)]
[Collection(nameof(WaysInTests))]
public sealed partial class WaysInTests : IAsyncLifetime
{
    private const int Times = 10;

    private static readonly string Page = Path.Combine(Repository.Root, "docs/reference/limits.md");
    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(10);
    private const long MaxAllocatedBytes = 160 << 20;

    private readonly TemporaryFolder _folder = new();
    private TestNode _node = null!;

    /// <param name="Name">Name of the input.</param>
    /// <param name="Limit">The size limit, as text.</param>
    /// <param name="AssertRejected">Sends ten times the limit, and fails unless that is rejected.</param>
    private sealed record Input(string Name, string Limit, Func<Task> AssertRejected);

    public async Task InitializeAsync() => _node = await TestNode.InitAsync(withPort: true);

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Set PRYVD_WRITE_WAYS=1 to regenerate the table.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public async Task Every_input_rejects_ten_times_its_limit_quickly_and_with_little_memory()
    {
        var isWritten = Environment.GetEnvironmentVariable("PRYVD_WRITE_WAYS") == "1";
        var rows = new StringBuilder("| input | limit |\n|---|---|\n");
        foreach (var input in Inputs())
        {
            // Warm up, because the first call includes JIT compilation.
            await input.AssertRejected();
            var (began, before) = (Stopwatch.GetTimestamp(), GC.GetTotalAllocatedBytes(precise: true));
            await input.AssertRejected();
            var (time, bytes) = (Stopwatch.GetElapsedTime(began), GC.GetTotalAllocatedBytes(precise: true) - before);
            Assert.True(time < MaxTime && bytes < MaxAllocatedBytes, $"{input.Name}: {time} and {bytes} bytes");
            rows.Append(CultureInfo.InvariantCulture, $"| {input.Name} | {input.Limit} |\n");
        }

        if (isWritten)
        {
            File.WriteAllText(Page, Table().Replace(File.ReadAllText(Page), rows.ToString()));
        }

        Assert.Equal(rows.ToString(), Table().Match(File.ReadAllText(Page)).Value);
    }

    private IEnumerable<Input> Inputs() =>
        [
            new("node settings", $"{Number(ConfigFile.MaxLength)} characters", () =>
                RunSync(() => Assert.NotEmpty(DaemonConfiguration.Check(Text("settings", ConfigFile.MaxLength)).Errors))
            ),
            new("component files, compose files, units, crontabs and templates", Size(ComposeFolder.MaxBytes), () =>
                CommandAsync("component", "plan", Text("component", ComposeFolder.MaxBytes))
            ),
            new("variable file", Size(VarFile.MaxBytes), () =>
                CommandAsync("var", "import", SparseFile("variables", VarFile.MaxBytes))
            ),
            new("variable value", Size(VarText.MaxValueBytes), () =>
                CommandAsync("var", "set", $"a=@{Text("value", VarText.MaxValueBytes)}")
            ),
            new("line in a user list", $"{Number(UserImport.MaxLine)} characters", () =>
                CommandAsync("user", "add", "--file", Text("users", UserImport.MaxLine))
            ),
            new("token and key files", Size(BoundedText.MaxSecret), () =>
                Assert.ThrowsAsync<CliException>(() =>
                    BoundedText.FromFile(Text("token", BoundedText.MaxSecret), BoundedText.MaxSecret, CancellationToken.None)
                )
            ),
            new("HTTP certificate and token files", Size(HttpToken.MaxFileBytes), () =>
                RunSync(() => Assert.Throws<StartupException>(() => HttpToken.ReadAll(Text("tokens", HttpToken.MaxFileBytes))))
            ),
            new("snapshot file", "the size declared in its header", () =>
                Assert.ThrowsAsync<OfflineSnapshotException>(async () =>
                    await new OfflineSnapshots(TimeProvider.System).Restore(
                        new RestoreRequest(SparseFile("snapshot", 512 << 20), _folder.In("restored"), null, "", null, null),
                        CancellationToken.None
                    )
                )
            ),
            new("machine list", Size(MachineList.MaxBytes), () =>
                RunSync(() =>
                    Assert.Contains(
                        "too long",
                        MachineList.Read(Encoding.UTF8.GetBytes("[" + new string(' ', Times * MachineList.MaxBytes))).Error,
                        StringComparison.Ordinal
                    )
                )
            ),
            new("request on the local socket", Size(LocalListener.MaxMessageBytes), SocketAsync),
            new("HTTP request body", Size(WebServer.MaxBodyBytes), HttpAsync),
            new("HTTP request headers", "32 KiB", HeadersAsync),
            new("unauthenticated request on the peer port", Size(PeerProtocol.MaxMessageBytes), UnauthenticatedPeerAsync),
            new("message on the guard's socket", Size(GuardFrames.MaxMessageBytes), () =>
                RunSync(() =>
                    Assert.Throws<GuardException>(() =>
                        GuardFrames.LengthAt(BitConverter.GetBytes(Times * GuardFrames.MaxMessageBytes))
                    )
                )
            ),
            new("container engine response", Size(EngineResponse.MaxJsonBytes), () =>
                RunSync(() =>
                    Assert.Throws<EngineException>(() =>
                        EngineResponse
                            .Read(new Zeros("HTTP/1.1 200 OK\r\n\r\n", Times * (long)EngineResponse.MaxJsonBytes), "a")
                            .Json()
                    )
                )
            ),
            new("DNS query", Size(DnsServer.MaxQueryBytes), () =>
                RunSync(() =>
                    Assert.True(DnsQuery.Parse(new byte[Times * DnsServer.MaxQueryBytes]) is not { Error: DnsResult.Ok })
                )
            ),
            new(
                "unpacked archive",
                $"{UnpackLimits.Default.Ratio} times its packed size, but at least {Size(UnpackLimits.Default.FreeBytes)}",
                () => RunSync(Unpack)
            ),
            new("image manifest", Size(ImageArchive.MaxManifestBytes), () =>
                RunSync(() => Assert.Throws<InvalidDataException>(() => ImageArchive.IdOf(Image())))
            ),
            new("variable name", $"{Names.MaxKey} characters", () =>
                TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
                    await _node.Vars.SetVarsAsync(
                        TestCalls.Set("", new string('a', Times * Names.MaxKey), "1"),
                        TestCalls.WithDeadline
                    )
                )
            ),
            new("component name", $"{SpecLimits.NameCharacters} characters", () =>
                RunSync(() => Assert.False(SpecRules.IsComponentName(new string('a', Times * SpecLimits.NameCharacters))))
            ),
            new("user name", $"{UserName.MaxBytes} bytes", () =>
                RunSync(() => Assert.Null(UserName.Parse(new string('a', Times * UserName.MaxBytes), out _)))
            ),
        ];

    private static async Task CommandAsync(params string[] arguments)
    {
        var run = await CliRun.RunAsync(null, arguments);
        var error = $"{run.Error}";
        var namesLimit =
            error.Contains("larger than the limit", StringComparison.Ordinal)
            || error.Contains("more than", StringComparison.Ordinal);
        Assert.True(run.ExitCode != ExitCode.Done && namesLimit, $"{run.ExitCode}: {run.Error}");
    }

    private async Task SocketAsync()
    {
        using var client = new HttpClient(GrpcTransport.UnixSocket(_node.Socket));
        Assert.Equal(
            $"{(int)StatusCode.ResourceExhausted}",
            await GrpcAsync(client, "http://localhost/pryv.v1.Vars/SetVars", LocalListener.MaxMessageBytes)
        );
    }

    private async Task UnauthenticatedPeerAsync()
    {
        var handler = GrpcTransport.Tcp();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, _, _) => true;
        using var client = new HttpClient(handler);
        Assert.NotEqual(
            "0",
            await GrpcAsync(
                client,
                $"https://{_node.Host.Address}/pryv.internal.v1.Admission/Admit",
                PeerProtocol.MaxMessageBytes
            )
        );
    }

    /// <returns>The gRPC status of the call, which may arrive before the whole request is sent.</returns>
    private static async Task<string> GrpcAsync(HttpClient client, string address, int limit)
    {
        var length = BitConverter.GetBytes(IPAddress.HostToNetworkOrder(Times * limit));
        using var request = new HttpRequestMessage(HttpMethod.Post, address)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
        request.Content = new StreamContent(new Zeros($"\0{Encoding.Latin1.GetString(length)}", Times * (long)limit))
        {
            Headers = { ContentType = new MediaTypeHeaderValue("application/grpc") },
        };
        using var reply = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await reply.Content.CopyToAsync(Stream.Null);
        return (
            reply.TrailingHeaders.TryGetValues("grpc-status", out var late) ? late : reply.Headers.GetValues("grpc-status")
        ).Single();
    }

    private Task HttpAsync() =>
        AssertHttpStatusAsync(
            $"POST /v1/Vars/SetVars HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {Times * WebServer.MaxBodyBytes}\r\n\r\n",
            " 4"
        );

    private Task HeadersAsync() =>
        AssertHttpStatusAsync(
            $"GET / HTTP/1.1\r\nHost: localhost\r\n{string.Concat(Enumerable.Range(0, 90).Select(i => $"a{i}: {new string('a', 3_600)}\r\n"))}\r\n",
            " 431 "
        );

    private async Task AssertHttpStatusAsync(string request, string status)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(_node.Http!);
        await using var stream = new NetworkStream(socket);
        try
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(request));
        }
        catch (IOException)
        {
            // The server may close the connection before it has read the whole request.
        }

        var answer = new byte[64];
        var length = await stream.ReadAtLeastAsync(answer, 16, throwOnEndOfStream: false);
        Assert.Contains(status, Encoding.Latin1.GetString(answer, 0, length), StringComparison.Ordinal);
    }

    private void Unpack()
    {
        var archive = _folder.In("archive");
        if (!File.Exists(archive))
        {
            // gzip cannot compress well enough for more than five times the limit.
            using var packed = new GZipStream(File.Create(archive), CompressionLevel.SmallestSize);
            using var tar = new TarWriter(packed);
            tar.WriteEntry(
                new PaxTarEntry(TarEntryType.RegularFile, "a")
                {
                    DataStream = new Zeros("", Times / 2 * UnpackLimits.Default.FreeBytes),
                }
            );
        }

        var folder = _folder.In($"{Guid.NewGuid():N}");
        Directory.CreateDirectory(folder);
        Assert.Throws<ArtifactException>(() =>
            Unpacker.Unpack(
                archive,
                new ArtifactRef(new string('0', 64), 0, ArtifactFormat.TarGz, "a"),
                folder,
                UnpackLimits.Default
            )
        );
        Directory.Delete(folder, recursive: true);
    }

    private string Image()
    {
        var image = _folder.In("image");
        if (!File.Exists(image))
        {
            using var tar = new TarWriter(File.Create(image));
            tar.WriteEntry(
                new PaxTarEntry(TarEntryType.RegularFile, "manifest.json")
                {
                    DataStream = new Zeros("[", Times * ImageArchive.MaxManifestBytes),
                }
            );
        }

        return image;
    }

    private string Text(string name, int limit)
    {
        var path = _folder.In(name);
        if (!File.Exists(path))
        {
            File.WriteAllText(path, new string('a', Times * limit));
        }

        return path;
    }

    /// <summary>Creates a sparse file, which takes no disk space.</summary>
    private string SparseFile(string name, int limit)
    {
        using var file = File.Create(_folder.In(name));
        file.SetLength(Times * (long)limit);
        return file.Name;
    }

    private static Task RunSync(Action refuse)
    {
        refuse();
        return Task.CompletedTask;
    }

    private static string Size(long bytes) => Quantities.FormatApproximateSize(bytes);

    private static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    [GeneratedRegex(@"(?<=<!-- input limits -->\n).*?(?=<!-- end -->)", RegexOptions.Singleline)]
    private static partial Regex Table();

    /// <summary>A stream of some text followed by zeros, which are not held in memory.</summary>
    private sealed class Zeros(string head, long length) : Stream
    {
        private long _at;

        public override bool CanRead => true;

        public override bool CanSeek => true;

        public override bool CanWrite => false;

        public override long Length => head.Length + length;

        public override long Position
        {
            get => _at;
            set => _at = value;
        }

        public override int Read(byte[] buffer, int offset, int count)
        {
            var isHead = _at < head.Length;
            var chunk = (int)Math.Min(count, (isHead ? head.Length : Length) - _at);
            Array.Clear(buffer, offset, chunk);
            _ = isHead ? Encoding.Latin1.GetBytes(head, (int)_at, chunk, buffer, offset) : 0;
            _at += chunk;
            return chunk;
        }

        public override long Seek(long offset, SeekOrigin origin) => _at = offset;

        public override void Flush() { }

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
