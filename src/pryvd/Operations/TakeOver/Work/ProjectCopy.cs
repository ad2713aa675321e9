using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies the folders of a project into a home in the same way as a move: an exact copy while the project runs, and then the
/// remaining changes.
/// </summary>
/// <param name="home">Path of the home.</param>
/// <param name="work">Folder for the working files of the copies.</param>
internal sealed class ProjectCopy(IReadOnlyList<ProjectFolder> folders, string home, string work, Action<string> say) : IDisposable
{
    /// <summary>Disk space reserved for the log and the state of this node.</summary>
    private const long SpareBytes = 256L << 20;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly List<Copied> _copies = [];

    private sealed record Copied(ProjectFolder Folder, FolderSource Source, CopyProgress Progress, CopyRounds Rounds);

    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task FirstAsync(CancellationToken stop)
    {
        _copies.AddRange(folders.Where(folder => !folder.IsFile).Select(Begin));
        await RequireRoomAsync(stop);
        foreach (var copy in _copies)
        {
            say($"copying {copy.Folder.Name} while the project runs");
            Directory.CreateDirectory(home + copy.Folder.Place);
            await copy.Rounds.FirstAsync(verify: false, stop);
        }

        await Task.Run(() => DurableFile.FlushAll(home), stop);
    }

    /// <summary>Copies the remaining changes after the project has stopped.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task LastAsync(CancellationToken stop)
    {
        _copies.ForEach(copy => copy.Source.IsLive = false);
        await Task.WhenAll(_copies.Select(copy => copy.Rounds.LastAsync(stop)));
        folders.Where(folder => folder.IsFile).ToList().ForEach(CopyFile);
        await Task.Run(() => DurableFile.FlushAll(home), stop);
    }

    public void Dispose() => _copies.ForEach(copy => copy.Progress.Dispose());

    /// <summary>A single file is copied only after the project has stopped writing to it.</summary>
    private void CopyFile(ProjectFolder file)
    {
        var (target, facts) = (home + file.Place, FileFacts.OfPath(file.Source) ?? throw new WorkException($"{file.Name} no longer exists."));
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        File.Copy(file.Source, target, overwrite: true);
        if (Libc.ChangeOwner(target, facts.Owner, facts.Group) != 0)
        {
            throw new WorkException($"The owner of {target} could not be set: {Libc.LastError()}.");
        }
    }

    private Copied Begin(ProjectFolder folder, int number)
    {
        var own = string.Create(CultureInfo.InvariantCulture, $"{work}/{number}");
        Directory.CreateDirectory(own, OwnerOnly);
        File.WriteAllBytes($"{own}/clock", []);
        var progress = new CopyProgress($"{own}/log", TimeProvider.System) { Heard = text => say($"{folder.Name}: {text}") };
        var source = new FolderSource(folder.Name, new OfferedHome(folder.Source, $"{own}/rsync.conf") { Clock = $"{own}/clock" });
        var copy = new HomeCopy(Rsync.Find("this machine"), home + folder.Place) { Without = [.. folder.Within(folders)] };
        var files = new CopiedFiles(driver: null, home + folder.Place, $"{own}/lists", new SourceWords(source, progress))
        {
            Without = copy.Without,
        };
        return new Copied(folder, source, progress, new CopyRounds(new CopyPass(driver: null, copy, progress, source), files));
    }

    private async Task RequireRoomAsync(CancellationToken stop)
    {
        var needed = 0L;
        foreach (var copy in _copies)
        {
            using var said = new MemoryStream();
            _ = await copy.Source.JoinAsync(HomeCopy.Size, Stream.Null, said, stop);
            needed += long.TryParse(Encoding.UTF8.GetString(said.ToArray()).Split('\t')[0], CultureInfo.InvariantCulture, out var size) ? size : throw new WorkException($"cannot determine the size of {copy.Folder.Name}");
        }

        var free = new DriveInfo(home).AvailableFreeSpace - SpareBytes;
        if (needed > free)
        {
            throw new WorkException(string.Create(CultureInfo.InvariantCulture, $"Not enough free space: the volumes need {needed >> 20} MiB, but only {Math.Max(0, free) >> 20} MiB of disk space is available."));
        }
    }
}
