using System.Diagnostics;
using System.Text.Json.Nodes;
using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Visitors who know nothing of the cluster are sent only to machines that work.</summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class PublicDnsTests(ITestOutputHelper output) : DelegationTest(output)
{
    private const string Listen = "import socket, sys, time; server = socket.create_server((sys.argv[1], 53)); time.sleep(3600)";

    [LabFact("ip", "nft", "nginx", "curl", "python3", "gdnsd", "unbound", "named", "dig", "nsupdate")]
    public async Task The_delegated_name_and_a_command_follow_the_machines_that_serve()
    {
        await StartSiteAsync();

        // The first listener stands for systemd-resolved, and stays.
        Start(0, "python3", "-c", Listen, "127.0.0.53");
        var other = Start(0, "python3", "-c", Listen, Addresses[0]);
        await WaitAsync("port 53 is taken", () => Task.FromResult(Lab.Try(0, "bash", "-c", $": </dev/tcp/{Addresses[0]}/53")));
        Assert.Contains("port 53 of n1", (await Nodes[0].Cli("dns", "enable", Zone, "--yes")).Error, StringComparison.Ordinal);
        other.Kill();
        await other.WaitForExitAsync();

        await DelegateAsync(await EnableAsync());
        await AnswersAsync(Host, Addresses);
        Assert.Equal("", Dig($"@{Addresses[0]}", "ns.example"));
        var status = JsonNode.Parse(
            Visit(PryvdProgram.Binary, "--socket", Nodes[0].Socket, "https", "status", "-o", "json").Text
        )!;
        Assert.Equal("yes", (string?)status["names"]!.AsArray().Single(name => (string?)name!["name"] == Host)!["fails_over"]);

        await RunAsync("var", "set", $"dns_txt._acme-challenge.{Site}=token", $"dns_txt._acme-challenge.wiki.{Zone}=other");
        await WaitAsync("the challenge is served", () => Task.FromResult(Dig($"_acme-challenge.{Site}", "TXT") == "\"token\""));
        await AnswersAsync($"wiki.{Zone}", Addresses);

        await AddCommandAsync("bare", Script("nsupdate"), ParentServer, $"{Folder}/update.key", Site, "${ipv4}", "${ipv6}");
        Write("hcloud", $"#!/bin/sh\necho \"$HCLOUD_TOKEN $*\" >>{Folder}/assigned");
        Write("token", "secret");
        Shell.Run("chmod", "+x", $"{Folder}/hcloud");
        await AddCommandAsync(
            "floating",
            "/usr/bin/env",
            $"PATH={Folder}:/usr/bin:/bin",
            Script("hcloud"),
            $"{Folder}/token",
            "front",
            "${preferred_node}"
        );
        await AnswersAsync(Site, Addresses);

        await RunAsync("node", "drain", "n3");
        Assert.Equal(string.Join(' ', Addresses[..2]), Dig(Host));
        Assert.Equal(("503", "200"), (StatusOfThird($"http://{Host}/alive"), StatusOfThird($"https://{Host}/")));
        await RunAsync("node", "restore", "n3");
        await AnswersAsync(Host, Addresses);

        Assert.Equal("secret floating-ip assign front n2", File.ReadLines($"{Folder}/assigned").Last());
        var clock = Stopwatch.StartNew();
        Lab.Unplug(1);
        Nodes[1].Kill();
        Lab.PowerOff(1);
        await AnswersAsync(Host, Addresses[0], Addresses[2]);
        Measured("the dead address is gone", clock.Elapsed);
        Assert.InRange(clock.Elapsed.TotalSeconds, 0, 30);
        Assert.All(Enumerable.Range(0, 10), _ =>
            Assert.Equal(0, Visit("curl", "-fskm5", "--noproxy", "*", $"https://{Host}/").ExitCode)
        );
        await AnswersAsync(Site, Addresses[0], Addresses[2]);
        Assert.Equal("secret floating-ip assign front n3", File.ReadLines($"{Folder}/assigned").Last());

        Nodes[0].Kill();
        Nodes[2].Kill();
        Lab.PowerOff(2);
        await AnswersAsync(Host, Addresses[0]);
    }

    private static string Script(string name) => Path.ChangeExtension(ExampleTests.Example("https", name), "sh");

    private string StatusOfThird(string url) =>
        Visit("curl", "-skm5", "--noproxy", "*", "-o/dev/null", "-w%{http_code}", "--connect-to", $"::{Addresses[2]}:", url).Text;

    private async Task AddCommandAsync(string name, params string[] command)
    {
        var receiver = new JsonObject
        {
            ["command"] = new JsonArray([.. command.Select(word => JsonValue.Create(word))]),
            ["addresses"] = "proxy",
        };
        await RunAsync("var", "set", $"pryvd.notify.{name}={receiver.ToJsonString()}");
    }

    private Task AnswersAsync(string name, params string[] addresses) =>
        WaitAsync($"{name} has the addresses {string.Join(' ', addresses)}", () =>
            Task.FromResult(Dig(name) == string.Join(' ', addresses))
        );
}
