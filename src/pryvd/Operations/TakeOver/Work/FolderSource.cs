using Pryv.Internal.V1;

namespace Pryvd.Operations.Work;

/// <summary>A folder of this machine, read as the home of an instance on another node is.</summary>
/// <param name="name">What a person calls it.</param>
internal sealed class FolderSource(string name, OfferedHome folder) : IHomeSource
{
    public string Name => name;

    /// <summary>Whether somebody still writes there.</summary>
    public bool IsLive { get; set; } = true;

    public async Task<SourceEnd> JoinAsync(string what, Stream up, Stream down, CancellationToken cancel)
    {
        await using (down.ConfigureAwait(false))
        {
            try
            {
                if (what == ContentCheck.Stream)
                {
                    await Task.Run(() => FileDigests.Serve(folder.Folder, up, down, cancel), cancel);
                    return new SourceEnd(null, new StreamEnd());
                }

                var program = what == HomeCopy.Module ? folder.Data(Rsync.Find("this machine"), IsLive) : what == HomeCopy.Files ? folder.Files() : folder.Size();
                var end = await new JoinedProgram(program, driver: null).RunAsync(up.CopyToAsync, (output, life) => PassAsync(output, down, life), cancel).ConfigureAwait(false);
                return new SourceEnd(null, new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.LastWords });
            }
            catch (OperationCanceledException)
            {
                return new SourceEnd(null, null);
            }
        }
    }

    /// <summary>The reader ends when nothing more comes, and only then this program hears no more.</summary>
    private static async Task PassAsync(Stream output, Stream down, CancellationToken cancel)
    {
        await output.CopyToAsync(down, cancel).ConfigureAwait(false);
        await down.DisposeAsync().ConfigureAwait(false);
    }
}
