using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Base class of the tests of the private network. The last host of the lab is a stranger.</summary>
public abstract class NetworkTest(ITestOutputHelper output, int nodes) : ClusterTest(output), IDisposable
{
    protected const int PeerPort = 7411;

    /// <summary>The word that the clients of lab/network.py send.</summary>
    protected const string Word = "confidential-diary";

    protected static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);
    protected static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    private readonly List<ClientLog> _clients = [];

    protected LabMachines Lab => field ??= new LabMachines(nodes + 1);

    protected int Stranger => nodes;

    protected static string[] Tool => ["/usr/bin/python3", Shell.Script("network.py")];

    /// <summary>Prints the state of the network for the diagnosis of a failure, and removes the lab after its daemons.</summary>
    public new void Dispose()
    {
        try
        {
            foreach (var client in _clients)
            {
                Output.WriteLine($"===== last errors in {client.Path}\n{string.Join('\n', client.Errors(0).TakeLast(8))}");
            }

            const string show = "nft list maps | head -40; conntrack -L | grep 10.74 | head -20; cat /etc/hosts";
            Output.WriteLine($"===== network of the first node\n{Lab.TryRun(0, "sh", "-c", show).Text}");
            base.Dispose();
        }
        finally
        {
            Lab.Dispose();
            GC.SuppressFinalize(this);
        }
    }

    protected static string AddressOf(int host) => $"10.77.0.{host + 1}";

    protected int HostOf(string node) => Nodes.Nodes.Select(item => item.Name).ToList().IndexOf(node);

    protected async Task ApplyAsync(string yaml)
    {
        var path = Nodes[0].PathOf("component.yaml");
        await File.WriteAllTextAsync(path, yaml);
        (await Nodes[0].Cli("component", "apply", path, "--yes", "--timeout", "90s")).Ok();
    }

    protected async Task<CommandResult> EnableAsync() => (await Nodes[0].Cli("network", "enable", "--yes")).Ok();

    protected async Task<IReadOnlyList<Instance>> InstancesAsync(string component, Harness.Node? node = null)
    {
        var request = new GetComponentRequest
        {
            Name = component,
            Mode = new ReadMode { Stale = true },
        };
        return (await (node ?? Nodes[0]).Components.GetComponentAsync(request)).Component.Instances;
    }

    /// <summary>Starts a component that asks a database by its name, and waits for the first answers.</summary>
    /// <param name="kind">postgres or redis.</param>
    protected async Task<ClientLog> StartClientAsync(string node, string kind, string component)
    {
        var log = new ClientLog(Nodes[0].PathOf($"{component}.log"));
        _clients.Add(log);
        await ApplyAsync(
            $$"""
            component: {{component}}-client
            command: [{{string.Join(", ", Tool)}}, client, {{log.Path}}, {{kind}}, {{component}}.internal]
            constraints: [{ tag: node, is: {{node}} }]
            """
        );
        await log.WaitUntilServedAsync();
        return log;
    }

    /// <summary>Runs a shell script in an instance or a part, and returns all of its output.</summary>
    protected async Task<string> ExecAsync(string instance, string script)
    {
        var result = await PryvdProgram.RunAsync(["exec", "--socket", Nodes[0].Socket, instance, "--", "sh", "-c", script]);
        return result.Out + result.Error;
    }

    protected int[] Scan(int host) =>
        [
            .. Lab.Run(Stranger, [.. Tool, "scan", AddressOf(host)])
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(port => int.Parse(port, CultureInfo.InvariantCulture)),
        ];

    /// <summary>Returns the number of frames with <see cref="Word"/> that a host's interface carries during an action.</summary>
    protected async Task<int> CaptureAsync(int host, Func<Task> action)
    {
        using var capture = Lab.Start(host, [.. Tool, "capture", Word]);
        Assert.Equal("ready", await capture.StandardOutput.ReadLineAsync());
        await action();
        capture.StandardInput.Close();
        return int.Parse(await capture.StandardOutput.ReadToEndAsync(), CultureInfo.InvariantCulture);
    }

    /// <summary>Waits until a command succeeds and prints the expected text.</summary>
    protected async Task WaitForOutputAsync(string expected, Func<Task<string>> command)
    {
        var last = "";
        try
        {
            await Until.Holds(
                $"the output is '{expected}'",
                async () => (last = (await command()).Trim()) == expected,
                Timeout,
                Poll
            );
        }
        finally
        {
            Output.WriteLine($"expected '{expected}', last output '{last}'");
        }
    }

    /// <summary>Waits until Redis answers a host at an address. A single attempt can time out on a busy machine.</summary>
    protected Task WaitForAnswerAsync(int from, string address, int port) =>
        Until.Holds($"{address}:{port} answers host {from}", () => Task.FromResult(Answers(from, address, port)), Timeout, Poll);

    /// <summary>Whether Redis answers a host at an address.</summary>
    protected bool Answers(int from, string address, int port) =>
        Lab.TryRun(from, "timeout", "2", "redis-cli", "-h", address, "-p", $"{port}", "ping").Text.Trim() == "PONG";
}
