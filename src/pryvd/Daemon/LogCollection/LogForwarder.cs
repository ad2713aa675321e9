using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.LogCollection;

/// <summary>
/// Sends the lines of this collector's store to another system, each at least once. The store is the only queue: the forwarder
/// records how many bytes of each file have been delivered, and continues from there after an outage of either side.
/// </summary>
/// <param name="data">The data folder.</param>
/// <param name="deliver">Returns once the other system has the lines, and throws otherwise.</param>
/// <param name="report">Receives the current problem, or null.</param>
internal sealed class LogForwarder(
    LogStore store,
    string data,
    Func<IReadOnlyList<CollectedLine>, CancellationToken, Task> deliver,
    Action<NodeWarning?> report
)
{
    public const string TaskName = "forwarding logs";

    /// <summary>Exceeds the longest stored line, which is 64 KiB with every character escaped.</summary>
    private const int BatchBytes = 512 << 10;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(30);

    private readonly string _positionsFile = Path.Combine(data, "collected", "forwarded");

    public PeriodicTask Periodic => new(TaskName, PollInterval, RunOnceAsync);

    public async Task RunOnceAsync(CancellationToken cancel)
    {
        try
        {
            while (await ForwardRoundAsync(cancel))
            {
                report(null);
            }

            report(null);
        }
        catch (Exception failure)
            when (failure is IOException or SocketException or HttpRequestException or OperationCanceledException
                && !cancel.IsCancellationRequested
            )
        {
            var reason = failure is OperationCanceledException ? "no answer in time" : failure.Message;
            report(
                new NodeWarning(NodeWarningKind.LogCollectionFailed) { Detail = $"sending them to 'logs_to' fails: {reason}" }
            );
        }
    }

    /// <summary>Delivers one batch of audit and security entries, and one of the other lines. Returns whether more may wait.</summary>
    private async Task<bool> ForwardRoundAsync(CancellationToken cancel)
    {
        var (recorded, positions) = (ReadPositions(), new Dictionary<string, long>(StringComparer.Ordinal));
        var (lines, hasAdvanced, hasMore) = (new List<CollectedLine>(), false, false);
        foreach (var folder in new[] { store.Important, store.Others })
        {
            var hasBatch = false;
            foreach (var file in folder.Files())
            {
                // Retention may have deleted a file, and late lines may have created it again.
                var key = $"{file.Directory!.Name}/{file.Name}";
                var position = recorded.GetValueOrDefault(key) is var known && known <= file.Length ? known : 0;
                var length = position < file.Length && !hasBatch ? ReadBatch(file, position, lines) : 0;
                hasMore |= position + length < file.Length && (hasBatch || file.Length - position > BatchBytes);
                (hasBatch, hasAdvanced) = (hasBatch || length > 0, hasAdvanced || length > 0);
                positions[key] = position + length;
            }
        }

        if (lines.Count > 0)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            timeout.CancelAfter(DeliveryTimeout);
            await deliver(lines, timeout.Token);
        }

        if (hasAdvanced || !recorded.Keys.All(positions.ContainsKey))
        {
            // A flush can take long, so it must not occupy the small thread pool.
            await Task.Factory.StartNew(() => Save(positions), cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        return hasMore;
    }

    /// <returns>The number of bytes read, which end with a complete line.</returns>
    private static int ReadBatch(FileInfo file, long position, List<CollectedLine> into)
    {
        using var handle = File.OpenHandle(file.FullName, share: FileShare.ReadWrite | FileShare.Delete);
        var buffer = new byte[Math.Min(BatchBytes, file.Length - position)];
        ReadOnlySpan<byte> bytes = buffer.AsSpan(0, RandomAccess.Read(handle, buffer, position));
        var length = bytes.LastIndexOf((byte)'\n') + 1;
        foreach (var range in bytes[..length].Split((byte)'\n'))
        {
            if (!bytes[range].IsEmpty && StoredLine.Read(bytes[range]) is { } line)
            {
                into.Add(line);
            }
        }

        // A full batch without the end of a line is damage, such as zeros after a power failure.
        return length == 0 && bytes.Length == BatchBytes ? BatchBytes : length;
    }

    private Dictionary<string, long> ReadPositions()
    {
        var positions = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var line in File.Exists(_positionsFile) ? File.ReadLines(_positionsFile) : [])
        {
            if (
                line.Split(' ') is [var key, var text]
                && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var position)
            )
            {
                positions[key] = position;
            }
        }

        return positions;
    }

    /// <summary>Flushes the store first. Otherwise a power failure could leave a position beyond the lines that it counts.</summary>
    private void Save(Dictionary<string, long> positions)
    {
        store.Flush();
        var text = string.Join(
            '\n',
            positions.Select(item => string.Create(CultureInfo.InvariantCulture, $"{item.Key} {item.Value}"))
        );
        DurableFile.Write(_positionsFile, Encoding.UTF8.GetBytes(text), UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
