using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Net.Client;
using Pryv.V1;
using Pryvd.Rpc;

namespace EndToEnd.Harness;

/// <summary>One machine: a real daemon process with its own address, port, socket and data folder, across restarts.</summary>
public sealed class Node : IDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>On a busy machine, a daemon that is not precompiled can need 20 s to start.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(90);

    private readonly string _folder;
    private readonly GrpcChannel _channel;
    private Process? _process;

    public Node(string folder, string name, string address, Habitat? habitat = null)
    {
        (Name, _folder, Habitat) = (name, Path.Combine(folder, name), habitat ?? Habitat.Plain);
        Directory.CreateDirectory(_folder);
        Listen = Habitat.Listen ?? FreePort(IPAddress.Parse(address));
        _channel = GrpcChannel.ForAddress(
            "http://localhost",
            new GrpcChannelOptions
            {
                HttpHandler = GrpcTransport.UnixSocket(Socket),
                DisposeHttpClient = true,
                MaxReceiveMessageSize = 64 << 20,
            }
        );
    }

    public string Name { get; }

    public IPEndPoint Listen { get; private set; }

    public Habitat Habitat { get; }

    public string DataDir => Path.Combine(Habitat.Disk ?? _folder, "data");

    public string Socket => Path.Combine(_folder, "s");

    /// <summary>
    /// The pryvd executable of this node, or null for the one under test. The daemon uses it from its next start.
    /// </summary>
    public string? Program { get; set; }

    public NodeLog Log { get; } = new();

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>True if the daemon exited unexpectedly.</summary>
    public bool HasCrashed => _process is { HasExited: true };

    public int? ExitCode => HasCrashed ? _process!.ExitCode : null;

    public int ProcessId => Running.Id;

    public Pryv.V1.Cluster.ClusterClient Cluster => new(_channel);

    public Pryv.V1.Components.ComponentsClient Components => new(_channel);

    public ClusterRestores.ClusterRestoresClient Restores => new(_channel);

    public Vars.VarsClient Vars => new(_channel);

    public Events.EventsClient Events => new(_channel);

    public Jobs.JobsClient Jobs => new(_channel);

    public Artifacts.ArtifactsClient Artifacts => new(_channel);

    public Routes.RoutesClient Routes => new(_channel);

    public Users.UsersClient Users => new(_channel);

    public Pryv.V1.Raft.RaftClient Raft => new(_channel);

    public string PathOf(string name) => Path.Combine(_folder, name);

    public string[] RunArguments(params string[] more) =>
        [
            "run",
            "--data-dir",
            DataDir,
            "--socket",
            Socket,
            "--listen",
            (Habitat.Bound ?? Listen).ToString(),
            "--name",
            Name,
            "--log-format",
            "text",
            .. more,
        ];

    /// <summary>Starts the daemon and waits until its socket answers and it has loaded its log and state.</summary>
    public async Task StartAsync(params string[] more)
    {
        var process = Launch(more);
        await Until.Holds(
            $"the socket of {Name} answers",
            async () =>
            {
                Assert.False(process.HasExited, $"{Name} ended at its start:\n{string.Join('\n', Log.Read().TakeLast(20))}");
                return await TryStatusAsync() is { } status && !status.Problem.Contains("is starting", StringComparison.Ordinal);
            },
            StartTimeout
        );
    }

    /// <summary>Waits until the daemon exits on its own, and returns the exit code.</summary>
    public async Task<int> WaitForExitAsync()
    {
        var process = _process ?? throw new InvalidOperationException($"{Name} was not started");
        await Until.Holds($"{Name} exits on its own", () => Task.FromResult(process.HasExited));
        var code = process.ExitCode;
        Reap($"--- {Name} exited with code {code}");
        return code;
    }

    /// <summary>Starts the daemon without waiting for it.</summary>
    public Process Launch(params string[] more)
    {
        Assert.False(IsRunning, $"{Name} is already running");
        Log.Add($"--- {Name} starts");
        var process = PryvdProgram.Start(RunArguments(more), Habitat.Environment, Habitat.CommandPrefix, Program);
        _process = process;
        Orphans.Adopt(process);
        process.OutputDataReceived += (_, line) => Log.Add(line.Data);
        process.ErrorDataReceived += (_, line) => Log.Add(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    /// <summary>Sends SIGKILL.</summary>
    public void Kill()
    {
        Signals.Send(Running, Signals.Kill);
        Reap();
    }

    /// <summary>Sends SIGKILL, and tolerates a daemon that has already exited.</summary>
    public void KillIfRunning()
    {
        _process?.Kill();
        if (_process is not null)
        {
            Reap();
        }
    }

    /// <summary>Sends SIGTERM and returns the exit code.</summary>
    public async Task<int> TerminateAsync()
    {
        var process = Running;
        Signals.Send(process, Signals.Terminate);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(15));
        await process.WaitForExitAsync(timeout.Token);
        var code = process.ExitCode;
        Reap();
        return code;
    }

    public void Pause() => Signals.Send(Running, Signals.Stop);

    public void Resume() => Signals.Send(Running, Signals.Continue);

    /// <summary>Deletes the data folder of a stopped daemon, optionally keeping the identity.</summary>
    public void Wipe(bool keepIdentity)
    {
        Assert.False(IsRunning, $"{Name} runs");
        foreach (
            var item in Directory
                .EnumerateFileSystemEntries(DataDir)
                .Where(i => !keepIdentity || Path.GetFileName(i) != "identity")
        )
        {
            if (Directory.Exists(item))
            {
                Directory.Delete(item, recursive: true);
            }
            else
            {
                File.Delete(item);
            }
        }
    }

    /// <summary>Runs a CLI command over this node's socket.</summary>
    public Task<CommandResult> Cli(params string[] arguments) =>
        PryvdProgram.RunAsync([.. arguments, "--socket", Socket], program: Program);

    /// <summary>Runs a CLI command with JSON output.</summary>
    public Task<CommandResult> CliJson(params string[] arguments) => Cli([.. arguments, "-o", "json"]);

    public Task<CommandResult> CliWithInput(string input, params string[] arguments) =>
        PryvdProgram.RunAsync([.. arguments, "--socket", Socket], input);

    public async Task<StatusReply> StatusAsync() =>
        await Cluster.GetStatusAsync(new StatusRequest(), deadline: DateTime.UtcNow + CallTimeout);

    /// <summary>Null while the daemon does not answer.</summary>
    public async Task<StatusReply?> TryStatusAsync()
    {
        try
        {
            return await StatusAsync();
        }
        catch (RpcException)
        {
            return null;
        }
    }

    /// <summary>Returns the digest of this node's state, at the given index or later.</summary>
    public async Task<GetDigestReply> DigestAsync(long atLeast = 0) =>
        await Raft.GetDigestAsync(new GetDigestRequest { AtLeast = atLeast }, deadline: DateTime.UtcNow + Until.DefaultTimeout);

    /// <summary>Joins a cluster with the command that init prints: a peer address and a token file.</summary>
    public async Task<CommandResult> JoinAsync(Node peer, string token, params string[] more)
    {
        var file = PathOf("token");
        await File.WriteAllTextAsync(file, token + "\n");
        return await Cli(["join", peer.Listen.ToString(), "--token-file", file, .. more]);
    }

    public void Dispose()
    {
        if (IsRunning)
        {
            Kill();
        }

        _channel.Dispose();
    }

    private Process Running =>
        _process is { HasExited: false } process ? process : throw new InvalidOperationException($"{Name} is not running");

    private void Reap() => Reap($"--- {Name} was ended by the test");

    private void Reap(string how)
    {
        _process!.WaitForExit();
        _process.Dispose();
        _process = null;
        Log.Add(how);
    }

    private static IPEndPoint FreePort(IPAddress address)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(address, 0));
        return (IPEndPoint)socket.LocalEndPoint!;
    }
}
