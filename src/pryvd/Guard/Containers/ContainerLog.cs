using System.Net.Sockets;
using Pryvd.Guard.Output;
using Pryvd.Model;

namespace Pryvd.Guard.Containers;

/// <summary>Copies the output of a container from its engine to the log of its instance.</summary>
/// <param name="destination">The instance's log, to which the container's output is copied.</param>
/// <param name="position">How far the container's output has already been copied.</param>
/// <param name="output">Writes lines to the instance's log.</param>
internal sealed class ContainerLog(Container container, LogDestination destination, LogPosition position, OutputPump output)
    : IDisposable
{
    private const int TimeoutMs = 20_000;
    private const int MinPollMs = 30;
    private const int MaxPollMs = 250;

    private readonly LineSplitter _output = new();
    private readonly LineSplitter _error = new();
    private readonly List<OutputLine> _lines = [];
    private readonly AbortableConnection _followed = new();
    private readonly ManualResetEventSlim _stopped = new(false, spinCount: 0);
    private volatile LogDestination? _overlap;
    private PodmanLogFile? _file;

    public LogPosition Position => position;

    /// <summary>Also writes to a second log, in which the output is not mixed with that of the part's previous container.</summary>
    public void BeginOverlap(string folder) => output.BeginRun(_overlap = destination with { Folder = folder });

    public void EndOverlap() => _overlap = null;

    /// <summary>Copies output as it arrives, until the engine ends the stream or <see cref="StopFollowing"/> is called.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Follow()
    {
        if (container.Attachment is not null || (container.LastState ?? container.Read()) is { HasLog: false })
        {
            _stopped.Wait();
            return;
        }

        if (OpenFile() is { } file)
        {
            FollowFile(file);
            return;
        }

        try
        {
            Copy("&follow=1", Timeout.Infinite, _followed.Attach);
        }
        catch (EngineUnresponsiveException) when (_followed.IsAborted)
        {
            // StopFollowing was called before the engine's response began, so this is not an error.
        }
    }

    /// <summary>
    /// Ends the current and all later calls to <see cref="Follow"/>. Needed because the engine may not close the log stream
    /// promptly when a container exits.
    /// </summary>
    public void StopFollowing()
    {
        _stopped.Set();
        _followed.Abort();
    }

    /// <summary>Copies the remaining output of an exited container.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Finish()
    {
        if (OpenFile() is { } file)
        {
            CopyFile(file);
        }
        else if (container.Attachment is null)
        {
            Copy("", TimeoutMs, null);
        }

        _output.End(text => _lines.Add(new OutputLine("stdout", text.ToArray())));
        _error.End(text => _lines.Add(new OutputLine("stderr", text.ToArray())));
        Write();
    }

    public void Dispose() => _file?.Dispose();

    /// <summary>podman's own log stream costs CPU time while the container is silent, and loses lines at each rotation.</summary>
    private PodmanLogFile? OpenFile()
    {
        if (_file is null && container.Attachment is null && (container.LastState ?? container.Read()) is { } state)
        {
            _file = PodmanLogFile.Open(state.LogPath, state.HasTerminal);
            position.BeginRead();
        }

        return _file;
    }

    private void FollowFile(PodmanLogFile file)
    {
        var delayMs = MinPollMs;
        do
        {
            delayMs = CopyFile(file) ? MinPollMs : Backoff.NextMs(delayMs, MaxPollMs);
            container.Engine.KeepAlive();
        } while (!_stopped.Wait(delayMs));
    }

    /// <returns>Whether there was new output.</returns>
    private bool CopyFile(PodmanLogFile file)
    {
        var hasOutput = false;
        while (file.Read(Take))
        {
            hasOutput = true;
            Write();
        }

        return hasOutput;
    }

    private void Copy(string extraQuery, int timeoutMs, Action<Socket>? connected)
    {
        position.BeginRead();
        using var answer = container.Engine.Send(
            "GET",
            $"{container.Path}/logs?stdout=1&stderr=1&timestamps=1&since={position.Since}{extraQuery}",
            timeoutMs: timeoutMs,
            connected: connected
        );
        answer.EnsureSuccess();
        var frames = new LogFrames(container.Read()?.HasTerminal == true);
        while (answer.Read(frames.FreeBuffer) is var length and > 0)
        {
            frames.Take(length, Take);
            Write();
        }

        // Flush an incomplete last line only after the container has exited. While it runs, the rest of the line may still
        // arrive.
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
            if (_overlap is { } overlap)
            {
                output.Open(overlap);
                output.Write(overlap, [.. _lines], () => { });
                output.Close(overlap);
            }

            output.Write(destination, [.. _lines], position.Save);
            _lines.Clear();
        }
    }
}
