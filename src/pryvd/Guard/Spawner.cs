using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryv.Internal.V1;
using Pryvd.Guard.Isolation;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Starts processes with posix_spawn. Each is started through prlimit (<see cref="OpenFileLimit"/>), which then executes
/// the program. setpriv (util-linux) is added if the program runs as another user. Only the main thread may use this
/// class, because it changes the process-wide working directory.
/// </summary>
internal static class Spawner
{
    private const int TooLong = 7;
    private const int ExecTimeoutMs = 5_000;
    private const int CannotExecuteExitCode = 126;
    private const int NotFoundExitCode = 127;
    private const string SystemdRunPath = "/usr/bin/systemd-run";
    private static readonly string[] _setprivPaths = ["/usr/bin/setpriv", "/bin/setpriv"];

    /// <summary>Starts an instance's program in a new Unix session and process group, and returns its pid.</summary>
    /// <exception cref="GuardException">The program could not be started; no process remains.</exception>
    public static int Spawn(GuardOrder request, IEnumerable<string> environment, OutputPipes pipes)
    {
        if (UserOf(request.User) is not { } user)
        {
            ExecutableCheck.Require(request.Command[0], null);
            return Spawn(request.Command, request.WorkingDirectory, environment, pipes.OutputEnd, pipes.ErrorEnd);
        }

        pipes.Chown(user);
        ExecutableCheck.Require(request.Command[0], user);
        var command = AsUser(user, request.Command, request.Capabilities);
        var pid = Spawn(command, request.WorkingDirectory, environment, pipes.OutputEnd, pipes.ErrorEnd);
        WaitForExec(pid, [command[0], .. OpenFileLimit.WrapperCommand.Take(1), .. OomScore.CloneWrapper.Take(1)], request, pipes);
        return pid;
    }

    /// <summary>
    /// Starts a short command. If it runs as another user and cannot be executed, it exits with 126 or 127, as in a shell.
    /// </summary>
    /// <exception cref="GuardException">The command could not be started, and no process is left.</exception>
    public static int Spawn(GuardCommand request, IEnumerable<string> environment)
    {
        var (output, error) = (-1, -1);
        using var input = request.InputInode == 0 ? null : Find(request.Input, request.InputInode);
        try
        {
            var user = UserOf(request.User);
            ExecutableCheck.Require(request.Command[0], user);
            (output, error) = (
                OpenFor(user, request.Output, request.OutputInode),
                OpenFor(user, request.Error, request.ErrorInode)
            );
            var command = user is null ? request.Command : AsUser(user, request.Command);
            var inputPath = request.Input.Length > 0 ? request.Input : NullDevice.Path;
            return Spawn(
                request.Limits is { } limits ? [.. ScopeOf(limits), .. command] : command,
                request.WorkingDirectory,
                environment,
                output,
                error,
                input is not null ? CallerFile.PathOf(input) : inputPath
            );
        }
        finally
        {
            _ = output < 0 ? 0 : Sys.Close(output);
            _ = error < 0 ? 0 : Sys.Close(error);
        }
    }

    /// <summary>
    /// Returns the systemd-run command prefix that applies the resource limits in a systemd scope. Empty if systemd-run is not
    /// installed, in which case no limits apply.
    /// </summary>
    private static IEnumerable<string> ScopeOf(GuardLimits limits) =>
        !File.Exists(SystemdRunPath)
            ? []
            :
            [
                SystemdRunPath,
                "--scope",
                "--quiet",
                "--collect",
                .. SystemdRun.LiteralArgumentOptions(SystemdRunPath),
                .. limits.MemoryBytes > 0 ? ["-p", $"MemoryMax={limits.MemoryBytes}"] : Array.Empty<string>(),
                .. limits.CpuMillis > 0 ? ["-p", $"CPUQuota={Math.Max(1, limits.CpuMillis / 10)}%"] : Array.Empty<string>(),
                .. limits.Tasks > 0 ? ["-p", $"TasksMax={limits.Tasks}"] : Array.Empty<string>(),
                "--",
            ];

    private static SafeFileHandle Find(string path, ulong inode) =>
        CallerFile.Find(path, inode)
        ?? throw new GuardException(
            $"{path} is no longer available, because the client disconnected. The command is not started."
        );

    private static int OpenFor(SystemUser? user, string path, ulong inode)
    {
        using var found = inode == 0 ? null : Find(path, inode);
        var file = Sys.Open(found is null ? path : CallerFile.PathOf(found), Sys.WriteOnly | Sys.CloseOnExec, 0);
        if (file < 0)
        {
            throw new GuardException($"The output of the command cannot be written to {path}: {Sys.LastError()}.");
        }

        // Change the file's owner, so that the program can reopen it as /dev/stdout.
        if (user is not null && path != NullDevice.Path)
        {
            _ = Sys.ChangeOwner(file, user.Uid, user.Gid);
        }

        return file;
    }

