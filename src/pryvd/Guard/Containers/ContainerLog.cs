using System.Net.Sockets;
using Pryvd.Guard.Output;

namespace Pryvd.Guard.Containers;

/// <summary>Copies the output of a container from its engine to the log of its instance.</summary>
/// <param name="place">The instance's log.</param>
/// <param name="position">How far the output has been copied.</param>
/// <param name="output">Writes the log.</param>
internal sealed class ContainerLog(Container container, LogPlace place, LogPosition position, OutputPump output)
{
    private const int PatienceMs = 20_000;

    private readonly LineCutter _output = new();
    private readonly LineCutter _error = new();
    private readonly List<OutputLine> _lines = [];
    private readonly EndableConnection _followed = new();

    /// <summary>Copies output as it arrives, until the engine ends the stream or <see cref="Leave"/> is called.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Follow()
    {
        try
        {
            Copy("&follow=1", Timeout.Infinite, _followed.Keep);
        }
        catch (EngineSilenceException) when (_followed.IsEnded)
        {
            // Following was stopped before the response began.
        }
    }

    /// <summary>
    /// Ends the current and all later calls to <see cref="Follow"/>. An engine may miss the exit of a container, or report it
    /// late.
    /// </summary>
    public void Leave() => _followed.End();

    /// <summary>Copies the remaining output of an exited container.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Finish()
    {
        Copy("", PatienceMs, null);
        _output.End(text => _lines.Add(new OutputLine("stdout", text.ToArray())));
        _error.End(text => _lines.Add(new OutputLine("stderr", text.ToArray())));
        Write();
    }

    private void Copy(string how, int patienceMs, Action<Socket>? connected)
    {
        position.Begin();
        using var answer = container.Engine.Ask(
            "GET", $"{container.Path}/logs?stdout=1&stderr=1&timestamps=1&since={position.Since}{how}", patienceMs: patienceMs, connected: connected);
        answer.Require();
        var frames = new LogFrames(container.Read()?.HasTerminal == true);
        while (answer.Read(frames.Room) is var length and > 0)
        {
            frames.Take(length, Take);
            Write();
        }

        // While the container runs, the rest of a line may still come.
        if (connected is null)
        {
            frames.End(Take);
        }
    }

    private void Take(string stream, ReadOnlySpan<byte> entry)
    {
        var space = entry.IndexOf((byte)' ');
        var text = entry[(space + 1)..];
        if (position.IsNew(entry[..Math.Max(0, space)]))
        {
            (stream == "stdout" ? _output : _error).Take(text, line => _lines.Add(new OutputLine(stream, line.ToArray())));
        }
    }

    private void Write()
    {
        if (_lines.Count > 0)
        {
            output.Write(place, [.. _lines], position.Save);
            _lines.Clear();
        }
    }
}
