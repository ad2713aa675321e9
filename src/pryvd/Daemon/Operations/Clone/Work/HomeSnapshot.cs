using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Backup.Snapshots;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Takes a point-in-time copy of a running instance's data folder. This code runs in a separate process under pryvd's supervisor
/// (the guard process), because the daemon is not allowed to set all file permission bits.
/// </summary>
/// <param name="pauseLimit">How long the instance may be paused if it is running when the last changes are copied.</param>
internal sealed class HomeSnapshot(AgentPaths paths, InstanceId instance, TimeSpan pauseLimit)
{
    /// <summary>The hidden CLI subcommand that takes the snapshot.</summary>
    public const string Verb = "snapshot-home";

    private const int MaxAttempts = 3;
    private const int MaxLivePasses = 5;
    private static readonly TimeSpan TargetPassDuration = TimeSpan.FromMilliseconds(200);

    /// <summary>What to do if the pause is too short.</summary>
    public string Advice { get; init; } = "A clone of an earlier time (--at) needs no pause";

    /// <summary>The files that the copy may lack. It learns which ones are missing.</summary>
    public ClientFiles? Omitted { get; init; }

    /// <summary>For a copy of the whole data folder: a file with which a later process updates that copy instead of repeating it.</summary>
    public string? ManifestPath { get; init; }

    public Task TakeAsync(string folder, CancellationToken cancel) => TakeAsync(folder, [""], cancel);

    /// <param name="folder">The folder for the copy, which must not exist unless it has a manifest.</param>
    /// <param name="names">The entries of the data folder that the copy needs. An empty name stands for all.</param>
    /// <exception cref="IOException">No consistent copy could be made.</exception>
    public async Task TakeAsync(string folder, IReadOnlyList<string> names, CancellationToken cancel)
    {
        if (!Directory.Exists(paths.Home(instance)))
        {
            throw new DirectoryNotFoundException($"{paths.Home(instance)} does not exist");
        }

        await using var driver = new GuardDriver(paths.Data);
        var pause = new InstancePause(driver, instance, pauseLimit, paths.Home(instance));
        var known = ManifestPath is null ? null : ManifestFile.Load(ManifestPath, ProcessTable.BootId)?.Root;
        if (known is null && ManifestPath is not null)
        {
            CopyStore.Delete(folder);
            File.Delete(ManifestPath);
        }

        if (known is null && TrySnapshotSubvolume(pause, folder))
        {
            return;
        }

        DurableFile.CreateFolder(folder);

        // A clone must not share any file with the original instance. TreeCopy hard-links only files older than the given date,
        // so passing the Unix epoch disables hard links.
        string SourceOf(string name) => Path.Combine(paths.Home(instance), name);
        var files = names.Where(name => FileStat.FromPath(SourceOf(name)) is { IsFile: true }).ToList();
        var folders = names.Except(files).ToList();
        var trees = folders
            .Select(name => new TreeCopy(
                SourceOf(name),
                Directory.CreateDirectory(Path.Combine(folder, name)).FullName,
                DateTimeOffset.UnixEpoch,
                readAt: DateTimeOffset.UnixEpoch
            )
            {
                Manifest = known ?? Manifests.Empty,
                Omits = (path, file, stat) => Omitted?.IsUnneeded($"{name}/{CopyProcess.ToText(path)}", file, stat) == true,
            })
            .ToList();
        for (var attempt = 1; ; attempt++)
        {
            trees.ForEach(tree => CopyWhileRunning(tree, cancel));
            try
            {
                pause.Run(limit =>
                {
                    trees.ForEach(tree => CopyWhilePaused(tree, limit, cancel));
                    files.ForEach(name => CopyFile(SourceOf(name), $"{folder}/{name}"));
                });
                foreach (var (name, tree) in folders.Zip(trees))
                {
                    foreach (var (path, stat) in tree.Omitted)
                    {
                        Omitted?.AddUnneeded($"{name}/{CopyProcess.ToText(path)}", stat);
                    }
                }

                if (
                    ManifestPath is not null
                    && ManifestFile.TrySave(ManifestPath, ProcessTable.BootId, trees[0].Manifest) is null
                )
                {
                    File.Delete(ManifestPath);
                }

                return;
            }
            catch (SnapshotException failure)
            {
                cancel.ThrowIfCancellationRequested();
                if (attempt == MaxAttempts)
                {
                    throw new IOException($"{failure.Message.TrimEnd('.')}. {Advice}");
                }
            }
        }
    }

    /// <returns>False if the home is no Btrfs subvolume or no pause was short enough. Nothing is created then.</returns>
    private bool TrySnapshotSubvolume(InstancePause pause, string folder)
    {
        var (home, isTaken) = (paths.Home(instance), false);
        for (var attempt = 1; attempt <= MaxAttempts && Subvolumes.CanSnapshot(home); attempt++)
        {
            try
            {
                // Flush the file system now, so that little is left to flush while the instance is paused.
                DurableFile.FlushAll(home);
                pause.Run(_ => isTaken = Subvolumes.TrySnapshot(home, folder));
                return isTaken;
            }
            catch (SnapshotException)
            {
                CopyStore.Delete(folder);
            }
        }

        return false;
    }

    private static void CopyFile(string from, string to)
    {
        var stat = FileStat.FromPath(from) ?? throw new FileNotFoundException($"{from} no longer exists");
        File.Copy(from, to, overwrite: true);
        new UserAccount("", stat.Owner, stat.Group).Chown(to, recursive: false);
    }

    private static void CopyWhileRunning(TreeCopy tree, CancellationToken cancel)
    {
        for (var pass = 1; pass <= MaxLivePasses; pass++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            tree.Update(isFrozen: false, cancel);
            if (Stopwatch.GetElapsedTime(startedAt) < TargetPassDuration)
            {
                return;
            }
        }
    }

    private static void CopyWhilePaused(TreeCopy tree, CancellationToken limit, CancellationToken cancel)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit, cancel);
        tree.Update(isFrozen: true, either.Token);
    }
}
