using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Pipes a hook's output to a file, or a file to its input. A file error kills the hook, which would otherwise treat partial data
/// as complete.
/// </summary>
internal sealed class JoinedFile(IDriver driver, FileStream file)
{
    private const int BufferBytes = 256 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private IOException? _broken;

    /// <summary>Writes the hook's output to the file.</summary>
    /// <exception cref="WorkException">The hook exited with an error.</exception>
    /// <exception cref="IOException">The hook was killed, or the disk is full.</exception>
    public Task FillAsync(string name, BoundedCommand hook, CancellationToken cancel) => RunAsync(name, hook, (_, _) => Task.CompletedTask, async (output, life) =>
    {
        for (int read; (read = await output.ReadAsync(_buffer, life.Token)) > 0;)
        {
            await OnFileAsync(() => KeepAsync(read, life.Token), life);
        }
    }, cancel);

    /// <summary>Feeds the file to the hook.</summary>
    /// <exception cref="WorkException">The hook exited with an error.</exception>
    /// <exception cref="IOException">The hook was killed, or the file cannot be read.</exception>
    public Task GiveAsync(string name, BoundedCommand hook, CancellationToken cancel) => RunAsync(name, hook, async (input, life) =>
    {
        for (int read; (read = await OnFileAsync(() => file.ReadAsync(_buffer, life.Token).AsTask(), life)) > 0;)
        {
            await input.WriteAsync(_buffer.AsMemory(0, read), life.Token);
        }
    }, (output, life) => output.CopyToAsync(Stream.Null, life.Token), cancel);

    private async Task RunAsync(string name, BoundedCommand hook, Func<Stream, CancellationTokenSource, Task> feed, Func<Stream, CancellationTokenSource, Task> drain, CancellationToken cancel)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            var end = await new JoinedProgram(hook, driver).RunAsync((input, _) => feed(input, life), (output, _) => drain(output, life), life.Token);
            if (end.ExitCode != 0)
            {
                var words = end.LastWords.Length > 0 ? $": {end.LastWords}" : "";
                throw end.ExitCode is { } code ? new WorkException($"hook {name} exited with code {code}{words}")
                    : new IOException($"hook {name} did not finish within {hook.Timeout.TotalSeconds:0.#} s and was killed{words}");
            }
        }
        catch (OperationCanceledException) when (_broken is not null)
        {
            throw _broken;
        }
    }

    private async Task<int> KeepAsync(int count, CancellationToken cancel)
    {
        if (new DriveInfo(file.Name).AvailableFreeSpace < RoomWatch.Kept + count)
        {
            throw new IOException($"not enough free space on the disk of {file.Name}; {Quantities.Show(RoomWatch.Kept)} is reserved for this node");
        }

        await file.WriteAsync(_buffer.AsMemory(0, count), cancel);
        return count;
    }

    private async Task<int> OnFileAsync(Func<Task<int>> work, CancellationTokenSource life)
    {
        try
        {
            return await work();
        }
        catch (IOException failure)
        {
            _broken = failure;
            await life.CancelAsync();
            throw new OperationCanceledException(failure.Message, failure);
        }
    }
}
