using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// A private container engine that keeps its images and containers in a temporary folder, so that the machine's engine is not
/// touched. Uses podman, or docker if PRYVD_DOCKER names the folder of its executables.
/// </summary>
public abstract class ContainerEngine : IDisposable
{
    /// <summary>Address pool for container networks. It is small so that tests can exhaust it.</summary>
    protected const string Ranges = "10.91.0.0/22";

    /// <summary>Prefix length of each network in the pool.</summary>
    protected const int RangeBits = 24;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    private readonly string? _networkNamespace;
    private string[]? _enter;
    private Process? _service;

    /// <param name="disk">Disk limit for images and containers, in MiB; null for no limit.</param>
    /// <param name="isIsolated">Whether the engine runs in its own network namespace, where it may create container networks and
    /// open ports.</param>
    protected ContainerEngine(int? disk, bool isIsolated)
    {
        if (disk is not null)
        {
            Directory.CreateDirectory(Images);
            Execute("mount", "-t", "tmpfs", "-o", $"size={disk}M", "tmpfs", Images);
        }

        if (isIsolated)
        {
            _networkNamespace = Path.GetFileName(Folder);
            Execute("ip", "netns", "add", _networkNamespace);
            Execute("ip", "-n", _networkNamespace, "link", "set", "lo", "up");
            _enter = ["nsenter", $"--net=/run/netns/{_networkNamespace}", "--"];
        }
    }

