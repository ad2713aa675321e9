using System.Text;
using Pryv.Consensus.Runner;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Parsing;

namespace Pryvd.Hosting;

/// <summary>
/// Writes the log in batches on a dedicated thread, which avoids a system call per entry. Callers never wait for the output. If
/// the output cannot keep up, entries are dropped and their count is logged. Audit and security entries are dropped last.
/// </summary>
internal sealed class BackgroundSink : ILogEventSink, IDisposable
{
    private const int MaxBufferedBytes = 4 << 20;

    /// <summary>The higher buffer limit that applies to audit and security entries.</summary>
    private const int MaxBufferedBytesForAudit = 16 << 20;

    private const int RetainedCapacity = 256 << 10;

    /// <summary>How long entries are collected before they are written.</summary>
    private static readonly TimeSpan BatchWindow = TimeSpan.FromMilliseconds(20);

    /// <summary>How long Dispose waits for the remaining entries, because the reader of the output may be gone.</summary>
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(3);

    private static readonly MessageTemplate DroppedTemplate = new MessageTemplateParser().Parse(
        "{Missing} log entries were dropped because the log output was too slow, including {Audit} audit or security entries"
    );

    private readonly object _gate = new();
    private readonly ITextFormatter _formatter;
    private readonly Action<ReadOnlySpan<byte>> _output;
    private readonly MemoryStream _buffer = new();
    private readonly StreamWriter _text;
    private readonly Thread _thread;
    private int _dropped;
    private int _droppedAudit;
    private DateTimeOffset _lastDroppedAt;
    private bool _stopped;

    /// <param name="output">Receives complete lines.</param>
    public BackgroundSink(ITextFormatter formatter, Action<ReadOnlySpan<byte>> output)
    {
        _formatter = formatter;
        _output = output;
        _text = new StreamWriter(_buffer, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
        _thread = BackgroundThread.Start("log", Run);
    }

    /// <summary>
    /// Formats the log entry immediately and buffers only the text. Queueing the entry objects would slow down garbage
    /// collection, which would have to copy thousands of them.
    /// </summary>
    public void Emit(LogEvent logEvent)
    {
        var isAudit = LogText.CategoryOf(logEvent) is LogCategory.Audit or LogCategory.Security;
        lock (_gate)
        {
            var before = _buffer.Length;
            if (before >= (isAudit ? MaxBufferedBytesForAudit : MaxBufferedBytes))
            {
                _dropped++;
                _droppedAudit += isAudit ? 1 : 0;
                _lastDroppedAt = logEvent.Timestamp;
                return;
            }

            AddText(logEvent, before);
            if (before == 0 || _buffer.Length >= MaxBufferedBytes)
            {
                Monitor.PulseAll(_gate);
            }
        }
    }

    /// <summary>Waits until all entries are written, or until the flush timeout.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopped = true;
            Monitor.PulseAll(_gate);
        }

        _ = _thread.Join(FlushTimeout);
    }

    /// <param name="before">The buffer length before this entry.</param>
    private void AddText(LogEvent logEvent, long before)
    {
        try
        {
            _formatter.Format(logEvent, _text);
            _text.Flush();
        }
        catch
        {
            // Discard the partly formatted line, because it would corrupt the next log line.
            _text.Flush();
            _buffer.SetLength(before);
            throw;
        }
    }

    private void Run()
    {
        using var taken = new MemoryStream();
        while (Take(taken))
        {
            Write(taken);
        }
    }

    /// <summary>
    /// Waits briefly for more log entries, then moves the buffered text into the given stream. Returns false once the sink is
    /// stopped and the buffer is empty.
    /// </summary>
    private bool Take(MemoryStream taken)
    {
        Clear(taken);
        lock (_gate)
        {
            while (_buffer.Length == 0 && !_stopped)
            {
                Monitor.Wait(_gate);
            }

            var until = Environment.TickCount64 + (long)BatchWindow.TotalMilliseconds;
            while (!_stopped && _buffer.Length < MaxBufferedBytes && until - Environment.TickCount64 is > 0 and var remainingMs)
            {
                Monitor.Wait(_gate, (int)remainingMs);
            }

            AddDroppedNotice();
            _buffer.WriteTo(taken);
            Clear(_buffer);
            return taken.Length > 0;
        }
    }

    /// <summary>
    /// Appends a warning with the number of dropped log entries. The warning goes at the end of the buffer to keep the log in
    /// order, because the dropped entries were newer than the buffered ones.
    /// </summary>
    private void AddDroppedNotice()
    {
        if (_dropped > 0)
        {
            LogEventProperty[] counts = [new("Missing", new ScalarValue(_dropped)), new("Audit", new ScalarValue(_droppedAudit))];
            AddText(
                new LogEvent(_lastDroppedAt, LogEventLevel.Warning, exception: null, DroppedTemplate, counts),
                _buffer.Length
            );
            (_dropped, _droppedAudit) = (0, 0);
        }
    }

    private static void Clear(MemoryStream text)
    {
        text.SetLength(0);
        text.Capacity = Math.Min(text.Capacity, RetainedCapacity);
    }

    private void Write(MemoryStream taken)
    {
        try
        {
            _output(taken.GetBuffer().AsSpan(0, (int)taken.Length));
        }
        catch (IOException)
        {
            // The reader of the log is gone, or its disk is full. The daemon continues without logging.
        }
    }
}
