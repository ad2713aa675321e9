using System.Diagnostics;
using System.Text.Json.Nodes;
using EndToEnd.Faults.Lab;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Three nodes serve a site. A fourth host has the parent zone in BIND, and unbound as everybody's resolver.</summary>
public abstract class DelegationTest(ITestOutputHelper output) : ProxyClusterTest(output)
{
    protected const string Zone = "prod.ops.example";
    protected const string Host = $"www.{Site}";
    protected const string ParentServer = "10.77.0.53";

    /// <summary>The first address is the node's own, the second is a further one, and the third is behind NAT.</summary>
    protected static readonly string[] Addresses = ["10.77.0.1", "10.77.0.102", "10.77.0.103"];

    private const int Visitor = 3;
    private const string Key = "key update { algorithm hmac-sha256; secret \"dGhlIGtleSBvZiB0aGUgdGVzdA==\"; };";

    protected LabNetwork Lab => field ??= Own(new LabNetwork(4));

    protected string Folder => field ??= Own(new Scratch()).Path;

    protected async Task StartSiteAsync()
    {
        Write("resolv.conf", "nameserver 10.77.0.4\noptions timeout:4 attempts:1");
        Lab.Ip(1, "address", "add", $"{Addresses[1]}/24", "dev", "host0");
        Lab.Ip(Visitor, "address", "add", $"{ParentServer}/24", "dev", "host0");
        Assert.True(
            Lab.Try(
                Visitor,
                "nft",
                $"add table ip nat; add chain ip nat out {{ type nat hook output priority -100; }}; add rule ip nat out ip daddr {Addresses[2]} dnat to 10.77.0.3"
            )
        );
        await StartAsync(
            Lab,
            [.. Lab.Habitats.Take(3).Select((habitat, host) => habitat with { CommandPrefix = On(host) })],
            Component(
                "site",
                $$"""
                count: each_node
                command: [python3, -m, http.server, "${PRYVD_PORT_HTTP}"]
                ports: { http: auto }
                checks: [{ http: / }]
                routes: { {{Site}}: http, {{Host}}: http }
                """
            ),
            QuickAlerts,
            $"https.hosts=*.{Site}"
        );
        Shell.Run("chmod", "711", Path.GetFullPath(Nodes[0].PathOf(".."))); // same mode as /var/lib
        await RunAsync("node", "tag", "n2", $"public.ipv4={Addresses[1]}");
        await RunAsync("node", "tag", "n3", $"public.ipv4={Addresses[2]}");
    }

    /// <summary>Enables the name, and returns the records to create.</summary>
    protected async Task<List<string>> EnableAsync()
    {
        var reply = JsonNode.Parse(await RunAsync("dns", "enable", Zone, "--yes", "-o", "json"))!;
        return [.. reply["records"]!.AsArray().Select(record => (string)record!)];
    }

    protected async Task DelegateAsync(IEnumerable<string> records)
    {
        Write(
            "parent.zone",
            $"$TTL 300\n@ SOA ns ops 1 7200 900 86400 5\n@ NS ns\nns A {ParentServer}\n{string.Join('\n', records)}"
        );
        Write("update.key", Key);
        Write(
            "named.conf",
            $$"""
            options { directory "{{Folder}}"; pid-file none; session-keyfile none; listen-on { {{ParentServer}}; }; listen-on-v6 { none; }; recursion no; dnssec-validation no; };
            controls { };
            {{Key}}
            zone example { type primary; file "parent.zone"; allow-update { key update; }; };
            """
        );
        Write(
            "unbound.conf",
            $"""
            server:
              interface: 10.77.0.4
              access-control: 10.0.0.0/8 allow
              username: ""
              chroot: ""
              directory: ""
              pidfile: ""
            stub-zone:
              name: example
              stub-addr: {ParentServer}
            """
        );
        Start(Visitor, "named", "-f", "-n", "1", "-c", $"{Folder}/named.conf");
        await WaitAsync("the parent zone answers", () => Task.FromResult(Dig($"@{ParentServer}", "ns.example") == ParentServer));
        Start(Visitor, "unbound", "-d", "-c", $"{Folder}/unbound.conf");
    }

    protected Process Start(int host, params string[] command)
    {
        var process = Process.Start(On(host)[0], [.. On(host)[1..], .. command]);
        Own(new Running(process));
        return process;
    }

    protected (int ExitCode, string Text) Visit(params string[] command) =>
        Shell.TryRun(On(Visitor)[0], [.. On(Visitor)[1..], .. command]);

    /// <summary>Returns the sorted values of the answer, without aliases.</summary>
    protected string Dig(params string[] query) =>
        string.Join(
            ' ',
            Visit(["dig", "+short", "+tries=1", .. query])
                .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Where(line => !line.EndsWith('.'))
                .Order(StringComparer.Ordinal)
        );

    protected void Write(string name, string text) => File.WriteAllText(Path.Combine(Folder, name), text + "\n");

    /// <summary>The mount is made in a namespace of the command's own.</summary>
    private string[] On(int host) =>
        [
            "nsenter",
            $"--net={Lab.Namespace(host)}",
            "unshare",
            "--mount",
            "sh",
            "-ec",
            "mount --bind \"$0\" /etc/resolv.conf; exec \"$@\"",
            $"{Folder}/resolv.conf",
        ];

    private sealed class Running(Process process) : IDisposable
    {
        public void Dispose()
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }
    }

    private sealed class Scratch : IDisposable
    {
        public string Path { get; } = Directory.CreateTempSubdirectory("pryvd-dns-").FullName;

        public void Dispose() => Directory.Delete(Path, recursive: true);
    }
}
