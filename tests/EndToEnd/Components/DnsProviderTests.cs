using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using EndToEnd.Network;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>Certificates from pebble through lego's provider rfc2136 and BIND. The authority cannot reach the node.</summary>
[Trait("Length", "Long")]
public sealed class DnsProviderTests(ITestOutputHelper output) : NetworkTest(output, nodes: 1)
{
    private const string Secret = "c2VjcmV0IG9mIHRoZSB6b25lIGV4YW1wbGUuY29t";

    private const string Servers = $$$"""
        cd "$0"
        printf '%s\n' '$TTL 1' '@ SOA ns ops 1 1 1 1 1' '@ NS ns' 'ns A 10.77.0.2' >zone
        echo 'options { directory "'$0'"; pid-file none; session-keyfile none; recursion no; dnssec-validation no; notify no; };
          controls { }; key lego { algorithm hmac-sha256; secret "{{{Secret}}}"; };
          zone example.com { type primary; file "zone"; allow-update { key lego; }; };' >named.conf
        named -g -n 1 -c "$0/named.conf" 2>named.log &
        openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -subj /CN=ca -addext subjectAltName=IP:10.77.0.2 2>log
        echo '{"pebble": {"listenAddress": "10.77.0.2:14000", "managementListenAddress": "10.77.0.2:15000",
          "certificate": "ca.pem", "privateKey": "ca.key", "httpPort": 80, "tlsPort": 443}}' >pebble.json
        PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 exec pebble -config pebble.json -dnsserver 10.77.0.2:53 >log
        """;

    /// <summary>Runs on the node. lego asks the zone's name server by its name.</summary>
    private const string ClosePorts = """
        ip address show | grep -q 'inet 10.77.0.1/'
        echo '10.77.0.2 ns.example.com' >>/etc/hosts
        nft 'table inet closed { chain input { type filter hook input priority 0; iifname != "lo" tcp dport { 80, 443 } reject; }; }'
        """;

    private string Folder => Directory.CreateDirectory(Nodes[0].PathOf("authority")).FullName;

    [NetworkFact("nginx", "lego", "pebble", "named")]
    public async Task A_wildcard_and_a_name_without_an_address_get_a_certificate_and_both_versions_of_lego_renew_it()
    {
        Lab.InstallPryvd(0);
        Lab.Run(0, "sh", "-ec", ClosePorts);
        await Nodes.FormAsync(Lab.HabitatOf(0));
        using var servers = Lab.Start(Stranger, "sh", "-ec", Servers, Folder);
        try
        {
            const string saveRoot = "curl -fsk https://10.77.0.2:15000/roots/0 -o $0/root.pem";
            await Until.Holds(
                "the authority answers",
                () => Task.FromResult(Lab.TryRun(0, "sh", "-c", saveRoot, Folder).ExitCode == 0),
                Timeout
            );
            await ApplyAsync(
                "component: shop\ncommand: [sleep, '1000']\nports: { http: auto }\nroutes: { '*.apps.example.com': http, wiki.example.com: http }"
            );

            await EnableAsync(secret: "d3Jvbmc=");
            await WaitForStatusAsync("refused");
            await EnableAsync(Secret);
            await WaitForCertificateAsync("a.apps.example.com");
            await WaitForCertificateAsync("wiki.example.com");
            Assert.NotEqual(0, Lab.TryRun(Stranger, "curl", "-sm5", "http://10.77.0.1/running").ExitCode);
            Assert.DoesNotContain(Secret, (await Nodes[0].Cli("var", "list", "-o", "json")).Ok().Out, StringComparison.Ordinal);

            foreach (
                var (program, host) in new[]
                {
                    (Shell.Script("lego5.sh"), "five.example.com"),
                    ("/usr/bin/lego", "four.example.com"),
                }
            )
            {
                Lab.Run(0, "ln", "-sf", program, "/usr/local/sbin/lego");
                (await Nodes[0].Cli("var", "set", $"https.hosts={host}")).Ok();
                await WaitForCertificateAsync(host);
            }

            var log = await File.ReadAllLinesAsync($"{Folder}/log");
            Assert.Equal(2, log.Count(line => line.Contains("accounts in memory", StringComparison.Ordinal)));
        }
        finally
        {
            servers.Kill(entireProcessTree: true);
            Output.WriteLine((await Nodes[0].Cli("logs", "certificates")).Out);
        }
    }

    private async Task EnableAsync(string secret)
    {
        await File.WriteAllTextAsync(
            $"{Folder}/dns.env",
            $"""
            # The key of the zone.
            RFC2136_NAMESERVER=10.77.0.2:53
            RFC2136_TSIG_ALGORITHM=hmac-sha256.
            RFC2136_TSIG_KEY=lego
            RFC2136_TSIG_SECRET="{secret}"
            RFC2136_SEQUENCE_INTERVAL=1
            LEGO_DNS_RESOLVERS=10.77.0.2:53
            """
        );
        string[] authority = ["--server", "https://10.77.0.2:14000/dir", "--server-ca", $"{Folder}/ca.pem"];
        string[] provider = ["--dns-provider", "rfc2136", "--dns-env-file", $"{Folder}/dns.env"];
        (await Nodes[0].Cli(["https", "enable", "ops@example.com", .. authority, .. provider, "--yes", "--timeout", "90s"])).Ok();
    }

    private Task WaitForStatusAsync(string state) =>
        Until.Holds(
            $"a name is {state}",
            async () => (await Nodes[0].Cli("var", "get", "https.status")).Out.Contains($" {state} ", StringComparison.Ordinal),
            Timeout,
            TimeSpan.FromSeconds(1)
        );

    private Task WaitForCertificateAsync(string host)
    {
        string[] curl = ["curl", "-sm5", "--noproxy", "*", "--cacert", $"{Folder}/root.pem", "--connect-to", "::127.0.0.1:"];
        return Until.Holds(
            $"the proxy has a trusted certificate for {host}",
            () => Task.FromResult(Lab.TryRun(0, [.. curl, $"https://{host}/.well-known/acme-challenge/pryvd"]).ExitCode == 0),
            Timeout,
            Poll
        );
    }
}
