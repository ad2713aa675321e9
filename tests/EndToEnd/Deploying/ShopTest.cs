using System.Diagnostics;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;
using Xunit.Sdk;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Deploying;

/// <summary>
/// Base class of the tests that deploy a shop from a laptop while customers order through the front door. The lab has three
/// machines and the laptop, each with its own docker.
/// </summary>
public abstract class ShopTest(ITestOutputHelper output, int rate) : ClusterTest(output), IDisposable
{
    private const int LaptopHost = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    private readonly List<string> _problems = [];
    private int _checkedAnswers;

    /// <summary>A request that was sent before this timestamp may fail, even if it ends during a later step.</summary>
    private long _outageEndedAt;

    protected LabMachines Lab { get; } = new(LaptopHost + 1);

    protected List<ContainerEngine> Engines { get; } = [];

    private protected Laptop Laptop { get; private set; } = null!;

    private protected ShopProject Shop { get; private set; } = null!;

    private protected Customers Customers { get; private set; } = null!;

    private string Certificate => $"{Laptop.Home}/shop.crt";

    /// <summary>Removes the lab after its daemons and engines.</summary>
    public new void Dispose()
    {
        try
        {
            base.Dispose();
        }
        finally
        {
            Lab.Dispose();
            GC.SuppressFinalize(this);
        }
    }

    /// <summary>Forms a cluster of one node with a front door, and prepares the laptop.</summary>
    protected async Task SetUpAsync()
    {
        Laptop = Own(new Laptop(Lab, LaptopHost, StartDocker(LaptopHost)));
        Shop = new ShopProject($"{Laptop.Home}/shop");
        await Task.WhenAll(Task.Run(Laptop.MakeImages), Nodes.FormAsync(StartMachine(0)));
        await Laptop.ConnectAsync(Nodes[0]);

        // All machines of the lab share a few processors, so a busy node must not count as failed.
        string[] timeouts = ["pryvd.raft.election_ms=3000", "pryvd.raft.heartbeat_ms=1000", "pryvd.dead_timeout_ms=20000"];
        (await RunAsync(["var", "set", .. timeouts, "pryvd.hold_ms=5000"])).Ok();

        // The lab has no certificate authority, so the proxy runs alone, with a certificate of the shop's own.
        var (pem, proxy) = ($"{Laptop.Home}/https.pem", $"{Laptop.Home}/proxy.yaml");
        string[] selfSigned = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
        Shell.Run("openssl", [.. selfSigned, "-keyout", pem, "-out", Certificate, "-subj", "/CN=shop.example"]);
        await File.AppendAllTextAsync(pem, await File.ReadAllTextAsync(Certificate));
        await File.WriteAllTextAsync(proxy, (await Laptop.RunAsync("https", "export")).Ok().Out.Split("\n---\n")[0]);
        (await RunAsync("var", "set", "--secret", $"https.pem=@{pem}")).Ok();
        (await Laptop.RunAsync("component", "apply", proxy, "--yes", "--detach")).Ok();
    }