    private static IReadOnlyList<string> AsUser(
        SystemUser user,
        IReadOnlyList<string> command,
        IReadOnlyList<string>? capabilities = null
    )
    {
        var setpriv = _setprivPaths.FirstOrDefault(File.Exists)
            ?? throw new GuardException(
                $"Running as user {user.Name} needs setpriv, which is missing on this machine: install util-linux."
            );
        var more = string.Join(',', (capabilities ?? []).Select(name => $"+{name.ToLowerInvariant()}"));
        return
        [
            setpriv,
            "--reuid",
            $"{user.Uid}",
            "--regid",
            $"{user.Gid}",
            "--init-groups",
            .. more.Length > 0 ? ["--inh-caps", more, "--ambient-caps", more] : Array.Empty<string>(),
            "--",
            .. command,
        ];
    }

    private static int Spawn(
        IReadOnlyList<string> command,
        string folder,
        IEnumerable<string> environment,
        int output,
        int errorOutput,
        string input = NullDevice.Path
    ) =>
        SignalScope.Run(() =>
            SpawnHere(
                [.. OomScore.WrapperFor(environment), .. OpenFileLimit.WrapperCommand, .. command],
                folder,
                environment,
                output,
                errorOutput,
                input
            )
        );

    private static int SpawnHere(
        string[] command,
        string folder,
        IEnumerable<string> environment,
        int output,
        int errorOutput,
        string input
    )
    {
        using var action = new SpawnAction(input, output, errorOutput);
        using var arguments = new NativeStrings(command);
        using var variables = new NativeStrings(environment);
        if (Sys.ChangeFolder(folder) != 0)
        {
            throw new GuardException($"The working directory {folder} cannot be entered: {Sys.LastError()}.");
        }

        var pid = 0;
        var error = OomScore.WithoutProtection(() => action.Spawn(command[0], arguments, variables, out pid));
        _ = Sys.ChangeFolder("/");
        return error == 0 ? pid : throw Failure(command[0], error);
    }

    /// <exception cref="GuardException">There is no such user.</exception>
    public static SystemUser RequireUser(string name) =>
        SystemUser.Find(name)
        ?? throw new GuardException(
            $"There is no user '{name}' on this node. Create it, or set another user in the component file."
        );

    private static GuardException Failure(string executable, int error) =>
        new(
            $"{executable} could not be started: {(error == TooLong ? "its arguments and environment are too long" : Marshal.GetPInvokeErrorMessage(error))}."
        );

    /// <summary>
    /// Looks up the Unix account to switch to. Returns null if the name is empty or names the account that already runs this
    /// process.
    /// </summary>
    private static SystemUser? UserOf(string name)
    {
        if (name.Length == 0)
        {
            return null;
        }

        var user = RequireUser(name);
        var own = Sys.EffectiveUser();
        if (user.Uid == own)
        {
            return null;
        }

        if (own != 0)
        {
            throw new GuardException($"Cannot run as user {name}, because the guard does not run as root (but as uid {own}).");
        }

        return user;
    }

    // Waits until the wrapper programs have executed the real program, by polling the process's executable. posix_spawn reports
    // only that the first wrapper has started.
    private static void WaitForExec(int pid, IEnumerable<string> tools, GuardOrder request, OutputPipes pipes)
    {
        using var process = ProcessHandle.Open(pid)
            ?? throw new GuardException($"Process {pid} exited before it could be monitored.");
        var wrappers = tools
            .Select(tool => Path.GetFullPath(new FileInfo(tool).ResolveLinkTarget(true)?.FullName ?? tool))
            .ToHashSet();
        var deadline = BootClock.NowMs() + ExecTimeoutMs;
        while (!process.WaitForExit(1))
        {
            if (ProcessTable.ExecutableOf(pid) is { } executable && !wrappers.Contains(executable))
            {
                return;
            }

            if (BootClock.NowMs() > deadline)
            {
                _ = Sys.Kill(-pid, PosixSignals.Kill);
                _ = process.WaitForExit(ExecTimeoutMs);
                process.Reap();
                throw new GuardException(
                    $"{request.Command[0]} did not start within {ExecTimeoutMs / 1000} s as user {request.User}."
                );
            }
        }

        if (
            process.PeekExit() is { ExitCode: CannotExecuteExitCode or NotFoundExitCode }
            && ReadSetprivError(pipes) is { } message
        )
        {
            process.Reap();
            throw new GuardException($"{request.Command[0]} could not be started as user {request.User}: {message}");
        }
    }

    // Returns the error message that setpriv wrote to the instance's stderr pipe, or null if there is none.
    private static string? ReadSetprivError(OutputPipes pipes)
    {
        const string prefix = "setpriv: ";
        var text = new byte[1024];
        var length = (int)Sys.Read(pipes.Error, text, text.Length);
        var message = length > 0 ? Encoding.UTF8.GetString(text, 0, length) : "";
        if (message.StartsWith(prefix, StringComparison.Ordinal))
        {
            return message[prefix.Length..].TrimEnd();
        }

        _ = Sys.Write(pipes.ErrorEnd, text, Math.Max(0, length));
        return null;
    }
}
