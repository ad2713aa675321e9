using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Containers.Shells;

/// <summary>
/// A shell in a container that runs one command after another. The container engine starts the shell like 'docker exec', and the
/// commands inherit its user, limits and confinement. The guard talks to the shell through pipes, so the engine takes no part in
/// a command. The shell exits when the guard closes its pipes or dies.
/// </summary>
internal sealed class CommandShell : IDisposable
{
    /// <summary>How often a waiting thread checks whether its command has timed out or was cancelled.</summary>
    public const int PollIntervalMs = 50;

    private const int StartTimeoutMs = 60_000;

    /// <summary>A shell that does not report the end of a killed command within this time is killed, too.</summary>
    private const int ReapTimeoutMs = 1_000;

    /// <summary>The largest capacity of a pipe. Reading stops after this much, because the writer may never pause.</summary>
    private const int MaxPipeBytes = 1 << 20;
    private const int ChunkBytes = 8 << 10;
    private const int MaxStatusLength = 64;

    private readonly EngineResponse _session;
    private readonly string _marker;
    private readonly int _pid;
    private readonly ShellPipe _scripts;
    private readonly ShellPipe _statuses;
    private readonly byte[] _chunk = new byte[ChunkBytes];
    private readonly Dictionary<string, string> _containerEnvironment;
    private Dictionary<string, string> _inheritedEnvironment = [];
    private byte[] _unsent = [];
    private string _status = "";

    private CommandShell(EngineResponse session, string marker, int pid, ShellPipe scripts, ShellPipe statuses)
    {
        (_session, _marker, _pid, _scripts, _statuses) = (session, marker, pid, scripts, statuses);
        _containerEnvironment = ToDictionary(ProcessTable.VariablesOf(pid));
    }

    /// <summary>Whether the shell has exited, was killed or has broken the protocol.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>
    /// Returns null if the image has no suitable shell, or if the guard may not access the processes of the container.
    /// </summary>
    /// <param name="marker">NAME=VALUE that marks the shell.</param>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public static CommandShell? Start(Container container, string marker)
    {
        var request = new GuardCommand { Command = { ShellScripts.Start } };
        var body = ExecRequests.Create(request, marker, hasInput: true);
        var id = container.Engine.Post($"{container.Path}/exec", body).GetProperty("Id").GetString();
        Socket? connection = null;
        var session = container.Engine.Send(
            "POST",
            $"/exec/{id}/start",
            new MemoryStream(ExecRequests.Start(request)),
            timeoutMs: StartTimeoutMs,
            connected: socket => connection = socket
        );
        CommandShell? shell = null;
        var isReady = false;
        try
        {
            session.EnsureSuccess();
            shell = session.Read(new byte[1]) > 0 ? Attach(session, marker) : null;
            isReady = shell is not null && shell.Greet(connection!);
            return isReady ? shell : null;
        }
        finally
        {
            if (!isReady)
            {
                _ = CommandProcesses.Kill(line => line == marker);
                shell?.Dispose();
                session.Dispose();
            }
        }
    }

    /// <summary>Returns null if the shell cannot run the command or has died. The command may then have run.</summary>
    /// <exception cref="IOException">The output cannot be written. The command has been killed.</exception>
    public ShellResult? Run(ShellCommand command)
    {
        var environment = ToDictionary(command.Environment, _containerEnvironment);
        if (ShellScripts.ForCommand(command.Arguments, environment, _inheritedEnvironment) is not { } script)
        {
            return null;
        }

        // The guard holds write ends too, because a pipe without a writer is always ready for reading.
        using var output = ShellPipe.Open(_pid, ShellScripts.OutputDescriptor, Sys.ReadWrite);
        using var error = ShellPipe.Open(_pid, ShellScripts.ErrorDescriptor, Sys.ReadWrite);

        // An open status pipe proves that the pid still belonged to the shell.
        IsBroken = output is null || error is null || _statuses.Read(_chunk) != 0;
        if (IsBroken)
        {
            return null;
        }

        // Each pipe starts with the empty line of its here-document.
        _ = output!.Read(_chunk);
        _ = error!.Read(_chunk);
        Send(script);
        int? code = null;
        try
        {
            code = AwaitExitCode(command.IsOver, (output, command.Output), (error, command.Error));
        }
        finally
        {
            if (code is null && !IsBroken)
            {
                KillCommand();
            }
        }

        if (code is null)
        {
            return command.IsOver() ? new ShellResult(null) : null;
        }

        return _status.Contains(ShellScripts.Started, StringComparison.Ordinal) ? new ShellResult(code) : null;
    }

