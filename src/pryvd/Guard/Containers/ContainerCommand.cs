using System.Globalization;
using System.Net.Sockets;
using System.Text.Json;
using Pryv.Internal.V1;
using Pryvd.Guard.Containers.Shells;
using Pryvd.Guard.Native;
using Pryvd.Model;

namespace Pryvd.Guard.Containers;

/// <summary>
/// A short command in a container. The container engine runs the command like 'docker exec', with the container's user, groups,
/// working directory, limits and confinement. If the request allows it, a shell that the engine has started in this way runs the
/// command instead. The command occupies a thread while it runs. Processes that it leaves behind keep running, unless the command
/// was killed. A command can also stand for the container's main process (<see cref="ContainerAttachment"/>).
/// </summary>
/// <param name="container">A running container.</param>
/// <param name="request">The command. Its environment is added to that of the container.</param>
/// <param name="marker">NAME=VALUE that marks all processes of the command.</param>
internal sealed class ContainerCommand(Container container, GuardCommand request, string marker)
{
    private const int MinBackoffMs = 5;
    private const int MaxBackoffMs = 1_000;
    private const int StackBytes = 256 << 10;
    private const int ChunkBytes = 32 << 10;

    /// <summary>
    /// Up to this much of the time that the engine needs to start a command does not count towards the command's timeout. The
    /// daemon waits 10 s longer than the timeout, and killing the command needs a part of that.
    /// </summary>
    private const int MaxStartDelayMs = 4_000;

    private readonly long _requestedBootMs = BootClock.NowMs();
    private readonly AbortableConnection _connection = new();
    private long _startDelayMs;
    private string _pendingExecId = "";

    public string ContainerName => container.Name;

    public string Marker => marker;

    private bool HasTerminal => request.Terminal is not null;

    /// <summary>
    /// Whether the command's outcome is unknown, because the container engine may still start it or may still be running it.
    /// Valid after <see cref="Run"/> has returned.
    /// </summary>
    public bool IsInDoubt => _pendingExecId.Length > 0;

    private bool MayUseShell => request is { PrefersShell: true, User: "", Input: "", Terminal: null };

    private int RemainingMs =>
        (int)Math.Clamp(_requestedBootMs + _startDelayMs + request.TimeoutMs - BootClock.NowMs(), 0, int.MaxValue);

    /// <returns>The exit code, or null if the command was killed because it timed out or was cancelled.</returns>
    /// <exception cref="EngineUnresponsiveException">The engine did not run the command in time, or did not report its exit
    /// code.</exception>
    /// <exception cref="EngineException">The engine rejected the command.</exception>
    public int? Run()
    {
        try
        {
            if (request.Attaches)
            {
                return RunAttached(container.Attachment!);
            }

            return MayUseShell && RunInShell() is { } result ? result.ExitCode : RunInEngine();
        }
        catch (EngineUnresponsiveException)
        {
            // No result arrived in time. If the command has processes, the command timed out. If not, the container engine was
            // too slow to start it.
            if (IsTimeUp() && Kill())
            {
                _pendingExecId = "";
                return null;
            }

            throw;
        }
        catch (Exception closed) when (closed is IOException or UnauthorizedAccessException)
        {
            // Kill the command, because the client no longer reads its output.
            _ = Kill();
            return null;
        }
    }

    /// <summary>Aborts <see cref="Run"/> and the command. Callable from any thread.</summary>
    public void Cancel() => _connection.Abort();

    /// <summary>Resizes the command's terminal without waiting. Callable from any thread.</summary>
    public void Resize(GuardSize size)
    {
        var id = _pendingExecId;
        if (request.Attaches || id.Length > 0)
        {
            var path = request.Attaches ? container.Path : $"/exec/{id}";
            PostInBackground(string.Create(CultureInfo.InvariantCulture, $"{path}/resize?h={size.Rows}&w={size.Columns}"));
        }
    }

