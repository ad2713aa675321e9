using System.Diagnostics;
using System.Text.Json;

namespace EndToEnd.Harness;

/// <summary>A running <c>pryvd event watch</c>, with the positions that it has printed.</summary>
public sealed class CliWatch : IDisposable
{
    private readonly Process _process;
    private readonly Lock _gate = new();
    private readonly List<string> _positions = [];
    private readonly List<string> _errorLines = [];

    public CliWatch(Node node, string since)
    {
        _process = PryvdProgram.Start(["event", "watch", "--since", since, "-o", "json", "--socket", node.Socket]);
        Orphans.Adopt(_process);
        _process.OutputDataReceived += (_, line) => AddEvent(line.Data);
        _process.ErrorDataReceived += (_, line) => AddErrorLine(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public IReadOnlyList<string> Positions
    {
        get
        {
            lock (_gate)
            {
                return [.. _positions];
            }
        }
    }

    /// <summary>
    /// Describes the watch for failure messages: its progress, whether it is still running, and its error output.
    /// </summary>
    public override string ToString()
    {
        lock (_gate)
        {
            var state = _process.HasExited ? $"exited with code {_process.ExitCode}" : "runs";
            return $"the watch of process {_process.Id} {state} after {_positions.Count} events, the last {_positions.LastOrDefault()}; it said: {string.Join(" | ", _errorLines)}";
        }
    }

    /// <summary>Sends SIGINT (Ctrl-C) and returns the exit code.</summary>
    public async Task<int> InterruptAsync()
    {
        Signals.Send(_process, Signals.Interrupt);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await _process.WaitForExitAsync(timeout.Token);
        return _process.ExitCode;
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
        }

        _process.Dispose();
    }

    private void AddErrorLine(string? line)
    {
        if (line is not null)
        {
            lock (_gate)
            {
                _errorLines.Add(line);
            }
        }
    }

    private void AddEvent(string? line)
    {
        if (line is null)
        {
            return;
        }

        using var json = JsonDocument.Parse(line);
        lock (_gate)
        {
            _positions.Add(json.RootElement.GetProperty("position").GetString()!);
        }
    }
}
