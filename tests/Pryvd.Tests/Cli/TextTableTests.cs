using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.Formatting;

namespace Pryvd.Tests.Cli;

/// <summary>Tests table layout on terminals of any width.</summary>
public sealed class TextTableTests
{
    private const string Reason =
        "placed on node-in-frankfurt-17: it has the fewest instances of the component, and the datacenter has the fewest of them";

    [Fact]
    public async Task Component_show_breaks_no_word_on_80_columns()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component
            {
                Name = "registry",
                Instances =
                {
                    new Instance
                    {
                        Id = "registry/0",
                        Node = "node-in-frankfurt-17",
                        State = "healthy",
                        SinceMs = 1_700_000_000_000,
                        SpecVersion = 3,
                        Ports = { ["http"] = 31_000, ["admin"] = 31_001 },
                        Reason = Reason,
                    },
                    new Instance { Id = "registry/1", State = "pending" },
                },
            },
        });
        var run = new CliRun(daemon)
        {
            OutIsTerminal = true,
            Width = 80,
            Environment = { ["NO_COLOR"] = "1" },
        };
        await run.ExecuteAsync(["component", "show", "registry"]);

        Assert.Equal(
            """
            INSTANCE    NODE                  STATE    SINCE                VERSION
            registry/0  node-in-frankfurt-17  healthy  2023-11-14 22:13:20  3
                PORTS: admin=31001,http=31000
                PLACEMENT: placed on node-in-frankfurt-17: it has the fewest instances of
                the component, and the datacenter has the fewest of them
            registry/1                        pending                       0
                PLACEMENT: it has no node; 'pryvd explain registry/1' shows what it is
                waiting for

            """,
            run.Out.ToString()
        );
    }

    [Fact]
    public void No_word_is_broken_and_no_line_is_too_long_on_any_width()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var headings = Enumerable.Range(0, random.Next(1, 9)).Select(i => $"H{i}").ToArray();
            var table = new TextTable(headings);
            var rows = Enumerable
                .Range(0, random.Next(1, 5))
                .Select(_ => headings.Select((_, column) => column == 0 ? "name" : Cell(random)).ToArray())
                .ToList();
            rows.ForEach(row => table.Row(row));
            var width = random.Next(40, 160);
            var output = new StringWriter();
            table.Print(
                new Terminal
                {
                    Out = output,
                    Error = output,
                    In = Stream.Null,
                    OutIsTerminal = true,
                    Width = width,
                    Environment = _ => "1",
                }
            );

            var lines = output.ToString().TrimEnd('\n').Split('\n');
            Assert.All(lines, line => Assert.InRange(line.Length, 0, width));
            var words = lines
                .SelectMany(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .ToHashSet(StringComparer.Ordinal);
            Assert.All(rows.SelectMany(row => row).SelectMany(cell => cell.Split(' ')), word => Assert.Contains(word, words));
        }
    }

    [Fact]
    public void The_state_stays_in_its_row_although_it_is_the_widest_cell()
    {
        var output = new StringWriter();
        new TextTable("NAME", "STATE", "PORTS")
            .Row("shop.db/0.1", "healthy primary", "db=31000")
            .Print(
                new Terminal
                {
                    Out = output,
                    Error = output,
                    In = Stream.Null,
                    OutIsTerminal = true,
                    Width = 36,
                    Environment = _ => "1",
                }
            );

        Assert.Equal("NAME         STATE\nshop.db/0.1  healthy primary\n    PORTS: db=31000\n", output.ToString());
    }

    [Fact]
    public void In_a_pipe_every_row_is_one_line()
    {
        var output = new StringWriter();
        new TextTable("A", "B")
            .Row("x", Reason + Reason)
            .Print(
                new Terminal
                {
                    Out = output,
                    Error = output,
                    In = Stream.Null,
                    Width = 40,
                }
            );

        Assert.Equal($"A   B\nx   {Reason}{Reason}\n", output.ToString());
    }

    /// <summary>Padding 20,000 rows to the width of a one-megabyte value would take 20 gigabytes.</summary>
    [Fact]
    public void A_long_cell_costs_nothing_in_other_rows()
    {
        var output = new StringWriter();
        var table = new TextTable("KEY", "VALUE", "BY").Row("long", new string('x', 1 << 20), "root");
        for (var row = 0; row < 20_000; row++)
        {
            table.Row($"{row}", "short", "root");
        }

        table.Print(
            new Terminal
            {
                Out = output,
                Error = output,
                In = Stream.Null,
            }
        );
        Assert.InRange(output.ToString().Length, 1 << 20, 12 << 20);
    }

    [Fact]
    public async Task Long_values_are_truncated_on_a_terminal_and_complete_in_pipes_and_json()
    {
        await using var daemon = await FakeDaemon.Started();
        var value = new string('v', 5_000);
        daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars =
            {
                new Var
                {
                    Scope = "cluster",
                    Key = "a",
                    Json = $"\"{value}\"",
                },
            },
        });
        var screen = new CliRun(daemon) { OutIsTerminal = true };
        await screen.ExecuteAsync(["var", "list"]);
        Assert.Contains("… (5,000 characters)", screen.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(value, (await CliRun.RunAsync(daemon, "var", "list")).Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            value,
            (await CliRun.RunAsync(daemon, "var", "list", "-o", "json")).Out.ToString(),
            StringComparison.Ordinal
        );
    }

    private static string Cell(Random random) =>
        string.Join(
            ' ',
            Enumerable
                .Range(0, random.Next(4) == 0 ? random.Next(5, 30) : 1)
                .Select(_ => new string((char)random.Next('a', 'z'), random.Next(1, 12)))
        );
}
