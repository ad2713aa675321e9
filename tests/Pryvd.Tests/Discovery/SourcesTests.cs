using System.Net;
using System.Net.Sockets;
using System.Text;
using Pryvd.Agent.HostInfo;
using Pryvd.Discovery;
using Pryvd.Model;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Discovery;

/// <summary>
/// O1: tests each kind of source against a real file, server or command on this machine, both working and broken.
/// </summary>
public sealed class SourcesTests : IAsyncLifetime
{
    private const string Machines = "n1 10.0.0.1 disk=ssd\nn2\n";

    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Fact]
    public async Task A_file_is_read_and_a_missing_file_is_reported()
    {
        var path = Path.Combine(_lab.Folder, "machines");
        Assert.Contains("machines", (await Query("file", path)).Error, StringComparison.Ordinal);

        await File.WriteAllTextAsync(path, Machines);
        Assert.Equal(["n1", "n2"], Names(await Query("file", path)));
        Assert.NotEmpty((await Query("file", _lab.Folder)).Error);
    }

    [Fact]
    public async Task A_file_that_hangs_times_out_and_is_read_again_later()
    {
        var path = Path.Combine(_lab.Folder, "pipe");
        using (var mkfifo = System.Diagnostics.Process.Start("mkfifo", path))
        {
            await mkfifo.WaitForExitAsync();
        }

        var sources = new Sources(Run) { QueryTimeout = TimeSpan.FromMilliseconds(200) };
        Assert.Contains(
            "no answer within 0.2 s",
            (await sources.QueryAsync(Source("file", path), CancellationToken.None)).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "no answer within 0.2 s",
            (await sources.QueryAsync(Source("file", path), CancellationToken.None)).Error,
            StringComparison.Ordinal
        );

        await File.WriteAllTextAsync(path, Machines);
        await Api.Within.UntilAsync(async () =>
            Names(await sources.QueryAsync(Source("file", path), CancellationToken.None)) is ["n1", "n2"]
        );
    }

    /// <summary>HttpClient throws a bare SocketException if the reset arrives just after it has connected.</summary>
    [Fact]
    public async Task A_web_server_that_resets_each_connection_is_reported()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        using var sources = new Sources(Run);
        listener.Start();
        _ = Task.Factory.StartNew(ResetUntilDisposed, TaskCreationOptions.LongRunning);
        var source = Source("http", $"http://{listener.LocalEndpoint}/");

        await Parallel.ForAsync(0, 2_000, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (_, cancel) =>
            Assert.NotEmpty((await sources.QueryAsync(source, cancel)).Error)
        );

        void ResetUntilDisposed()
        {
            while (true)
            {
                listener.AcceptSocket().Close(timeout: 0);
            }
        }
    }

    [Fact]
    public async Task A_web_server_is_queried()
    {
        using var server = WebServer(
            context =>
                Reply(
                    context,
                    context.Request.Url!.AbsolutePath == "/machines" ? 200 : 404,
                    """[{"name": "n1", "address": "10.0.0.1"}, "n2"]"""
                ),
            out var address
        );

        Assert.Equal(["n1", "n2"], Names(await Query("http", address + "machines")));
        Assert.Contains("404", (await Query("http", address + "other")).Error, StringComparison.Ordinal);

        // A closed server would not do: a process that another test is starting can still hold its socket.
        using var notListening = new Socket(SocketType.Stream, ProtocolType.Tcp);
        notListening.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var port = ((IPEndPoint)notListening.LocalEndPoint!).Port;
        Assert.Contains("refused", (await Query("http", $"http://127.0.0.1:{port}/")).Error, StringComparison.Ordinal);
        Assert.NotEmpty((await Query("http", "http://:::/")).Error);
    }

    [Fact]
    public async Task A_web_server_that_never_finishes_its_response_times_out()
    {
        using var server = WebServer(context => context.Response.OutputStream.Write("n1\n"u8), out var address);

        var listing = await new Sources(Run) { QueryTimeout = TimeSpan.FromMilliseconds(500) }.QueryAsync(
            Source("http", address),
            CancellationToken.None
        );

        Assert.Empty(listing.Machines);
        Assert.Contains("no answer within 0.5 s", listing.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SRV_records_name_machines_by_the_first_part_of_their_host()
    {
        using var server = new NameServer("_pryvd._tcp.example.test", ("n2.example.test", 7411), ("n1.example.test", 7412));

        var found = await QueryDns("_pryvd._tcp.example.test", server.Address);
        Assert.Equal(
            [("n1", "n1.example.test:7412"), ("n2", "n2.example.test:7411")],
            found.Machines.Select(machine => (machine.Name, machine.Address))
        );
        Assert.Equal("", found.Error);
        Assert.NotEmpty((await QueryDns("_other._tcp.example.test", server.Address)).Error);
        Assert.Contains(
            "is not a valid DNS name",
            (await QueryDns(new string('a', 64) + ".test", server.Address)).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "is not a valid name server",
            (await QueryDns("_pryvd._tcp.example.test", "ns1")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task An_unresponsive_name_server_times_out()
    {
        using var unresponsive = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var source = DnsSource("_x._tcp.example.test", unresponsive.Client.LocalEndPoint!.ToString()!);

        // The attempts take three quarters of the timeout. The rest is the margin for a busy machine.
        var sources = new Sources(Run) { QueryTimeout = TimeSpan.FromSeconds(6) };
        var again = sources.QueryAsync(source, CancellationToken.None);
        var listing = await sources.QueryAsync(source, CancellationToken.None);

        Assert.Empty(listing.Machines);
        Assert.Equal("no name server responded", listing.Error);
        Assert.Equal(listing.Error, (await again).Error);
    }

    [Theory]
    [InlineData("echo n1; echo n2 10.0.0.2", "", "n1,n2")]
    [InlineData("echo n1; exit 3", "exited with code 3", "")]
    [InlineData("echo n1; exec sleep 100", "was killed", "")]
    [InlineData("yes machine", "listed twice", "machine")]
    public async Task A_command_lists_machines_on_its_output(string script, string error, string names)
    {
        var program = Path.Combine(_lab.Folder, "machines.sh");
        await File.WriteAllTextAsync(
            program,
            "#!/bin/sh\n" + script.Replace("yes machine", "yes machine | head -c 300000", StringComparison.Ordinal) + "\n"
        );
        File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

        var listing = await new Sources(Run) { QueryTimeout = TimeSpan.FromSeconds(error == "was killed" ? 1 : 20) }.QueryAsync(
            Source("command", program),
            CancellationToken.None
        );

        Assert.Equal(names, string.Join(",", Names(listing)));
        Assert.Contains(error, listing.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_that_others_can_change_is_not_run()
    {
        var program = Path.Combine(_lab.Folder, "machines.sh");
        await File.WriteAllTextAsync(program, "#!/bin/sh\necho n1\n");
        File.SetUnixFileMode(program, (UnixFileMode)0b111_111_111);

        Assert.Contains("chmod go-w", (await Query("command", program)).Error, StringComparison.Ordinal);
        Assert.Contains("could not be run", (await Query("command", "/no/such/program")).Error, StringComparison.Ordinal);
    }

    private Task<(string Output, string? Problem)> Run(
        IReadOnlyList<string> command,
        TimeSpan timeout,
        int maxOutput,
        CancellationToken cancel
    ) => HostCommand.RunAsync(_lab.Driver, command, timeout, maxOutput, cancel);

    private Task<DiscoveryResult> Query(string kind, string location) =>
        new Sources(Run).QueryAsync(Source(kind, location), CancellationToken.None);

    private Task<DiscoveryResult> QueryDns(string name, string server) =>
        new Sources(Run).QueryAsync(DnsSource(name, server), CancellationToken.None);

    private static SourceSetting Source(string kind, string location) =>
        SourceJson.Read("x", kind == "command" ? $$"""{"command": ["{{location}}"]}""" : $$"""{"{{kind}}": "{{location}}"}""", 1);

    private static SourceSetting DnsSource(string name, string server) =>
        SourceJson.Read("x", $$"""{"dns": "{{name}}", "server": "{{server}}"}""", 1);

    private static string[] Names(DiscoveryResult listing) => [.. listing.Machines.Select(machine => machine.Name)];

    private static HttpListener WebServer(Action<HttpListenerContext> answer, out string address)
    {
        using var free = new TcpListener(IPAddress.Loopback, 0);
        free.Start();
        address = $"http://{free.LocalEndpoint}/";
        free.Stop();
        var server = new HttpListener { Prefixes = { address } };
        server.Start();
        _ = ServeAsync(server, answer);
        return server;
    }

    private static async Task ServeAsync(HttpListener server, Action<HttpListenerContext> answer)
    {
        try
        {
            while (true)
            {
                answer(await server.GetContextAsync());
            }
        }
        catch (Exception end) when (end is HttpListenerException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private static void Reply(HttpListenerContext context, int status, string text)
    {
        context.Response.StatusCode = status;
        context.Response.Close(Encoding.UTF8.GetBytes(text), willBlock: false);
    }
}
