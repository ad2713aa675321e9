using System.Collections.Concurrent;
using System.Diagnostics;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>T5: while an application moves with its data, its visitors wait briefly and get no errors.</summary>
[Trait("Category", "Net")]
public sealed class DoorTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Site = "visits.example.com";
    private const int Moves = 2;
    private const int Rate = 20;

    private readonly ConcurrentQueue<string> _answers = [];

    [LabFact("ip", "nginx", "openssl", "python3")]
    [Trait("requirement", "T5")]
    public async Task T5_no_request_fails_while_an_instance_moves_with_its_data()
    {
        var network = Own(new LabNetwork(3));
        await Nodes.FormAsync(network.Habitats);
        var (folder, host) = (Path.GetDirectoryName(Nodes[0].PathOf("https.yaml"))!, network.Namespace(0));
        Shell.Run(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-keyout",
            $"{folder}/key.pem",
            "-out",
            $"{folder}/site.pem",
            "-subj",
            "/CN=site",
            "-addext",
            $"subjectAltName=DNS:{Site}"
        );
        await File.WriteAllTextAsync(
            $"{folder}/https.pem",
            await File.ReadAllTextAsync($"{folder}/site.pem") + await File.ReadAllTextAsync($"{folder}/key.pem")
        );
        File.Copy(Shell.Script("visits.py"), $"{folder}/visits.py", overwrite: true);
        await File.WriteAllTextAsync($"{folder}/https.yaml", BuiltIn.Https());
        await File.WriteAllTextAsync(
            $"{folder}/visits.yaml",
            $$"""
            component: visits
            artifact: visits.py
            command: [python3, ./visits.py]
            ports: { http: auto }
            checks: [{ http: /, every: 500ms }]
            routes: { {{Site}}: http }
            """
        );
        (await Nodes[0].Cli("var", "set", "https.email=ops@example.com")).Ok();
        (await Nodes[0].Cli("var", "set", "--secret", $"https.pem=@{folder}/https.pem")).Ok();
        (
            await Nodes[0].Cli("component", "apply", $"{folder}/visits.yaml", $"{folder}/https.yaml", "--yes", "--timeout", "60s")
        ).Ok();
        await Until.Holds("the door is open", () =>
            Task.FromResult(
                Shell
                    .TryRun(
                        "nsenter",
                        [
                            $"--net={host}",
                            "curl",
                            "-sS",
                            "--cacert",
                            $"{folder}/site.pem",
                            "--resolve",
                            $"{Site}:443:10.77.0.1",
                            $"https://{Site}/",
                        ]
                    )
                    .Text.Trim() == "0"
            )
        );

        using (
            var client = Process.Start(
                new ProcessStartInfo(
                    "nsenter",
                    [
                        $"--net={host}",
                        "env",
                        "WRITE=1",
                        "python3",
                        Shell.Script("ask.py"),
                        Site,
                        $"{Rate}",
                        $"{folder}/site.pem",
                        "10.77.0.1",
                    ]
                )
                {
                    RedirectStandardOutput = true,
                }
            )!
        )
        {
            client.OutputDataReceived += (_, line) => _answers.Enqueue(line.Data ?? "");
            client.BeginOutputReadLine();
            for (var move = 0; move < Moves; move++)
            {
                var to = (await NodeAsync()) == "n1" ? "n2" : "n1";
                (await Nodes[0].Cli("component", "move", "visits/0", "--to", to, "--yes", "--timeout", "60s")).Ok();
                Assert.Equal(to, await NodeAsync());
                var served = _answers.Count;
                await Until.Holds("it serves there", () => Task.FromResult(_answers.Count > served + Rate));
            }

            client.Kill();
            await client.WaitForExitAsync();
        }

        var answers = _answers.Where(line => line.Length > 0).ToList();
        Output.WriteLine(
            $"MEASURED {Moves} moves: {answers.Count} requests, the slowest took {answers.Max(line => int.Parse(line.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture))} ms"
        );
        Assert.All(answers, line => Assert.EndsWith("200 OK", line, StringComparison.Ordinal));
    }

    private async Task<string> NodeAsync() =>
        (await Nodes[0].CliJson("component", "show", "visits"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")[0]
            .GetProperty("node")
            .GetString()!;
}
