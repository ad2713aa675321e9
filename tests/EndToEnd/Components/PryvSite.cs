using System.Diagnostics;
using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;

namespace EndToEnd.Components;

/// <summary>Pryv.io, installed as in its example on separate machines, with clients on one more machine.</summary>
internal sealed class PryvSite(TestCluster nodes, LabNetwork network, int machines)
{
    private const string Domain = "pryv.example";
    private const UnixFileMode Readable = (UnixFileMode)0b110_100_100;
    private const UnixFileMode Executable = (UnixFileMode)0b111_101_101;

    /// <summary>Allows for uploading the archive, and for cores that start one at a time on a busy machine.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    /// <summary>A busy machine writes only about thirty events per second.</summary>
    private static readonly TimeSpan FillTimeout = TimeSpan.FromMinutes(15);

    private static readonly string[] Hosts = ["reg", "access", .. Enumerable.Range(0, 5).Select(core => $"core-{core}")];

    private string Folder => nodes[0].PathOf("pryv");

    private string Certificate => Path.Combine(Folder, "site.pem");

    /// <summary>Forms a cluster of machines that resolve the site's host names, as they would through public DNS.</summary>
    public static async Task FormAsync(TestCluster nodes, LabNetwork network, int machines)
    {
        var names = Path.GetTempFileName();
        await File.WriteAllTextAsync(
            names,
            $"127.0.0.1 localhost\n10.77.0.1 {Domain} {string.Join(' ', Hosts.Select(host => $"{host}.{Domain}"))}\n"
        );
        File.SetUnixFileMode(names, Readable);
        string[] inside = ["unshare", "--mount", "sh", "-c", $"mount --bind {names} /etc/hosts && exec \"$0\" \"$@\""];
        await nodes.FormAsync([
            .. network
                .Habitats.Take(machines)
                .Select(habitat => habitat with { CommandPrefix = [.. habitat.CommandPrefix, .. inside] }),
        ]);
        File.Delete(names);
    }

    /// <summary>Follows the steps in the example's README.</summary>
    public async Task InstallAsync(int cores)
    {
        // Components that run as their own users must be able to reach their folders.
        File.SetUnixFileMode(Path.GetFullPath(nodes[0].PathOf("..")), Executable);
        Directory.CreateDirectory(Folder);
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
            $"{Certificate}.key",
            "-out",
            Certificate,
            "-subj",
            $"/CN={Domain}",
            "-addext",
            $"subjectAltName=DNS:{Domain},DNS:*.{Domain}"
        );
        await File.WriteAllTextAsync(
            $"{Certificate}.all",
            await File.ReadAllTextAsync(Certificate) + await File.ReadAllTextAsync($"{Certificate}.key")
        );
        (await nodes[0].Cli("var", "set", "--secret", $"https.pem=@{Certificate}.all")).Ok();
        (await nodes[0].Cli("var", "set", $"https.hosts={Domain} *.{Domain}", $"https.email=ops@{Domain}")).Ok();
        (await nodes[0].Cli("var", "generate", "pryv.platform", "--certificate", "platform")).Ok();
        (await nodes[0].Cli("var", "generate", "pryv.admin_key", "pryv.files_secret", "pryv.pepper")).Ok();

