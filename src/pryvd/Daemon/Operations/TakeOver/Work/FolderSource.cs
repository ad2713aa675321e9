using Pryv.Internal.V1;

namespace Pryvd.Operations.Work;

/// <summary>Exposes a local folder through the same interface as a data folder on another node.</summary>
/// <param name="name">The name used in messages.</param>
internal sealed class FolderSource(string name, HomeSourceCommands folder) : IHomeSource
{
    public string Name => name;

    /// <summary>Whether the folder is still being written to.</summary>
    public bool IsLive { get; set; } = true;

    public async Task<SourceResult> ConnectAsync(string what, Stream up, Stream down, CancellationToken cancel)
    {
        await using (down)
        {
            try
            {
                if (what == ContentCheck.Stream)
                {
                    await Task.Run(() => FileDigests.Serve(folder.Folder, up, down, cancel), cancel);
                    return new SourceResult(null, new StreamEnd());
                }

                var command = what switch
                {
                    HomeCopy.Module => folder.Data(Rsync.Find("this machine"), IsLive),
                    HomeCopy.Files => folder.Files(),
                    _ => folder.Size(),
                };
                var end = await new PipedProcess(command, driver: null).RunAsync(
                    up.CopyToAsync,
                    (output, token) => ForwardAsync(output, down, token),
                    cancel
                );
                return new SourceResult(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.StderrTail });
            }
            catch (OperationCanceledException)
            {
                return new SourceResult(null, null);
            }
        }
    }

    /// <summary>
    /// Forwards the process's output, then closes the destination. The reading process exits only after its input is closed.
    /// </summary>
    private static async Task ForwardAsync(Stream output, Stream down, CancellationToken cancel)
    {
        await output.CopyToAsync(down, cancel);
        await down.DisposeAsync();
    }
}
