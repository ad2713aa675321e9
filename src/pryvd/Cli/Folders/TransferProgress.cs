using Pryvd.Cli.Client;
using Pryvd.Model;

namespace Pryvd.Cli.Folders;

/// <summary>Shows how much of a transfer is done: in one line on a terminal, and otherwise in a new line now and then.</summary>
internal sealed class TransferProgress : IAsyncDisposable
{
    private readonly Terminal _terminal;
    private readonly ITimer _timer;

    public TransferProgress(Call call, long total, Func<long> bytes)
    {
        _terminal = call.Terminal;
        var interval = TimeSpan.FromSeconds(_terminal.Colours ? 0.25 : 10);
        _timer = _terminal.Clock.CreateTimer(_ => Show(bytes(), total), null, interval, interval);
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        await _terminal.Error.WriteAsync(_terminal.Colours ? "\r\u001b[K" : "");
    }

    private void Show(long bytes, long total)
    {
        var text = $"{Quantities.FormatApproximateSize(bytes)} of about {Quantities.FormatApproximateSize(total)}";
        _terminal.Error.Write(_terminal.Colours ? $"\r\u001b[K{text}" : $"{text}\n");
    }
}