    /// <summary>The reason why container tests are skipped on this machine, or null if they can run.</summary>
    public static string? SkipReason
    {
        get
        {
            if (Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1" || Docker.BinFolder is not null)
            {
                return null;
            }

            if (Environment.UserName != "root")
            {
                return "containers require root";
            }

            return !Podman.IsInstalled || !File.Exists(TinyImage.Busybox)
                ? "podman, runc or a static busybox is missing: tests/install-clients.sh installs them"
                : null;
        }
    }

    public string Socket => Path.Combine(Folder, "s");

    /// <summary>The folder that holds the engine's images and containers.</summary>
    public string Images => Path.Combine(Folder, "root");

    public int ServicePid => _service!.Id;

    protected bool IsIsolated => _enter is not null;

    /// <summary>Arguments of the command that removes a running container immediately.</summary>
    protected abstract string[] RemoveArguments { get; }

    protected string Folder { get; } = Directory.CreateTempSubdirectory("pryvd-engine-").FullName;

    /// <param name="registry">Address of a registry without TLS; null for none.</param>
    /// <param name="enter">The command prefix that enters existing namespaces in which the engine is to run.</param>
    /// <inheritdoc cref="ContainerEngine(int?, bool)"/>
    public static ContainerEngine New(int? disk = null, string? registry = null, bool isIsolated = false, string[]? enter = null)
    {
        ContainerEngine engine = Docker.BinFolder is null
            ? new Podman(disk, registry, isIsolated)
            : new Docker(disk, registry, isIsolated);
        engine._enter ??= enter;
        engine.Start();
        return engine;
    }

    /// <summary>Starts docker in existing namespaces, with the storage driver that it would choose on a real machine.</summary>
    public static ContainerEngine NewDocker(string[] enter)
    {
        ContainerEngine engine = new Docker(disk: null, registry: null, isIsolated: false) { StorageDriver = "" };
        engine._enter = enter;
        engine.Start();
        return engine;
    }

    /// <summary>Starts the service that listens on the socket.</summary>
    public void Start()
    {
        _service = Process.Start(InNamespace(Service()))!;
        var started = Stopwatch.GetTimestamp();
        while (!IsAnswering())
        {
            Assert.True(
                Stopwatch.GetElapsedTime(started) < StartTimeout && !_service.HasExited,
                "the container engine does not answer"
            );
            Thread.Sleep(20);
        }
    }

    /// <summary>Kills the service, including containerd. The containers keep running.</summary>
    public void Stop()
    {
        _service!.Kill(entireProcessTree: true);
        _service.WaitForExit();
        File.Delete(Socket);
        Clean();
    }

    /// <summary>Runs a command of the engine's CLI, as an operator would, and returns its output.</summary>
    public string Run(params string[] arguments) => Output(InNamespace(Client(arguments)));

    /// <summary>Runs a program in the engine's network namespace and returns its output.</summary>
    public string RunInNamespace(params string[] command) => Output(InNamespace(new ProcessStartInfo(command[0], command[1..])));

    /// <summary>Starts a program in the engine's network namespace.</summary>
    public Process StartInNamespace(params string[] command) =>
        Process.Start(InNamespace(new ProcessStartInfo(command[0], command[1..])))!;

    /// <summary>Force-removes a container with the engine's CLI.</summary>
    public void Remove(string container) => Run([.. RemoveArguments, container]);

    public void Dispose()
    {
        foreach (var container in Run("ps", "--all", "--quiet").Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            Remove(container);
        }

        Stop();
        _service!.Dispose();
        WaitForCleanupCommands();
        foreach (
            var mount in File.ReadLines("/proc/self/mounts")
                .Select(line => line.Split(' ')[1])
                .Where(path => path.StartsWith(Folder, StringComparison.Ordinal))
                .Reverse()
        )
        {
            Execute("umount", "--lazy", mount);
        }

        if (_networkNamespace is not null)
        {
            Execute("ip", "netns", "delete", _networkNamespace);
        }

        Directory.Delete(Folder, recursive: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Returns the command of the service, which listens on the socket until it is killed.</summary>
    protected abstract ProcessStartInfo Service();

    /// <summary>Deletes the runtime state that a reboot would clear. The engine must be stopped.</summary>
    public virtual void ClearRuntimeState() { }

    /// <summary>Removes leftovers of a killed service that would prevent the next one from starting.</summary>
    protected virtual void Clean() { }

    protected abstract ProcessStartInfo Client(string[] arguments);

    private static void Execute(string program, params string[] arguments)
    {
        using var process = Process.Start(program, arguments);
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
    }

    private static string Output(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = true;
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output.Trim();
    }

    private static List<int> ProcessesWith(string argument) =>
        [
            .. Directory
                .EnumerateDirectories("/proc")
                .Select(folder => int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var pid) ? pid : 0)
                .Where(pid => pid > 0 && HasArgument(pid, argument)),
        ];

    private static void Kill(int pid)
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            process.Kill();
        }
        catch (ArgumentException)
        {
            // The process has exited.
        }
    }

    private static bool HasArgument(int pid, string argument)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/cmdline").Split('\0').Contains(argument);
        }
        catch (IOException)
        {
            // The process has exited.
            return false;
        }
    }

    /// <summary>
    /// Podman's container monitor outlives the service and runs a cleanup command after a container has exited. That command
    /// would recreate files while the folder is being deleted. The monitor of an exec first waits five minutes, so it is killed.
    /// </summary>
    private void WaitForCleanupCommands()
    {
        var started = Stopwatch.GetTimestamp();
        while (ProcessesWith(Images) is [_, ..] remaining)
        {
            remaining.FindAll(pid => HasArgument(pid, "--exit-delay")).ForEach(Kill);
            Assert.True(Stopwatch.GetElapsedTime(started) < StartTimeout, "processes of the container engine do not exit");
            Thread.Sleep(50);
        }
    }

    private ProcessStartInfo InNamespace(ProcessStartInfo start)
    {
        if (_enter is not null)
        {
            foreach (var argument in _enter.Skip(1).Append(start.FileName).Reverse())
            {
                start.ArgumentList.Insert(0, argument);
            }

            start.FileName = _enter[0];
        }

        return start;
    }

    private bool IsAnswering()
    {
        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            socket.Connect(new UnixDomainSocketEndPoint(Socket));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
