using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Mirror;
using Pryvd.Mirror.Control;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// Starts the mirror's processes through the guard, because the daemon's sandbox forbids mounts. They are detached, so that they
/// outlive both.
/// </summary>
internal sealed class MirrorLauncher(AgentPaths paths, IDriver driver)
{
    /// <summary>
    /// The guard kills the process group and the marked processes of a command, so the process leaves both. Mounts are made in the
    /// machine's namespace, where the container engine sees them.
    /// </summary>
    private const string Script = $"""
        unset {MarkedCommands.Variable}
        echo -900 2>/dev/null >/proc/self/oom_score_adj
        if [ "$SHARED" -ef "/proc/1/root$SHARED" ]; then set -- nsenter --target=1 --mount -- "$@"; fi
        setsid sh -c 'ulimit -n "$(ulimit -H -n)"; "$@" </dev/null >>"$LOG" 2>&1 & echo $!' sh "$@"
        exit
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public static string LogIn(string folder) => $"{folder}/log";

    /// <summary>Returns the command for a process that ends by itself.</summary>
    public static BoundedCommand CommandFor(params string[] arguments)
    {
        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
        {
            ["DOTNET_EnableDiagnostics"] = "0",
        };
        return new BoundedCommand([.. MirrorExecutable.Command, MirrorProgram.Verb, .. arguments], environment, "/")
        {
            Timeout = TimeSpan.FromDays(1),
        };
    }

    /// <summary>Starts a process with its socket and its log in the given folder, and connects to it.</summary>
    /// <exception cref="IOException">The process did not start.</exception>
    public async Task<ControlConnection> StartAsync(
        string folder,
        string role,
        string argument,
        CancellationToken cancel,
        params string[] more
    )
    {
        var socket = MirrorMount.SocketIn(folder);
        await RunAsync(folder, [role, argument, socket, .. more], isReady: () => IsRunning(folder), cancel);
        return ControlConnection.TryOpen(socket) ?? throw Failure(folder);
    }

    /// <summary>Removes the mount of a sender that has died.</summary>
    public async Task UnmountAsync(string folder, string home, CancellationToken cancel)
    {
        await RunAsync(folder, [MirrorProgram.Unmount, home], isReady: () => false, cancel);
        if (MountTable.Read().IsMirror(home))
        {
            throw Failure(folder);
        }
    }

    public static bool IsRunning(string folder)
    {
        using var connection = ControlConnection.TryOpen(MirrorMount.SocketIn(folder));
        return connection is not null;
    }

    /// <summary>Returns the id of the process in a folder if an upgrade has replaced its program, and otherwise null.</summary>
    public static int? FindOutdated(string folder)
    {
        using var connection = ControlConnection.TryOpen(MirrorMount.SocketIn(folder));
        return connection is not null && MirrorExecutable.IsOutdated(connection.Pid) ? connection.Pid : null;
    }

    /// <summary>Kills a receiver whose program was replaced. It is built to continue from its journals after any interruption.</summary>
    /// <exception cref="IOException">The process has not ended.</exception>
    public static async Task EndOutdatedReceiverAsync(string folder, CancellationToken cancel)
    {
        if (FindOutdated(folder) is not { } pid || Sys.Kill(pid, PosixSignals.Kill) != 0)
        {
            return;
        }

        for (var deadline = Deadline.In(Timeout); IsRunning(folder); )
        {
            if (deadline.IsExpired)
            {
                throw new IOException("the mirror's process from before the upgrade does not exit");
            }

            await Task.Delay(PollInterval, TimeProvider.System, cancel);
        }
    }

    private static IOException Failure(string folder) =>
        new(File.ReadLines(LogIn(folder)).LastOrDefault()?.Split(' ', 3)[^1].TrimEnd('.') ?? "the mirror's process has exited");

    /// <summary>Returns when the process is ready or has exited.</summary>
    private async Task RunAsync(string folder, string[] arguments, Func<bool> isReady, CancellationToken cancel)
    {
        DurableFile.CreateFolder(paths.Mirrors);
        DurableFile.CreateFolder(folder);
        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
        {
            ["PATH"] = HostCommand.SearchPath,
            ["LOG"] = LogIn(folder),
            ["SHARED"] = FileSystem.ReceivesMounts(paths.Homes) ? MountTable.RealPath(paths.Homes) : "",
            ["DOTNET_EnableDiagnostics"] = "0",
            ["DOTNET_GCgen0size"] = "200000",

            // The link trusts no authority, so loading the system's certificates would only cost memory.
            ["SSL_CERT_FILE"] = "/dev/null",
            ["SSL_CERT_DIR"] = "/dev/null",
        };
        string[] command =
        [
            "/bin/sh",
            "-c",
            Script,
            "sh",
            .. MirrorExecutable.Command,
            MirrorProgram.Verb,
            .. arguments,
            MirrorExecutable.BuildArgument,
        ];
        var outcome = await new BoundedCommand(command, environment, "/")
        {
            Driver = driver,
            Timeout = Timeout,
            MaxOutput = 1_000,
            IncludesStderr = true,
        }.RunAsync(cancel);
        if (!int.TryParse(outcome.LastLine, out var pid))
        {
            throw new IOException($"the mirror's process was not started: {outcome.LastLine}");
        }

        var (deadline, started) = (Deadline.In(Timeout), ProcessTable.Find(pid)?.StartTicks);
        while (started is not null && ProcessTable.Find(pid)?.StartTicks == started && !isReady())
        {
            if (deadline.IsExpired)
            {
                // It must not mount later, below a service that has started without it.
                _ = Sys.Kill(pid, PosixSignals.Kill);
                throw new IOException($"the mirror's process did not start within {Timeout.TotalSeconds:0} s");
            }

            await Task.Delay(PollInterval, TimeProvider.System, cancel);
        }
    }
}
