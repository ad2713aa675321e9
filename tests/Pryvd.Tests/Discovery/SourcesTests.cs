using System.Net;
using System.Net.Sockets;
using System.Text;
using Pryvd.Agent.Facts;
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
    public async Task A_file_is_read_and_its_absence_is_said()
    {
        var path = Path.Combine(_lab.Folder, "machines");
        Assert.Contains("machines", (await Ask("file", path)).Problem, StringComparison.Ordinal);

        await File.WriteAllTextAsync(path, Machines);
        Assert.Equal(["n1", "n2"], Names(await Ask("file", path)));
        Assert.NotEmpty((await Ask("file", _lab.Folder)).Problem);
    }

    [Fact]
    public async Task A_file_that_hangs_is_given_up_and_read_again_later()
    {
        var path = Path.Combine(_lab.Folder, "pipe");
        using (var made = System.Diagnostics.Process.Start("mkfifo", path))
        {
            await made.WaitForExitAsync();
        }

        var sources = new Sources(Run) { Patience = TimeSpan.FromMilliseconds(200) };
        Assert.Contains("no answer within 0.2 s", (await sources.AskAsync(Source("file", path), CancellationToken.None)).Problem, StringComparison.Ordinal);
        Assert.Contains("no answer within 0.2 s", (await sources.AskAsync(Source("file", path), CancellationToken.None)).Problem, StringComparison.Ordinal);

        await File.WriteAllTextAsync(path, Machines);
        await Api.Within.UntilAsync(async () => Names(await sources.AskAsync(Source("file", path), CancellationToken.None)) is ["n1", "n2"]);
    }

    [Fact]
    public async Task A_web_server_is_asked()
    {
        using var server = WebServer(context => Reply(context, context.Request.Url!.AbsolutePath == "/machines" ? 200 : 404, """[{"name": "n1", "address": "10.0.0.1"}, "n2"]"""), out var address);

        Assert.Equal(["n1", "n2"], Names(await Ask("http", address + "machines")));
        Assert.Contains("404", (await Ask("http", address + "other")).Problem, StringComparison.Ordinal);
        server.Close();
        Assert.Contains("refused", (await Ask("http", address + "machines")).Problem, StringComparison.Ordinal);
        Assert.NotEmpty((await Ask("http", "http://:::/")).Problem);
    }

    [Fact]
    public async Task A_web_server_that_never_ends_its_answer_is_given_up()
    {
        using var server = WebServer(context => context.Response.OutputStream.Write("n1\n"u8), out var address);

        var listing = await new Sources(Run) { Patience = TimeSpan.FromMilliseconds(500) }.AskAsync(Source("http", address), CancellationToken.None);

        Assert.Empty(listing.Machines);
        Assert.Contains("no answer within 0.5 s", listing.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SRV_records_name_machines_by_the_first_part_of_their_host()
    {
        using var server = new NameServer("_pryvd._tcp.example.test", ("n2.example.test", 7411), ("n1.example.test", 7412));

        var found = await AskDns("_pryvd._tcp.example.test", server.Address);
        Assert.Equal([("n1", "n1.example.test:7412"), ("n2", "n2.example.test:7411")], found.Machines.Select(machine => (machine.Name, machine.Address)));
        Assert.Equal("", found.Problem);
        Assert.NotEmpty((await AskDns("_other._tcp.example.test", server.Address)).Problem);
        Assert.Contains("is not a valid DNS name", (await AskDns(new string('a', 64) + ".test", server.Address)).Problem, StringComparison.Ordinal);
        Assert.Contains("is not a valid name server", (await AskDns("_pryvd._tcp.example.test", "ns1")).Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_name_server_that_is_silent_is_given_up()
    {
        using var silent = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var source = DnsSource("_x._tcp.example.test", silent.Client.LocalEndPoint!.ToString()!);
        var sources = new Sources(Run) { Patience = TimeSpan.FromSeconds(2) };

        var listing = await sources.AskAsync(source, CancellationToken.None);

        Assert.Empty(listing.Machines);
        Assert.Equal("no name server gave an answer", listing.Problem);
        Assert.Equal(listing.Problem, (await sources.AskAsync(source, CancellationToken.None)).Problem);
    }

    [Theory]
    [InlineData("echo n1; echo n2 10.0.0.2", "", "n1,n2")]
    [InlineData("echo n1; exit 3", "exited with code 3", "")]
    [InlineData("echo n1; exec sleep 100", "was killed", "")]
    [InlineData("yes machine", "listed twice", "machine")]
    public async Task A_command_prints_them(string script, string problem, string names)
    {
        var program = Path.Combine(_lab.Folder, "machines.sh");
        await File.WriteAllTextAsync(program, "#!/bin/sh\n" + script.Replace("yes machine", "yes machine | head -c 300000", StringComparison.Ordinal) + "\n");
        File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

        var listing = await new Sources(Run) { Patience = TimeSpan.FromSeconds(problem == "was killed" ? 1 : 20) }.AskAsync(Source("command", program), CancellationToken.None);

        Assert.Equal(names, string.Join(",", Names(listing)));
        Assert.Contains(problem, listing.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_that_others_can_change_is_not_run()
    {
        var program = Path.Combine(_lab.Folder, "machines.sh");
        await File.WriteAllTextAsync(program, "#!/bin/sh\necho n1\n");
        File.SetUnixFileMode(program, (UnixFileMode)0b111_111_111);

        Assert.Contains("chmod go-w", (await Ask("command", program)).Problem, StringComparison.Ordinal);
        Assert.Contains("could not be run", (await Ask("command", "/no/such/program")).Problem, StringComparison.Ordinal);
    }

    private Task<(string Output, string? Problem)> Run(IReadOnlyList<string> command, TimeSpan patience, int maxOutput, CancellationToken cancel) =>
        FactProgram.RunAsync(_lab.Driver, command, patience, maxOutput, cancel);

    private Task<Listing> Ask(string kind, string place) => new Sources(Run).AskAsync(Source(kind, place), CancellationToken.None);

    private Task<Listing> AskDns(string name, string server) => new Sources(Run).AskAsync(DnsSource(name, server), CancellationToken.None);

    private static SourceSetting Source(string kind, string place) =>
        SourceJson.Read("x", kind == "command" ? $$"""{"command": ["{{place}}"]}""" : $$"""{"{{kind}}": "{{place}}"}""", 1);

    private static SourceSetting DnsSource(string name, string server) => SourceJson.Read("x", $$"""{"dns": "{{name}}", "server": "{{server}}"}""", 1);

    private static string[] Names(Listing listing) => [.. listing.Machines.Select(machine => machine.Name)];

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
