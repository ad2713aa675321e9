using System.Globalization;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies a compose project's folders into an instance's data folder in two phases: all data while the project runs, then the
/// remaining changes after the project stops.
/// </summary>
/// <param name="home">Path of the instance's data folder.</param>
/// <param name="work">Folder for temporary files.</param>
internal sealed class ProjectCopy(IReadOnlyList<ProjectFolder> folders, string home, string work, Action<string> report)
{
    /// <summary>Disk space that must remain free for this node's Raft log and cluster state.</summary>
    private const long ReservedBytes = 256L << 20;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Outer folders come first, because copying one may delete the parents of a folder inside it.</summary>
    private readonly List<ProjectFolder> _trees =
    [
        .. folders.Where(folder => !folder.IsFile).OrderBy(folder => folder.HomePath.Length),
    ];

    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task CopyLiveAsync(CancellationToken stop)
    {
        var sizes = await Task.Run(() => _trees.ConvertAll(folder => DirectoryTree.Size($"{folder.Source}/")), stop);
        RequireFreeSpace(sizes.Sum());
        foreach (var (folder, size) in _trees.Zip(sizes))
        {
            report($"copying {folder.Name} while the project runs");
            await CopyAsync(folder, isFinal: false, size, stop);
        }

        await Task.Run(() => DurableFile.FlushAll(home), stop);
    }

    /// <summary>Copies the remaining changes after the project has stopped.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task CopyFinalAsync(CancellationToken stop)
    {
        foreach (var level in _trees.GroupBy(folder => folder.HomePath.Count('/')).OrderBy(level => level.Key))
        {
            await Task.WhenAll(level.Select(folder => CopyAsync(folder, isFinal: true, expectedBytes: 0, stop)));
        }

        folders.Where(folder => folder.IsFile).ToList().ForEach(CopyFile);
        await Task.Run(() => DurableFile.FlushAll(home), stop);
    }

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

    private async Task CopyAsync(ProjectFolder folder, bool isFinal, long expectedBytes, CancellationToken stop)
    {
        var (target, lists) = (home + folder.HomePath, $"{work}/{_trees.IndexOf(folder)}");
        Directory.CreateDirectory(lists, OwnerOnly);
        Directory.CreateDirectory(target);
        using var progress = new CopyProgress($"{lists}/log", TimeProvider.System)
        {
            OnLine = text => report($"{folder.Name}: {text}"),
        };
        var process = SnapshotProcess.Own with { Excluded = [.. folder.NestedPaths(folders)] };
        var state = new SourceState($"{lists}/source", $"{lists}/references");
        var source = new FolderSource(folder.Name, driver: null, _ =>
            process.SendForMove(folder.Source, state, isFinal, bytesPerSecond: 0)
        );
        var rounds = new SnapshotRounds(driver: null, source, target, $"{lists}/target", progress) { Process = process };
        await (isFinal ? rounds.CopyFinalAsync(stop) : rounds.CopyLiveAsync(expectedBytes, stop));
    }

    private void RequireFreeSpace(long needed)
    {
        var free = new DataDisk(home).AvailableFreeSpace - ReservedBytes;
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