    /// <summary>Adds the other two machines, and turns the private network on.</summary>
    protected async Task AddMachinesAsync()
    {
        var added = Enumerable.Range(1, 2).Select(host => Nodes.Add(habitat: StartMachine(host))).ToList();
        await Task.WhenAll(added.Select(node => node.StartAsync()));
        foreach (var node in added)
        {
            (await node.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]))).Ok();
        }

        await Nodes.VotersAsync(3);
        (await RunAsync("network", "enable", "--yes")).Ok();
    }

    /// <summary>Waits until the front door of each node leads to the shop, and sends the customers to these nodes.</summary>
    protected async Task SendCustomersToAsync(IReadOnlyList<Node> nodes)
    {
        foreach (var node in nodes)
        {
            string[] curl = ["curl", "-sf", "--noproxy", "*", "--cacert", Certificate, "https://shop.example/orders"];
            string[] command = [.. curl, "--resolve", $"shop.example:443:{node.Listen.Address}"];
            await WaitAsync($"{node.Name} serves the shop", () => Task.FromResult(Lab.TryRun(LaptopHost, command).ExitCode == 0));
        }

        Customers ??= Own(new Customers(Lab, LaptopHost, Certificate, rate));
        Customers.SendTo(nodes);
    }

    /// <summary>Runs a command on the laptop, and prints it with its output.</summary>
    protected async Task<CommandResult> RunAsync(params string[] arguments)
    {
        var result = await Laptop.RunAsync(arguments);
        Output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {result}");
        return result;
    }

    protected Task<CommandResult> DeployAsync() => RunAsync("component", "apply", Shop.ComposeFile, "--yes", "--timeout", "3m");

    /// <summary>
    /// Runs one step under load. A failed step is recorded and the test continues, because a run takes many minutes.
    /// </summary>
    /// <param name="versions">The versions that may answer during the step. The last one must answer at its end.</param>
    /// <param name="mayFail">Whether requests may fail during the step.</param>
    protected async Task StepAsync(string name, string[] versions, Func<Task> action, bool mayFail = false)
    {
        var started = Stopwatch.GetTimestamp();
        Output.WriteLine($"===== {DateTime.UtcNow:HH:mm:ss} {name}");
        try
        {
            await action();
            var finished = Customers.Answers.Count;
            await WaitAsync($"only {versions[^1]} answers", () => Task.FromResult(IsSteady(finished, versions[^1])));
        }
        catch (Exception failure) when (failure is XunitException or RpcException)
        {
            _problems.Add($"{name}: {failure.Message}");
            Output.WriteLine(_problems[^1]);
            await RunAsync("component", "show", "shop");
        }

        _outageEndedAt = mayFail ? Stopwatch.GetTimestamp() : _outageEndedAt;
        var answers = Check(name, versions);
        var seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        var slowest = answers.Select(answer => answer.Duration.TotalSeconds).DefaultIfEmpty().Max();
        Output.WriteLine(
            $"MEASURED {name}: {answers.Count(answer => !answer.IsOk)} of {answers.Count} requests failed in {seconds:F0} s, "
                + $"and the slowest took {slowest:F1} s"
        );
    }

    /// <summary>Stops the customers, and asserts that the database has every order that was acknowledged.</summary>
    protected async Task CloseShopAsync(string version)
    {
        await Customers.FinishAsync();
        Check("after the last step", [version]);
        await ExpectAllOrdersAsync();
    }

    protected async Task ExpectAllOrdersAsync()
    {
        string[] psql = ["psql", "-h", "/tmp", "-U", "shop", "-At", "-c", "select item from orders", "postgres"];
        var stored = (await Laptop.RunAsync(["exec", "shop/0/db", "--", .. psql])).Ok().Out.Split('\n');
        var acknowledged = Customers.Answers.Where(answer => answer is { IsOk: true, Method: "POST" }).ToList();
        var missing = acknowledged.Select(answer => answer.Item).Except(stored).ToList();
        Output.WriteLine($"MEASURED {missing.Count} of {acknowledged.Count} acknowledged orders are missing");
        Assert.NotEmpty(acknowledged);
        Assert.Empty(missing);
    }

    protected void ExpectNoFailedStep() => Assert.True(_problems.Count == 0, string.Join("\n\n", _problems));

    protected async Task<IReadOnlyList<Instance>> InstancesAsync()
    {
        var request = new GetComponentRequest
        {
            Name = "shop",
            Mode = new ReadMode { Stale = true },
        };
        return (await Nodes[0].Components.GetComponentAsync(request)).Component.Instances;
    }

    /// <summary>Waits until three web servers are healthy on this number of nodes, and each of them answers customers.</summary>
    protected async Task WaitForThreeWebServersAsync(int nodes)
    {
        await WaitAsync($"three healthy instances run on {nodes} nodes", async () =>
        {
            var healthy = (await InstancesAsync()).Where(instance => instance.State == "healthy").ToList();
            return healthy.Count == 3 && healthy.DistinctBy(instance => instance.Node).Count() == nodes;
        });
        var before = Customers.Answers.Count;
        int CountServers() =>
            Customers.Answers.Skip(before).Where(answer => answer.IsOk).DistinctBy(answer => answer.Text).Count();
        await WaitAsync("three web servers answer", () => Task.FromResult(CountServers() >= 3));
    }

    /// <summary>Deploys a version whose migration fails, and asserts that no service ever runs that version.</summary>
    protected async Task DeployBadMigrationAsync(string version)
    {
        Shop.WriteCode(version);
        Shop.WriteMigration(2, "alter table oders add column note text");
        var deploy = (await DeployAsync()).Exits(1);
        Shop.DeleteMigration(2);
        Assert.Contains("was rolled back", deploy.Error, StringComparison.Ordinal);
        Assert.Contains("relation \"oders\" does not exist", deploy.Out, StringComparison.Ordinal);
        Assert.DoesNotContain($" {version} ", (await Laptop.RunAsync("logs", "shop")).Ok().Out, StringComparison.Ordinal);
    }

    protected static Task WaitAsync(string what, Func<Task<bool>> condition) => Until.Holds(what, condition, Timeout, Poll);

    /// <summary>Whether a version has given all answers for two seconds, not counting the first answers.</summary>
    private bool IsSteady(int skipped, string version) =>
        Customers.Answers.Skip(skipped).Reverse().TakeWhile(answer => answer.IsOk && answer.Version == version).Count()
        >= 2 * rate;

    /// <summary>Checks and returns the answers that have arrived since the last check.</summary>
    private List<Answer> Check(string step, string[] versions)
    {
        var answers = Customers.Answers.Skip(_checkedAnswers).ToList();
        _checkedAnswers += answers.Count;
        var wrong = answers.FindAll(answer => answer.IsOk ? !versions.Contains(answer.Version) : !WasSentInOutage(answer));
        if (wrong.Count > 0)
        {
            _problems.Add(
                $"{step}: {wrong.Count} requests failed or reached another version:\n{string.Join('\n', wrong.Take(20))}"
            );
            Output.WriteLine(_problems[^1]);
        }

        return answers;
    }

    private bool WasSentInOutage(Answer answer) => Stopwatch.GetElapsedTime(_outageEndedAt, answer.At) < answer.Duration;

    private string StartDocker(int host)
    {
        Engines.Add(Own(ContainerEngine.NewDocker(Lab.Enter(host))));
        return Engines[^1].Socket;
    }

    private Habitat StartMachine(int host) =>
        Lab.HabitatOf(host) with
        {
            Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = StartDocker(host) },
        };
}
