using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Buffers the output of an image build, so that a quick and successful build prints nothing.</summary>
internal sealed class BuildOutput : IAsyncDisposable
{
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Terminal _terminal;
    private readonly ITimer _timer;
    private List<string>? _buffer;

    public BuildOutput(Terminal terminal, bool isVerbose)
    {
        _terminal = terminal;
        _buffer = isVerbose ? null : [];
        _timer = terminal.Clock.CreateTimer(_ => Show(), null, MaxSilence, Timeout.InfiniteTimeSpan);
    }

    public void WriteLine(string line)
    {
        lock (_gate)
        {
            if (_buffer is null)
            {
                Print(line);
            }
            else
            {
                _buffer.Add(line);
            }
        }
    }

    /// <summary>Prints the buffered lines, and from now on each line at once.</summary>
    public void Show()
    {
        lock (_gate)
        {
            _buffer?.ForEach(Print);
            _buffer = null;
        }
    }

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private void Print(string line) => _terminal.Error.WriteLine(Visible.Sanitize(line));
}