    /// <summary>Signals the command without waiting. Callable from any thread.</summary>
    public void Signal(int signal)
    {
        if (request.Attaches)
        {
            // Servers take SIGHUP as a request to reload, and process 1 ignores a signal for which it has no handler.
            var sent = signal == PosixSignals.HangUp ? PosixSignals.Terminate : signal;
            PostInBackground(string.Create(CultureInfo.InvariantCulture, $"{container.Path}/kill?signal={sent}"));
        }
        else
        {
            CommandProcesses.Signal(line => line == marker, signal);
        }
    }

    private void PostInBackground(string target) =>
        new Thread(
            () =>
            {
                try
                {
                    container.Engine.Post(target);
                }
                catch (GuardException)
                {
                    // The command has just exited, or the engine fails, which the command's own requests report.
                }
            },
            StackBytes
        )
        {
            Name = ContainerName,
            IsBackground = true,
        }.Start();

    /// <summary>
    /// Waits until the command has ended and can no longer start. A container engine that did not answer may still have the
    /// command queued, and could start it later.
    /// </summary>
    public void Finish()
    {
        _ = IsInDoubt && Kill();
        for (var backoffMs = MinBackoffMs; IsInDoubt && !IsOver(); backoffMs = Backoff.NextMs(backoffMs, MaxBackoffMs))
        {
            _ = Sys.Poll([], 0, backoffMs);
        }
    }

    private bool IsOver()
    {
        try
        {
            if (
                container.Engine.Find($"/exec/{_pendingExecId}/json") is not { } exec
                || !exec.GetProperty("Running").GetBoolean()
            )
            {
                return true;
            }

            // The command's processes are normally found by an environment variable, but the guard process may not be allowed to
            // read the environment of other users' processes. Fall back to the pid that the container engine reports.
            if (!Kill() && exec.GetProperty("Pid").GetInt32() is > 0 and var pid)
            {
                _ = Sys.Kill(pid, PosixSignals.Kill);
            }
        }
        catch (EngineException)
        {
            // The container engine is gone or rejected the request, so the command can no longer start.
            return true;
        }
        catch (EngineUnresponsiveException)
        {
            // The engine did not answer; the caller polls again.
        }

        return false;
    }

    /// <returns>Whether any process was killed.</returns>
    private bool Kill() => CommandProcesses.Kill(line => line == marker);

    private bool IsTimeUp() => _connection.IsAborted || RemainingMs == 0;

    private void RestartTimeout() => _startDelayMs = Math.Min(BootClock.NowMs() - _requestedBootMs, MaxStartDelayMs);

    /// <summary>Returns null if the engine must run the command.</summary>
    private ShellResult? RunInShell()
    {
        using var output = Open(request.Output, request.OutputInode, FileAccess.Write);
        using var error = Open(request.Error, request.ErrorInode, FileAccess.Write);
        if (container.Shells.Take($"{marker}.shell", IsTimeUp) is not { } shell)
        {
            return null;
        }

        ShellResult? result = null;
        bool hasDied;
        try
        {
            RestartTimeout();
            result = shell.Run(new ShellCommand(request.Command, request.Environment.Append(marker), output, error, IsTimeUp));
            hasDied = result is null && shell.IsBroken;
        }
        finally
        {
            container.Shells.Return(shell, hasResult: result is not null);
        }

        // A cancelled command is also killed from outside, and then has an exit code that means nothing.
        return _connection.IsAborted || (hasDied && !AwaitEnd()) ? new ShellResult(null) : result;
    }

    /// <summary>Waits for a command that has outlived its shell, so that it never runs twice at the same time.</summary>
    /// <returns>False if the time is up.</returns>
    private bool AwaitEnd()
    {
        var backoffMs = MinBackoffMs;
        while (!IsTimeUp() && ProcessTable.WithVariable(MarkedCommands.Variable, line => line == marker).Any())
        {
            _ = Sys.Poll([], 0, backoffMs);
            backoffMs = Backoff.NextMs(backoffMs, MaxBackoffMs);
        }

        return !IsTimeUp();
    }

    private int? RunAttached(ContainerAttachment attachment)
    {
        attachment.AwaitCreation();
        using var answer = Send("POST", $"{container.Path}/attach?stream=1&stdin=1&stdout=1&stderr=1", null);
        answer.EnsureSuccess();
        attachment.Start();
        if (HasTerminal)
        {
            Resize(request.Terminal);
        }

        Copy(answer);
        return attachment.AwaitExit(IsTimeUp);
    }

