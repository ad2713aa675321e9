using System.Diagnostics;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;

namespace EndToEnd.Deploying;

/// <summary>A host of the lab that has its own docker, and reaches the cluster only through a context over ssh.</summary>
internal sealed class Laptop(LabMachines lab, int host, string engineSocket) : IDisposable
{
    private const string Context = "prod";

    private Process? _sshd;

    /// <summary>The home folder of the laptop's user.</summary>
    public string Home { get; } = Directory.CreateTempSubdirectory("pryvd-laptop-").FullName;

    /// <summary>The bytes that the laptop has sent over all its ssh connections, including the headers of the packets.</summary>
    public long SentBytes =>
        JsonElement
            .Parse(lab.Run(host, "nft", "--json", "list counter ip laptop sent"))
            .GetProperty("nftables")[1]
            .GetProperty("counter")
            .GetProperty("bytes")
            .GetInt64();

    /// <summary>Makes the images that a developer would have pulled.</summary>
    public void MakeImages() =>
        Shell.Run(
            TimeSpan.FromMinutes(5),
            "bash",
            Shell.Script("shop-images.sh"),
            $"{Docker.BinFolder}/docker",
            "-H",
            $"unix://{engineSocket}"
        );

    /// <summary>Starts an ssh server on the first host of the lab, and adds a context for the node on that host.</summary>
    public async Task ConnectAsync(Node node)
    {
        var (key, address) = ($"{Home}/key", node.Listen.Address);
        Shell.Run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key);
        await File.WriteAllTextAsync($"{Home}/known_hosts", $"{address} {await File.ReadAllTextAsync($"{key}.pub")}");
        await File.WriteAllTextAsync($"{Home}/sshd_config", $"HostKey {key}\nAuthorizedKeysFile {key}.pub\nStrictModes no\n");
        lab.Run(0, "mkdir", "/run/sshd");
        _sshd = lab.Start(0, "/usr/sbin/sshd", "-D", "-f", $"{Home}/sshd_config");

        // ssh ignores HOME, so a wrapper names the laptop's files.
        var ssh = $"{Directory.CreateDirectory($"{Home}/bin").FullName}/ssh";
        await File.WriteAllTextAsync(
            ssh,
            $"#!/bin/sh\nexec /usr/bin/ssh -F none -i {key} -o BatchMode=yes -o UserKnownHostsFile={Home}/known_hosts \"$@\"\n"
        );
        Shell.Run("chmod", "+x", ssh);
        await Until.Holds("sshd answers", () => Task.FromResult(lab.TryRun(host, ssh, $"root@{address}", "true").ExitCode == 0));

        const string counter =
            "add table ip laptop; add counter ip laptop sent; "
            + "add chain ip laptop output { type filter hook output priority 0; }; "
            + "add rule ip laptop output tcp dport 22 counter name sent";
        lab.Run(host, "nft", counter);
        (await ExecuteAsync(["context", "add", Context, $"ssh://root@{address}{node.Socket}"])).Ok();
    }

    public Task<CommandResult> RunAsync(params string[] arguments) => ExecuteAsync(["--context", Context, .. arguments]);

    public void Dispose()
    {
        _sshd?.Kill();
        _sshd?.Dispose();
        Directory.Delete(Home, recursive: true);
    }

    /// <summary>A deploy can outlast the harness's limit for a command, so only the program's own timeout applies.</summary>
    private async Task<CommandResult> ExecuteAsync(string[] arguments)
    {
        var environment = new Dictionary<string, string>
        {
            ["HOME"] = Home,
            ["XDG_CONFIG_HOME"] = $"{Home}/.config",
            ["PATH"] = $"{Home}/bin:{Docker.BinFolder}:/usr/bin:/bin",
            ["DOCKER_HOST"] = $"unix://{engineSocket}",
            ["DB_PASSWORD"] = "correct-horse",
        };
        using var process = PryvdProgram.Start(arguments, environment, lab.Enter(host));
        process.StandardInput.Close();
        var (shown, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return new CommandResult($"pryvd {string.Join(' ', arguments)}", process.ExitCode, await shown, await error);
    }
}