        File.Copy(PryvFactAttribute.Archive, Path.Combine(Folder, "core.tar.gz"));
        File.Copy(Shell.Script("rqlited.py"), Path.Combine(Folder, "rqlited"));
        File.SetUnixFileMode(Path.Combine(Folder, "rqlited"), Executable);
        await ApplyAsync(cores);
    }

    /// <summary>Applies the example and waits until everything is healthy.</summary>
    public async Task ApplyAsync(int cores, Func<string, string>? edit = null)
    {
        foreach (var file in Directory.EnumerateFiles(Path.GetDirectoryName(ExampleTests.Example("pryv.io", "pryv"))!))
        {
            var text = await File.ReadAllTextAsync(file);
            var adapted = text.Replace("count: 3", $"count: {cores}", StringComparison.Ordinal)
                .Replace(
                    "NODE_ENV: production",
                    $"NODE_ENV: production\n      NODE_EXTRA_CA_CERTS: {Certificate}",
                    StringComparison.Ordinal
                );
            await File.WriteAllTextAsync(Path.Combine(Folder, Path.GetFileName(file)), edit?.Invoke(adapted) ?? adapted);
        }

        File.SetUnixFileMode(Path.Combine(Folder, "database.sh"), Executable);
        await File.WriteAllTextAsync(Path.Combine(Folder, "https.yaml"), BuiltIn.Https());
        await RunAsync(
            "component",
            "apply",
            Path.Combine(Folder, "pryv.yaml"),
            Path.Combine(Folder, "https.yaml"),
            "--yes",
            "--timeout",
            "5m"
        );
    }

    /// <summary>
    /// Waits until the service info of every core contains the text. Cores read their configuration at startup and restart one at
    /// a time.
    /// </summary>
    public Task WaitForServiceInfoAsync(int cores, string text) =>
        Until.Holds(
            $"all cores say {text}",
            () =>
                Task.FromResult(
                    Enumerable
                        .Range(0, cores)
                        .All(core =>
                            Shell
                                .TryRun(
                                    "nsenter",
                                    [
                                        $"--net={network.Namespace(machines)}",
                                        "curl",
                                        "-s",
                                        "--max-time",
                                        "5",
                                        "--cacert",
                                        Certificate,
                                        "--resolve",
                                        $"core-{core}.{Domain}:443:10.77.0.1",
                                        $"https://core-{core}.{Domain}/service/info",
                                    ]
                                )
                                .Text.Contains(text, StringComparison.Ordinal)
                        )
                ),
            Timeout
        );

    /// <summary>Runs a CLI command that may take minutes.</summary>
    public async Task RunAsync(params string[] arguments)
    {
        using var process = PryvdProgram.Start([.. arguments, "--socket", nodes.Running.First().Socket]);
        using var timeout = new CancellationTokenSource(Timeout);
        var (output, error) = (
            process.StandardOutput.ReadToEndAsync(timeout.Token),
            process.StandardError.ReadToEndAsync(timeout.Token)
        );
        await process.WaitForExitAsync(timeout.Token);
        new CommandResult($"pryvd {string.Join(' ', arguments)}", process.ExitCode, await output, await error).Ok();
    }

    /// <summary>Registers a user and returns the user's core.</summary>
    public string Register(string user) => Client("register", user).Trim();

    /// <summary>Fails unless each acknowledged event of the user is stored exactly once.</summary>
    public string Check(string user) => Client("check", user, EventsOf(user)).Trim();

    public void Fill(string user, int events)
    {
        using var filling = Process.Start(
            "nsenter",
            ClientArguments("fill", user, EventsOf(user), events.ToString(CultureInfo.InvariantCulture))
        );
        Assert.True(filling.WaitForExit(FillTimeout) && filling.ExitCode == 0, $"{user} could not write {events} events");
    }

    /// <summary>Returns an access token for all of the user's data.</summary>
    public string Token(string user) => Client("token", user).Trim();

    /// <summary>
    /// Reads with the token from the user's own host name and from each core. Each answer is an event count or an HTTP status.
    /// </summary>
    public string Read(string user, string token, int cores) => Client("read", user, token, $"{cores}").Trim();

    /// <summary>Deletes an account through the admin interface of Pryv.io.</summary>
    public async Task DeleteAccountAsync(string user) =>
        Client("delete", user, (await nodes[0].Cli("var", "get", "pryv.admin_key", "--reveal")).Ok().Out.Trim());

    /// <summary>Starts a process that writes events for the user until it is killed.</summary>
    public Process Write(string user) =>
        Process.Start(
            new ProcessStartInfo("nsenter", ClientArguments("write", user, EventsOf(user))) { RedirectStandardOutput = true }
        )!;

    /// <summary>Returns the longest time without an acknowledged write since the given time.</summary>
    public TimeSpan LongestGap(string user, DateTimeOffset since)
    {
        var times = File.ReadLines(EventsOf(user))
            .Select(line => long.Parse(line.Split(' ')[0], CultureInfo.InvariantCulture))
            .Where(time => time >= since.ToUnixTimeMilliseconds())
            .ToList();
        return TimeSpan.FromMilliseconds(times.Zip(times.Skip(1), (before, after) => after - before).Max());
    }

    private string EventsOf(string user) => Path.Combine(Folder, $"events-{user}");

    /// <summary>Runs a command of lab/pryv.py.</summary>
    public string Client(params string[] arguments) => Shell.Run(Timeout, "nsenter", [.. ClientArguments(arguments)]);

    private IEnumerable<string> ClientArguments(params string[] arguments) =>
        [
            $"--net={network.Namespace(machines)}",
            "python3",
            Shell.Script("pryv.py"),
            Certificate,
            string.Join(',', nodes.Running.Select(node => node.Listen.Address)),
            Domain,
            .. arguments,
        ];
}