    private int RunInEngine()
    {
        var body = ExecRequests.Create(request, marker, hasInput: request.Input.Length > 0);
        var id = Json("POST", $"{container.Path}/exec", body).GetProperty("Id").GetString()!;
        _pendingExecId = id;
        using var answer = Send("POST", $"/exec/{id}/start", ExecRequests.Start(request));
        answer.EnsureSuccess();
        RestartTimeout();
        if (HasTerminal)
        {
            Resize(request.Terminal);
        }

        Copy(answer);
        return ExitCodeOf(id);
    }

    private JsonElement Json(string method, string target, byte[]? json = null)
    {
        using var answer = Send(method, target, json);
        return answer.Json();
    }

    private EngineResponse Send(string method, string target, byte[]? json) =>
        container.Engine.Send(
            method,
            target,
            json is null ? null : new MemoryStream(json),
            timeoutMs: Math.Max(1, RemainingMs),
            connected: _connection.Attach
        );

    private void Copy(EngineResponse answer)
    {
        using var output = Open(request.Output, request.OutputInode, FileAccess.Write);
        using var error = Open(request.Error, request.ErrorInode, FileAccess.Write);
        if (request.Input.Length > 0)
        {
            new Thread(CopyInput, StackBytes) { Name = ContainerName, IsBackground = true }.Start(_connection.Socket);
        }

        if (HasTerminal)
        {
            var chunk = new byte[ChunkBytes];
            while (Next(answer, chunk) is var read and > 0)
            {
                output.Write(chunk, 0, read);
            }

            return;
        }

        var frames = new LogFrames();
        while (Next(answer, frames.FreeBuffer) is var length and > 0)
        {
            frames.Take(length, (stream, text) => (stream == "stdout" ? output : error).Write(text));
        }
    }

    private int Next(EngineResponse answer, Span<byte> buffer)
    {
        _connection.Socket!.ReceiveTimeout = Math.Max(1, RemainingMs);
        return answer.Read(buffer);
    }

    /// <summary>Copies the standard input to the command. The caller closes the other end when the command has exited.</summary>
    private void CopyInput(object? connection)
    {
        try
        {
            var socket = (Socket)connection!;
            using var input = Open(request.Input, request.InputInode, FileAccess.Read);
            var chunk = new byte[ChunkBytes];
            while (input.Read(chunk) is var length and > 0)
            {
                socket.Send(chunk.AsSpan(0, length));
            }

            socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception closed)
            when (closed is IOException or UnauthorizedAccessException or SocketException or ObjectDisposedException)
        {
            // The command stopped reading or the input was closed. The exit code reports any failure.
        }
    }

    // Opens one of the caller's pipes. The file is opened in shared mode, so that .NET does not lock it.
    private static FileStream Open(string path, ulong inode, FileAccess access)
    {
        using var found =
            inode == 0 ? null : CallerFile.Find(path, inode) ?? throw new IOException($"{path} now refers to a different file");
        return new FileStream(
            found is null ? path : CallerFile.PathOf(found),
            FileMode.Open,
            access,
            FileShare.ReadWrite,
            bufferSize: 0
        );
    }

    private int ExitCodeOf(string id)
    {
        for (var backoffMs = MinBackoffMs; ; backoffMs = Backoff.NextMs(backoffMs, MaxBackoffMs))
        {
            if (Json("GET", $"/exec/{id}/json") is var exec && !exec.GetProperty("Running").GetBoolean())
            {
                _pendingExecId = "";
                return exec.GetProperty("ExitCode").GetInt32();
            }

            if (IsTimeUp())
            {
                throw new EngineUnresponsiveException(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"The container engine at {container.Engine.Path} did not report the exit code of a command in "
                            + $"{ContainerName} within {request.TimeoutMs} ms."
                    )
                );
            }

            _ = Sys.Poll([], 0, backoffMs);
        }
    }
}
