using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Pipes a hook's output to a file, or a file to the hook's input. If the file cannot be read or written, the hook is killed, so
/// that it does not treat partial data as complete.
/// </summary>
internal sealed class HookFilePipe(IDriver driver, FileStream file)
{
    private const int BufferBytes = 256 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private IOException? _fileError;

    /// <summary>Writes the hook's output to the file.</summary>
    /// <exception cref="WorkException">The hook exited with an error.</exception>
    /// <exception cref="IOException">The hook was killed, or the disk is full.</exception>
    public Task CaptureHookAsync(string name, BoundedCommand hook, CancellationToken cancel) =>
        RunAsync(
            name,
            hook,
            (_, _) => Task.CompletedTask,
            async (output, lifetime) =>
            {
                for (int read; (read = await output.ReadAsync(_buffer, lifetime.Token)) > 0; )
                {
                    await GuardFileAccessAsync(() => WriteBufferAsync(read, lifetime.Token), lifetime);
                }
            },
            cancel
        );

    /// <summary>Feeds the file to the hook.</summary>
    /// <exception cref="WorkException">The hook exited with an error.</exception>
    /// <exception cref="IOException">The hook was killed, or the file cannot be read.</exception>
    public Task FeedHookAsync(string name, BoundedCommand hook, CancellationToken cancel) =>
        RunAsync(
            name,
            hook,
            async (input, lifetime) =>
            {
                for (
                    int read;
                    (read = await GuardFileAccessAsync(() => file.ReadAsync(_buffer, lifetime.Token).AsTask(), lifetime)) > 0;

                )
                {
                    await input.WriteAsync(_buffer.AsMemory(0, read), lifetime.Token);
                }
            },
            (output, lifetime) => output.CopyToAsync(Stream.Null, lifetime.Token),
            cancel
        );

    private async Task RunAsync(
        string name,
        BoundedCommand hook,
        Func<Stream, CancellationTokenSource, Task> feed,
        Func<Stream, CancellationTokenSource, Task> drain,
        CancellationToken cancel
    )
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            var end = await new PipedProcess(hook, driver).RunAsync(
                (input, _) => feed(input, lifetime),
                (output, _) => drain(output, lifetime),
                lifetime.Token
            );
            if (end.ExitCode != 0)
            {
                var stderr = end.StderrTail.Length > 0 ? $": {end.StderrTail}" : "";
                throw end.ExitCode is { } code
                    ? new WorkException($"hook {name} exited with code {code}{stderr}")
                    : new IOException(
                        $"hook {name} did not finish within {hook.Timeout.TotalSeconds:0.#} s and was killed{stderr}"
                    );
            }
        }
        catch (OperationCanceledException) when (_fileError is not null)
        {
            throw _fileError;
        }
    }

    private async Task<int> WriteBufferAsync(int count, CancellationToken cancel)
    {
        if (new DriveInfo(file.Name).AvailableFreeSpace < FreeSpaceGuard.MinFreeBytes + count)
        {
            throw new IOException(
                $"not enough free space on the disk of {file.Name}; {Quantities.FormatApproximateSize(FreeSpaceGuard.MinFreeBytes)} is reserved for this node"
            );
        }

        await file.WriteAsync(_buffer.AsMemory(0, count), cancel);
        return count;
    }

    private async Task<int> GuardFileAccessAsync(Func<Task<int>> work, CancellationTokenSource lifetime)
    {
        try
        {
            return await work();
        }
        catch (IOException failure)
        {
            _fileError = failure;
            await lifetime.CancelAsync();
            throw new OperationCanceledException(failure.Message, failure);
        }
    }
}
