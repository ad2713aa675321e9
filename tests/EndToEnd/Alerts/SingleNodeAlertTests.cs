using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>V7: alerts about the files, mounts and settings of a cluster of one machine.</summary>
[Trait("Length", "Long")]
public sealed class SingleNodeAlertTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    /// <summary>A server that reads its certificate for each connection.</summary>
    private const string TlsServer = """
        import os, socket, ssl, sys
        listener = socket.create_server((os.environ["PRYVD_BIND"], int(os.environ["PRYVD_PORT_HTTPS"])))
        while True:
            connection, _ = listener.accept()
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(sys.argv[1])
            try:
                context.wrap_socket(connection, server_side=True).recv(1)
            except OSError:
                pass
        """;

    [LabFact("unshare", "nsenter", "mount", "python3", "restic")]
    public async Task V7_alerts_about_files_mounts_and_settings_are_sent_and_resolved()
    {
        var node = Nodes.Add(
            habitat: new Habitat
            {
                CommandPrefix = ["/usr/bin/unshare", "--mount"],
                Environment = new Dictionary<string, string> { ["PRYVD_DUTIES"] = "worker,logs" },
            }
        );
        await FormWithObserversAsync();
        RunInMountNamespace("mount", "-t", "tmpfs", "none", "/run");
        await File.WriteAllTextAsync(node.PathOf("server.py"), TlsServer);
        WriteCertificate(validDays: 5);
        await RunAsync("backup", "setup", node.PathOf("backups"), "--schedule", "0 3 1 1 *");
        await StartComponentsAsync(
            Component("notes", Idle),
            Component("slow", $"{Idle}\nhooks: {{ backup: [sh, -c, 'until test -e {node.PathOf("go")}; do sleep 1; done'] }}"),
            Component(
                "proxy",
                $"command: [python3, {node.PathOf("server.py")}, {node.PathOf("site.pem")}]\nports: {{ https: auto }}\n"
                    + "routes: { shop.example: https }\ntraffic: access.log"
            )
        );
        var (machines, mountPoint) = (node.PathOf("machines"), $"{node.DataDir}/homes/notes/0/share");
        var mailServer = StartMailServer();
        string Mail(string to) => $$"""pryvd.notify.mail={"mail": "{{to}}", "server": "{{mailServer}}", "kinds": ["reboot"]}""";

        // Only a mail shows that an address is rejected. The alert about the reboot causes that mail.
        RunInMountNamespace("touch", "/run/reboot-required");
        await RunAsync("var", "set", Mail("ann@example.com, unknown@example.com"));
        await SeeInfosAsync();

        await FollowTogetherAsync(
            new("reboot_required", "reboot", "node/n1")
            {
                Fix = () => Task.Run(() => RunInMountNamespace("rm", "/run/reboot-required")),
            },
            new("recipient_rejected", "message", "receiver/mail") { Fix = () => RunAsync("var", "set", Mail("ann@example.com")) },
            new("https_certificate_expiring", "certificate", "host/shop.example")
            {
                Fix = () => Task.Run(() => WriteCertificate(validDays: 90)),
            },
            new("voter_not_manager", "cluster", "node/n1") { Fix = () => RunAsync("node", "tag", "n1", "duty.manager=yes") },
            new("discovery_failed", "machine", "source/rack")
            {
                Cause = () => RunAsync("var", "set", $$"""pryvd.discovery.rack={"file": "{{machines}}", "every": "1s"}"""),
                Fix = () => File.WriteAllTextAsync(machines, "n1\n"),
            },
            new("mount_blocks_cleanup", "machine", "node/n1")
            {
                Cause = () =>
                {
                    RunInMountNamespace("mount", "-t", "tmpfs", "none", Directory.CreateDirectory(mountPoint).FullName);
                    return RunAsync("component", "delete", "notes", "--purge", "--yes");
                },
                Fix = () => Task.Run(() => RunInMountNamespace("umount", mountPoint)),
            }
        );
    }

    /// <summary>These alerts are never sent.</summary>
    private async Task SeeInfosAsync()
    {
        await RunAsync("notify", "silence", "disk", "--for", "1h");
        await RunAsync("backup", "create", "slow/0", "--detach");
        Assert.Equal("info", (await AlertAsync("notifications_silenced")).Severity);
        Assert.Equal("info", (await AlertAsync("job_running")).Severity);

        await RunAsync("notify", "silence", "--end");
        await File.WriteAllTextAsync(Nodes[0].PathOf("go"), "");
        await Task.WhenAll(EndsAsync("notifications_silenced"), EndsAsync("job_running"));
    }

    private void RunInMountNamespace(params string[] command)
    {
        var pid = Nodes[0].ProcessId;
        Assert.NotEqual(new FileInfo("/proc/self/ns/mnt").LinkTarget, new FileInfo($"/proc/{pid}/ns/mnt").LinkTarget);
        Shell.Run("nsenter", ["--mount", "--target", $"{pid}", .. command]);
    }

    private void WriteCertificate(int validDays)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var until = DateTimeOffset.UtcNow.AddDays(validDays);
        using var certificate = new CertificateRequest("CN=shop.example", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            until.AddDays(-91),
            until
        );
        var path = Nodes[0].PathOf("site.pem");
        File.WriteAllText($"{path}.new", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        File.Move($"{path}.new", path, overwrite: true);
    }

    /// <summary>Starts an SMTP server that rejects the user "unknown", and returns its address.</summary>
    private string StartMailServer()
    {
        var listener = Own(new TcpListener(IPAddress.Loopback, 0));
        listener.Start();
        _ = Task.Run(async () =>
        {
            while (true)
            {
                _ = AnswerAsync(await listener.AcceptTcpClientAsync());
            }
        });
        return $"{listener.LocalEndpoint}";
    }

    private static async Task AnswerAsync(TcpClient client)
    {
        using var reader = new StreamReader(client.GetStream());
        await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true, NewLine = "\r\n" };
        await writer.WriteLineAsync("220 mail.test");
        var isInBody = false;
        while (await reader.ReadLineAsync() is { } line)
        {
            if (isInBody && line != ".")
            {
                continue;
            }

            isInBody = line == "DATA";
            await writer.WriteLineAsync(
                line switch
                {
                    "DATA" => "354 go on",
                    "RCPT TO:<unknown@example.com>" => "550 5.1.1 User unknown",
                    _ => "250 ok",
                }
            );
        }
    }
}
