using System.Diagnostics;
using EndToEnd.Harness;

namespace EndToEnd.Faults.Lab;

/// <summary>
/// The hosts of a <see cref="LabNetwork"/>, each with its own /etc/hosts and /run. Daemons on them may turn the private network
/// on without touching the machine that runs the tests.
/// </summary>
public sealed class LabMachines : IDisposable
{
    /// <summary>The shell keeps the mount namespace alive until its input is closed.</summary>
    private const string Script = """
        set -e
        [ "$(readlink /proc/self/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ]
        mount -t tmpfs none /run
        echo '127.0.0.1 localhost' > /run/hosts
        mount --bind /run/hosts /etc/hosts
        echo ready
        exec cat
        """;

    private readonly List<Process> _holders = [];

    public LabMachines(int hosts)
    {
        Network = new LabNetwork(hosts);
        for (var host = 0; host < hosts; host++)
        {
            var start = new ProcessStartInfo("unshare", ["--mount", "sh", "-c", Script])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            };
            _holders.Add(Process.Start(start)!);
            Assert.Equal("ready", _holders[host].StandardOutput.ReadLine());
        }
    }

    public LabNetwork Network { get; }

    /// <summary>Returns the command prefix that runs a program on a host.</summary>
    public string[] Enter(int host) =>
        ["nsenter", $"--mount=/proc/{_holders[host].Id}/ns/mnt", $"--net={Network.Namespace(host)}", "--"];

    public Habitat HabitatOf(int host) => Network.Habitats[host] with { CommandPrefix = Enter(host) };

    /// <summary>Runs a program on a host, asserts that it succeeds, and returns its output.</summary>
    public string Run(int host, params string[] command) => Shell.Run("nsenter", [.. Enter(host)[1..], .. command]).Trim();

    public (int ExitCode, string Text) TryRun(int host, params string[] command) =>
        Shell.TryRun("nsenter", [.. Enter(host)[1..], .. command]);

    /// <summary>Starts a program on a host, with its standard input and output redirected.</summary>
    public Process Start(int host, params string[] command) =>
        Process.Start(
            new ProcessStartInfo("nsenter", [.. Enter(host)[1..], .. command])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;

    /// <summary>Makes each call of a program in /usr/bin take two seconds longer on one host.</summary>
    public void SlowDown(int host, string program)
    {
        const string script = """
            set -e
            [ "$(readlink /proc/self/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ]
            mount -t tmpfs none /usr/local/sbin
            printf '#!/bin/sh\nsleep 2\nexec /usr/bin/%s "$@"\n' "$0" > "/usr/local/sbin/$0"
            chmod 755 "/usr/local/sbin/$0"
            """;
        Run(host, "sh", "-c", script, program);
    }

    /// <summary>Gives one host a /usr/local/sbin of its own, with the program under test.</summary>
    public void InstallPryvd(int host)
    {
        const string script = """
            set -e
            [ "$(readlink /proc/self/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ]
            mount -t tmpfs none /usr/local/sbin
            ln -s "$0" /usr/local/sbin/pryvd
            """;
        Run(host, "sh", "-c", script, PryvdProgram.Binary);
    }

    /// <summary>
    /// Clears what the kernel of a host that was powered off would have forgotten, and plugs the host in again.
    /// </summary>
    public void PowerOn(int host)
    {
        Run(host, "sh", "-c", "nft delete table inet pryvd; ip link del pryvd0; ip link del pryvd1; conntrack -F");
        Network.PlugIn(host);
    }

    public void Dispose()
    {
        for (var host = 0; host < _holders.Count; host++)
        {
            Network.PowerOff(host);
            _holders[host].Kill();
            _holders[host].Dispose();
        }

        Network.Dispose();
    }
}
