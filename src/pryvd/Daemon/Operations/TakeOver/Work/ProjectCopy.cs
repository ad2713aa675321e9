using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies a compose project's folders into an instance's data folder in two phases: all data while the project runs, then the
/// remaining changes after the project stops.
/// </summary>
/// <param name="home">Path of the instance's data folder.</param>
/// <param name="work">Folder for temporary files.</param>
internal sealed class ProjectCopy(IReadOnlyList<ProjectFolder> folders, string home, string work, Action<string> report)
    : IDisposable
{
    /// <summary>Disk space that must remain free for this node's Raft log and cluster state.</summary>
    private const long ReservedBytes = 256L << 20;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly List<FolderCopy> _copies = [];

    private sealed record FolderCopy(ProjectFolder Folder, FolderSource Source, CopyProgress Progress, CopyRounds Rounds);

    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task CopyLiveAsync(CancellationToken stop)
    {
        _copies.AddRange(folders.Where(folder => !folder.IsFile).Select(CreateCopy));
        await RequireFreeSpaceAsync(stop);
        foreach (var copy in _copies)
        {
            report($"copying {copy.Folder.Name} while the project runs");
            Directory.CreateDirectory(home + copy.Folder.HomePath);
            await copy.Rounds.CopyLiveAsync(verify: false, stop);
        }

        await Task.Run(() => DurableFile.FlushAll(home), stop);
    }

    /// <summary>Copies the remaining changes after the project has stopped.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task CopyFinalAsync(CancellationToken stop)
    {
        _copies.ForEach(copy => copy.Source.IsLive = false);
        await Task.WhenAll(_copies.Select(copy => copy.Rounds.CopyFinalAsync(stop)));
        folders.Where(folder => folder.IsFile).ToList().ForEach(CopyFile);
        await Task.Run(() => DurableFile.FlushAll(home), stop);
    }

    public void Dispose() => _copies.ForEach(copy => copy.Progress.Dispose());

    /// <summary>
    /// Copies a mounted file, as opposed to a mounted folder. The file is copied only after the compose project has stopped
    /// writing to it.
    /// </summary>
    private void CopyFile(ProjectFolder file)
    {
        var (target, stat) = (
            home + file.HomePath,
            FileStat.FromPath(file.Source) ?? throw new WorkException($"{file.Name} no longer exists.")
        );
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        File.Copy(file.Source, target, overwrite: true);
        if (Libc.ChangeOwner(target, stat.Owner, stat.Group) != 0)
        {
            throw new WorkException($"The owner of {target} could not be set: {Libc.LastError()}.");
        }
    }

    private FolderCopy CreateCopy(ProjectFolder folder, int number)
    {
        var workFolder = string.Create(CultureInfo.InvariantCulture, $"{work}/{number}");
        Directory.CreateDirectory(workFolder, OwnerOnly);
        File.WriteAllBytes($"{workFolder}/clock", []);
        var progress = new CopyProgress($"{workFolder}/log", TimeProvider.System)
        {
            OnLine = text => report($"{folder.Name}: {text}"),
        };
        var source = new FolderSource(
            folder.Name,
            new HomeSourceCommands(folder.Source, $"{workFolder}/rsync.conf") { ClockFile = $"{workFolder}/clock" }
        );
        var copy = new HomeCopy(Rsync.Find("this machine"), home + folder.HomePath)
        {
            Excludes = [.. folder.NestedPaths(folders)],
        };
        var files = new ChangedFileTracker(
            driver: null,
            home + folder.HomePath,
            $"{workFolder}/lists",
            new SourceReader(source, progress)
        )
        {
            Without = copy.Excludes,
        };
        return new FolderCopy(
            folder,
            source,
            progress,
            new CopyRounds(new CopyPass(driver: null, copy, progress, source), files)
        );
    }

    private async Task RequireFreeSpaceAsync(CancellationToken stop)
    {
        var needed = 0L;
        foreach (var copy in _copies)
        {
            using var output = new MemoryStream();
            _ = await copy.Source.ConnectAsync(HomeCopy.Size, Stream.Null, output, stop);
            needed += long.TryParse(
                Encoding.UTF8.GetString(output.ToArray()).Split('\t')[0],
                CultureInfo.InvariantCulture,
                out var size
            )
                ? size
                : throw new WorkException($"cannot determine the size of {copy.Folder.Name}");
        }

        var free = new DriveInfo(home).AvailableFreeSpace - ReservedBytes;
        if (needed > free)
        {
            throw new WorkException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Not enough free space: the volumes need {needed >> 20} MiB, but only {Math.Max(0, free) >> 20} MiB of disk space is available."
                )
            );
        }
    }
}
