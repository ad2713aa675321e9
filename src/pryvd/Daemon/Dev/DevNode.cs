using System.Diagnostics;
using Grpc.Net.Client;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Guard.Protocol;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Dev;

/// <summary>
/// One daemon of a development cluster. The daemon runs in its own Unix session, so that Ctrl-C reaches only the 'pryvd dev'
/// process. A helper shell watches a pipe from 'pryvd dev' and stops the daemon when the pipe closes. This works even if 'pryvd
/// dev' is killed.
/// </summary>
internal sealed class DevNode : IDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);

    // The script of the helper shell that stops the daemon. Before sending a signal, it checks in /proc/self/status that the
    // daemon is still its parent, because the pid of an exited daemon may have been reused.
    private const string WatchScript = """
        log=$1 data=$2 program=$3 assembly=$4; shift 4; exec 3<&0
        (
          cat <&3 >/dev/null
          while read -r key value; do
            if [ "$key $value" = "PPid: $$" ]; then kill -TERM $$; fi
          done </proc/self/status
          n=0; while [ $n -lt 200 ] && kill -0 $$; do n=$((n + 1)); sleep 0.1; done
          exec "$program" ${assembly:+"$assembly"} guard --end --data-dir "$data"
        ) >/dev/null 2>&1 &
        exec "$@" >>"$log" 2>&1 </dev/null 3<&-
        """;

    private readonly DevAddresses _addresses;
    private readonly GrpcChannel _channel;

    /// <summary>
    /// This node's earlier daemon processes, which have exited. They are kept until the cluster stops, so that their pipes stay
    /// open. A helper shell watches each pipe, and stops this node's instances when it closes.
    /// </summary>
    private readonly List<Process> _exited = [];
    private Process _process;

    private DevNode(int number, string folder, DevAddresses addresses)
    {
        (Number, _addresses) = (number, addresses);
        DataDir = Path.Combine(folder, Name);
        Socket = $"{DataDir}.sock";
        LogFile = $"{DataDir}.log";
        _process = Launch();
        _channel = GrpcChannel.ForAddress(
            "http://localhost",
            new GrpcChannelOptions { HttpHandler = GrpcTransport.UnixSocket(Socket), DisposeHttpClient = true }
        );
    }

    public int Number { get; }

    public string Name => $"n{Number}";

    public string Address => _addresses.PeerOf(Number);

    /// <summary>URL of the dashboard.</summary>
    public string Dashboard => $"http://{_addresses.HttpOf(Number)}/";

    public string Socket { get; }

    public string LogFile { get; }

    public string DataDir { get; }

    public bool HasExited => _process.HasExited;

    public bool IsSwitchedOff { get; private set; }

    public Raft.RaftClient Raft => new(_channel);

    public Cluster.ClusterClient Cluster => new(_channel);

    public Tokens.TokensClient Tokens => new(_channel);

    public Components.ComponentsClient Components => new(_channel);

    /// <summary>
    /// Whether Unix socket paths in this folder fit the length limit. Only the longest one, that of the guard process, is
    /// checked.
    /// </summary>
    public static bool Fits(string folder) => GuardSocket.Fits(GuardFolder.In(Path.Combine(folder, "n1")).DefaultSocket);

    public static DevNode Start(int number, string folder, DevAddresses addresses) => new(number, folder, addresses);

    /// <summary>Starts the daemon again after it has exited or was switched off.</summary>
    public void Restart()
    {
        _exited.Add(_process);
        (_process, IsSwitchedOff) = (Launch(), false);
    }

    /// <summary>Kills the daemon, the guard, the instances and the mirrors without notice. The files stay as they are.</summary>
    public async Task SwitchOffAsync()
    {
        IsSwitchedOff = true;
        await new NodeProcesses(DataDir).KillAllAsync();
        _process.Kill();
        await _process.WaitForExitAsync();
    }

    private Process Launch()
    {
        string[] run =
        [
            "run",
            "--config",
            "/dev/null",
            "--name",
            Name,
            "--data-dir",
            DataDir,
            "--socket",
            Socket,
            "--listen",
            Address,
            "--http",
            _addresses.HttpOf(Number),
            "--log-format",
            "json",
        ];

        // Create the log with owner-only permissions, because other users may enter the folder.
        File.Open(
                LogFile,
                new FileStreamOptions
                {
                    Mode = FileMode.OpenOrCreate,
                    Access = FileAccess.Write,
                    Share = FileShare.ReadWrite,
                    UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                }
            )
            .Dispose();
        string[] shell =
        [
            "sh",
            "-c",
            WatchScript,
            "sh",
            LogFile,
            DataDir,
            SelfCommand[0],
            SelfCommand.ElementAtOrDefault(1) ?? "",
        ];
        return new ChildProcess(["setsid", .. shell, .. SelfCommand, .. run])
        {
            // A killed .NET process would leave its diagnostic sockets in the temporary folder.
            Variables = [KeyValuePair.Create("DOTNET_EnableDiagnostics", "0")],
        }.Start(Pipes.Input);
    }

    /// <summary>Returns the daemon's status, or null if the daemon does not answer.</summary>
    public async Task<StatusReply?> StatusAsync()
    {
        try
        {
            return await Cluster.GetStatusAsync(new StatusRequest(), deadline: DateTime.UtcNow.AddSeconds(1)).ResponseAsync;
        }
        catch (Grpc.Core.RpcException)
        {
            return null;
        }
    }

    /// <summary>The last lines that the daemon logged.</summary>
    public string LogTail() =>
        File.Exists(LogFile) ? string.Join('\n', File.ReadLines(LogFile).TakeLast(3)) : "it logged nothing";

    public async Task StopAsync()
    {
        _process.StandardInput.Close();
        using var timeout = new CancellationTokenSource(StopTimeout);
        try
        {
            await _process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            _process.Kill();
        }
    }

    /// <summary>
    /// Returns the instances of all components as this node knows them, or an empty list if it does not respond.
    /// </summary>
    /// <param name="isStale">A stale answer needs no leader, but lacks the times of standbys.</param>
    public async Task<IReadOnlyList<Instance>> InstancesAsync(bool isStale = true)
    {
        try
        {
            var request = new ListComponentsRequest { Mode = new ReadMode { Stale = isStale } };
            var reply = await Components.ListComponentsAsync(request, deadline: DateTime.UtcNow.AddSeconds(1)).ResponseAsync;
            return [.. reply.Components.SelectMany(c => c.Instances)];
        }
        catch (Grpc.Core.RpcException)
        {
            return [];
        }
    }

    public void Dispose()
    {
        _channel.Dispose();
        _exited.ForEach(process => process.Dispose());
        _process.Dispose();
    }

    /// <summary>The command that starts this program: its own executable, or dotnet with the assembly.</summary>
    public static string[] SelfCommand
    {
        get
        {
            var path = Environment.ProcessPath!;
            return Path.GetFileNameWithoutExtension(path) == "dotnet"
                ? [path, Path.Combine(AppContext.BaseDirectory, "pryvd.dll")]
                : [path];
        }
    }

    /// <summary>The command line that starts this program, for use in printed hints.</summary>
    public static string SelfCommandLine => string.Join(' ', SelfCommand);
}