    public void Dispose()
    {
        _scripts.Dispose();
        _statuses.Dispose();
        _session.Dispose();
    }

    private static CommandShell? Attach(EngineResponse session, string marker)
    {
        if (ProcessTable.WithVariable(MarkedCommands.Variable, line => line == marker).ToList() is not [var (pid, _)])
        {
            return null;
        }

        var scripts = ShellPipe.Open(pid, ShellScripts.ScriptDescriptor, Sys.WriteOnly);
        var statuses = ShellPipe.Open(pid, ShellScripts.StatusDescriptor, Sys.ReadOnly);
        if (scripts is not null && statuses is not null)
        {
            return new CommandShell(session, marker, pid, scripts, statuses);
        }

        scripts?.Dispose();
        statuses?.Dispose();
        return null;
    }

    /// <summary>Lets the shell go on, now that its pipes are open. Returns whether it executes scripts.</summary>
    private bool Greet(Socket connection)
    {
        _ = connection.Send("\n"u8, SocketFlags.None, out var failure);
        var deadline = BootClock.NowMs() + StartTimeoutMs;
        Send(ShellScripts.Finish);
        if (failure != SocketError.Success || AwaitExitCode(() => BootClock.NowMs() >= deadline) is null)
        {
            return false;
        }

        _inheritedEnvironment = ToDictionary(ProcessTable.VariablesOf(_pid));
        return true;
    }

    private void Send(string script) => (_unsent, _status) = (Encoding.UTF8.GetBytes(script), "");

    /// <summary>Writes the script and copies the output. Returns null if the time is over or the shell is broken.</summary>
    private int? AwaitExitCode(Func<bool> isOver, params (ShellPipe From, Stream To)[] outputs)
    {
        while (!IsBroken && !isOver())
        {
            WriteScript();
            List<Sys.PollItem> items =
            [
                _statuses.PollFor(Sys.Readable),
                .. outputs.Select(pair => pair.From.PollFor(Sys.Readable)),
            ];
            if (_unsent.Length > 0)
            {
                items.Add(_scripts.PollFor(Sys.Writable));
            }

            _ = Sys.PollUninterrupted([.. items], PollIntervalMs);

            // The status is read first, so that the output is complete when an exit code is returned.
            var code = ReadStatus();
            foreach (var (from, to) in outputs)
            {
                Copy(from, to);
            }

            if (code is not null)
            {
                return code;
            }
        }

        return null;
    }

    private void Copy(ShellPipe from, Stream to)
    {
        for (var total = 0; total < MaxPipeBytes && from.Read(_chunk) is > 0 and var length; total += length)
        {
            to.Write(_chunk, 0, length);
        }
    }

    private void WriteScript()
    {
        if (_unsent.Length > 0)
        {
            var written = _scripts.Write(_unsent);
            IsBroken |= written is null;
            _unsent = _unsent[(written ?? 0)..];
        }
    }

    /// <summary>Returns the exit code once the shell has reported it.</summary>
    private int? ReadStatus()
    {
        if (_statuses.Read(_chunk) is not { } length || _status.Length + length > MaxStatusLength)
        {
            IsBroken = true;
            return null;
        }

        _status += Encoding.ASCII.GetString(_chunk, 0, length);
        return _status.Split('\n') is [.., var last, ""] && int.TryParse(last, CultureInfo.InvariantCulture, out var code)
            ? code
            : null;
    }

    /// <summary>Keeps the shell if possible, because commands time out most often when the engine is slow as well.</summary>
    private void KillCommand()
    {
        if (_unsent.Length == 0 && CommandProcesses.KillChildren(_pid))
        {
            var deadline = BootClock.NowMs() + ReapTimeoutMs;
            if (AwaitExitCode(() => BootClock.NowMs() >= deadline) is not null)
            {
                return;
            }
        }

        // The shell may be paused, and must not start the command later.
        IsBroken = true;
        _ = CommandProcesses.Kill(line => line == _marker);
    }

    private static Dictionary<string, string> ToDictionary(
        IEnumerable<string> entries,
        Dictionary<string, string>? defaults = null
    )
    {
        var variables = new Dictionary<string, string>(defaults ?? [], StringComparer.Ordinal);
        foreach (var entry in entries.Select(entry => entry.Split('=', 2)).Where(entry => entry.Length == 2))
        {
            variables[entry[0]] = entry[1];
        }

        return variables;
    }
}
