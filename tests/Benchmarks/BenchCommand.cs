using System.CommandLine;
using System.Globalization;
using Benchmarks.Components;
using Benchmarks.Load;
using Benchmarks.Networking;
using Benchmarks.Snapshots;
using Benchmarks.Storing;

namespace Benchmarks;

/// <summary>Defines the command line of the benchmarks.</summary>
internal static class BenchCommand
{
    private static readonly Option<int> Pairs = Number("--pairs", 5, "How many times each scenario is run with each product.");
    private static readonly Option<string> Only = Text("--only", "", "Comma-separated scenario names; all by default.");
    private static readonly Option<string> Products = Text(
        "--products",
        "pryvd,etcd",
        "The products to measure; name one to skip the comparison."
    );
    private static readonly Option<string> Pryvd = Text("--pryvd", "out/publish/pryvd", "The program to measure.");
    private static readonly Option<string> Directory = Text(
        "--dir",
        "out/bench",
        "Where the clusters keep their data; a folder on a disk."
    );
    private static readonly Option<string> Output = Text("--out", "out", "Where bench-*.jsonl is written.");
    private static readonly Option<double> WarmUp = Seconds("--warmup", 10, "Seconds of load that are not counted.");
    private static readonly Option<double> Duration = Seconds(
        "--seconds",
        10,
        "Seconds of load that are counted; leader-changes takes six times as long."
    );
    private static readonly Option<int> Vars = Number("--vars", 100_000, "How many keys a full cluster holds.");
    private static readonly Option<int> Faults = Number(
        "--faults",
        10,
        "How many times the leader of each cluster is killed or suspended."
    );

    public static RootCommand Create(Func<BenchOptions, Task<int>> run)
    {
        var root = new RootCommand("Measures pryvd against etcd, three members each, side by side on this machine.")
        {
            Pairs,
            Only,
            Products,
            Pryvd,
            Directory,
            Output,
            WarmUp,
            Duration,
            Vars,
            Faults,
        };
        root.SetAction((parsed, _) => run(Read(parsed)));
        root.Add(
            PryvdOnlyCommand("planner", "How long plans take at 100, 1,000 and 5,000 nodes.", (_, output, _) =>
                Planning.PlannerBench.Run(output)
            )
        );
        root.Add(
            PryvdOnlyCommand("balance", "How long the plan of a rebalance takes at 1,000 nodes.", (_, output, _) =>
                Planning.BalanceBench.Run(output)
            )
        );
        root.Add(
            PryvdOnlyCommand("state", "The cost of a write to the replicated state of one node.", (options, output, _) =>
                new StateBench(options, output).RunAsync()
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "failover-components",
                "Time from a node's death until its instance is healthy on another node; each case runs --pairs times.",
                (options, output, stop) => new FailoverBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "configure",
                "Time from setting a variable until a file that uses it is rendered on all three nodes.",
                (options, output, stop) => new ConfigureBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "collect",
                "Time from writing a log line until a search on another node finds it.",
                (options, output, stop) => new CollectBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "render",
                "Time to render the files of 10,000 instances again after one change.",
                (_, output, stop) => RenderBench.RunAsync(output, stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "users",
                "A million users: time to add them, memory, lookups per second, and how long a user cannot write during a move.",
                (options, output, stop) => new UsersBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand("scrape", "Metrics and host names of 10,000 instances.", (_, output, _) =>
                ScrapeBench.RunAsync(output)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "move",
                "Time to move an instance with 2 GB of data, compared with rsync over ssh, and its downtime; each runs --pairs times.",
                (options, output, stop) => new MoveBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "hold",
                "How long an instance with 2 GB that writes 10 MB/s is paused for a backup and for a standby sync (--pairs times each), and the cost of syncing an idle instance.",
                (options, output, stop) => new PauseBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "fifty",
                "Fifty daemons on this machine: memory, CPU, and the time to detect a dead node.",
                (options, output, stop) => new FiftyBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "reports",
                "The leader's load with a thousand reporting nodes, and its durable placements per second.",
                (options, output, stop) => new ReportsBench(options, output).RunAsync(stop)
            )
        );
        root.Add(
            PryvdOnlyCommand(
                "network",
                "The private network with 10,000 instances: the cost of one change, and a connection beside a direct one.",
                (_, output, stop) => NetworkBench.RunAsync(output, stop)
            )
        );
        root.Add(Standby());
        root.Add(Builds());
        return root;
    }

    /// <summary>The script parses its own options.</summary>
    private static Command Standby()
    {
        var command = new Command(
            "standby",
            "Standby rounds of a large PostgreSQL and of 300,000 files on Btrfs, XFS and ext4. DESIGN.md lists the options."
        )
        {
            TreatUnmatchedTokensAsErrors = false,
        };
        command.SetAction((parsed, stop) => StandbyBench.RunAsync(parsed.UnmatchedTokens, stop));
        return command;
    }

    private static Command Builds()
    {
        var programs = new Argument<string[]>("programs")
        {
            Arity = ArgumentArity.OneOrMore,
            Description = "Paths of pryvd, or etcd; the others are compared with the first.",
        };
        var clients = Number("--clients", 64, "Number of concurrent clients.");
        var reads = new Option<bool>("--reads") { Description = "Linearizable reads instead of writes." };
        var command = new Command(
            "builds",
            "Several builds under the same load in short turns: --pairs turns of --seconds, after --warmup each."
        )
        {
            programs,
            clients,
            reads,
            Pairs,
            Directory,
            WarmUp,
            Duration,
        };
        command.SetAction(
            (parsed, stop) =>
                new BuildsBench(
                    Read(parsed),
                    parsed.GetValue(programs)!,
                    parsed.GetValue(clients),
                    parsed.GetValue(reads),
                    Console.Out
                ).RunAsync(stop)
        );
        return command;
    }

    /// <summary>Creates a subcommand that measures only pryvd, without a comparison to etcd.</summary>
    private static Command PryvdOnlyCommand(
        string name,
        string description,
        Func<BenchOptions, TextWriter, CancellationToken, Task> measure
    )
    {
        var command = new Command(name, description) { Pairs, Pryvd, Directory };
        command.SetAction((parsed, stop) => measure(Read(parsed), Console.Out, stop));
        return command;
    }

    private static BenchOptions Read(ParseResult parsed) =>
        new(
            parsed.GetValue(Pairs),
            List(parsed.GetValue(Only)!),
            List(parsed.GetValue(Products)!),
            Path.GetFullPath(parsed.GetValue(Pryvd)!),
            Path.GetFullPath(parsed.GetValue(Directory)!),
            Path.GetFullPath(parsed.GetValue(Output)!),
            TimeSpan.FromSeconds(parsed.GetValue(WarmUp)),
            TimeSpan.FromSeconds(parsed.GetValue(Duration)),
            parsed.GetValue(Vars),
            parsed.GetValue(Faults)
        );

    private static string[] List(string names) =>
        names.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static Option<int> Number(string name, int defaultValue, string description) =>
        new(name) { DefaultValueFactory = _ => defaultValue, Description = description };

    private static Option<string> Text(string name, string defaultValue, string description) =>
        new(name) { DefaultValueFactory = _ => defaultValue, Description = description };

    private static Option<double> Seconds(string name, double defaultValue, string description) =>
        new(name)
        {
            DefaultValueFactory = _ => defaultValue,
            Description = description,
            CustomParser = result => double.Parse(result.Tokens[0].Value, CultureInfo.InvariantCulture),
        };
}
