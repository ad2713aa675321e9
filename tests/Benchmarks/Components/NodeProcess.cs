using System.Globalization;
using System.Runtime.InteropServices;
using Benchmarks.Products;
using EndToEnd.Harness;
using Grpc.Core;
using Grpc.Net.Client;
using Pryv.V1;
using Pryvd.Rpc;

namespace Benchmarks.Components;

/// <summary>
/// One daemon and all other processes of its node (the guard and the instances), which are found by command line and environment.
/// </summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private const int Sigkill = 9;
    private const int Sigcont = 18;
    private const int Sigstop = 19;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly Daemon _daemon;
    private readonly string _data;

    public NodeProcess(string program, string folder, string name, string address, string http)
    {
        (Name, Address, Http, Socket, _data) = (
            name,
            address,
            http,
            Path.Combine(folder, $"{name}.s"),
            Path.Combine(folder, name)
        );
        _daemon = new Daemon(
            program,
            [
                "run",
                "--config",
                "/dev/null",
                "--name",
                name,
                "--data-dir",
                _data,
                "--socket",
                Socket,
                "--listen",
                address,
                "--log-format",
                "json",
                .. http.Length > 0 ? ["--http", http] : Array.Empty<string>(),
            ],
            Path.Combine(folder, $"{name}.log")
        );
        Channel = GrpcChannel.ForAddress(
            "http://localhost",
            new GrpcChannelOptions { HttpHandler = GrpcTransport.UnixSocket(Socket), DisposeHttpClient = true }
        );
    }

    public string Name { get; }

    /// <summary>host:port of the peer port.</summary>
    public string Address { get; }

    /// <summary>host:port of the dashboard, or empty if the dashboard is off.</summary>
    public string Http { get; }

    public string Socket { get; }

    public GrpcChannel Channel { get; }

    /// <summary>The node's data directory.</summary>
    public string Data => _data;

    public Daemon Daemon => _daemon;

    public async Task StartAsync(CancellationToken stop)
    {
        _daemon.Start();
        await Until.HoldsAsync($"the daemon of {Name} answers", AnswersAsync, Timeout, stop);
    }

    /// <summary>Simulates a power loss: sends SIGKILL to the daemon, the guard and all instances.</summary>
    public void KillAll()
    {
        var others = Pids();
        _daemon.Kill();
        others.ForEach(pid => SendSignal(pid, Sigkill));
    }

    /// <summary>Simulates a frozen machine: sends SIGSTOP to all processes of the node.</summary>
    public void SuspendAll() => Pids().ForEach(pid => SendSignal(pid, Sigstop));

    public void ResumeAll() => Pids().ForEach(pid => SendSignal(pid, Sigcont));

    /// <summary>Returns the total proportional set size (PSS) of the node's processes, in megabytes (10^6 bytes).</summary>
    public double ProportionalMegabytes() => Pids().Sum(pid => Kilobytes(pid, "Pss:")) * 1024 / 1e6;

    /// <summary>Returns the total CPU time of the node's processes, including their exited children.</summary>
    public TimeSpan ProcessorTime()
    {
        const int ticksPerSecond = 100;
        return TimeSpan.FromSeconds(
            (double)
                Pids()
                    .Sum(pid =>
                        ProcFiles.Read(pid, "stat").Split(')')[^1].Split(' ', StringSplitOptions.RemoveEmptyEntries)
                            is { Length: > 14 } fields
                            ? fields[11..15].Sum(column => long.Parse(column, CultureInfo.InvariantCulture))
                            : 0
                    ) / ticksPerSecond
        );
    }

    public ValueTask DisposeAsync()
    {
        Channel.Dispose();
        Pids().ForEach(pid => SendSignal(pid, Sigkill));
        return _daemon.DisposeAsync();
    }

    private async Task<bool> AnswersAsync()
    {
        try
        {
            await new Pryv.V1.Cluster.ClusterClient(Channel).GetStatusAsync(
                new StatusRequest(),
                deadline: DateTime.UtcNow.AddSeconds(1)
            );
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private List<int> Pids() => [.. ProcFiles.Pids().Where(pid => pid != Environment.ProcessId && IsOurs(pid))];

    private bool IsOurs(int pid) =>
        ProcFiles.Read(pid, "cmdline").Contains($"\0--data-dir\0{_data}\0", StringComparison.Ordinal)
        || ProcFiles.Read(pid, "environ").Split('\0').Contains($"PRYVD_SOCKET={Socket}");

    private static long Kilobytes(int pid, string name) =>
        ProcFiles
            .Read(pid, "smaps_rollup")
            .Split('\n')
            .Where(line => line.StartsWith(name, StringComparison.Ordinal))
            .Sum(line => long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture));

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendSignal(int process, int signal);
}
