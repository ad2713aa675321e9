using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>
/// Restores one backup into its own folder. Restic verifies every chunk against its hash, and every file again after writing it.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class BackupRestorer(Repository repository, Action<string> report)
{
    /// <returns>A readable summary with the size and duration.</returns>
    /// <exception cref="ResticException">The backup could not be restored completely; the folder has been deleted.</exception>
    public async Task<string> RunAsync(string copy, string target, CancellationToken cancel)
    {
        var started = Stopwatch.GetTimestamp();
        var isSparse = ResticOutput.WritesSparse(await new Restic(repository).QueryAsync(["version"], cancel));
        var size = (isSparse ? await RecordedSizeAsync(copy, cancel) : null) ?? await FullSizeAsync(copy, cancel);
        DirectoryTree.Delete(target);
        Subvolumes.CreateFolder(target);
        var free = new DriveInfo(target).AvailableFreeSpace;
        try
        {
            if (free < size + FreeSpaceGuard.MinFreeBytes)
            {
                throw new ResticException(
                    $"Not enough space for {Quantities.FormatApproximateSize(size)} on the disk of {target}: "
                        + $"{Quantities.FormatApproximateSize(free)} are free, of which "
                        + $"{Quantities.FormatApproximateSize(FreeSpaceGuard.MinFreeBytes)} are reserved for this node. Free "
                        + "space on that disk."
                );
            }

            var restic = new Restic(repository)
            {
                OnPoll = process =>
                    report(
                        $"{Math.Min(0.99, (new ProcessTraffic(process).Written() ?? 0) / (double)Math.Max(1, size)):P0} "
                            + $"of {Quantities.FormatApproximateSize(size)}"
                    ),
            };
            string[] options = isSparse ? ["--verify", "--sparse"] : ["--verify"];
            using var freeSpace = new FreeSpaceGuard(target, cancel);
            try
            {
                await restic.RunAsync(["restore", copy, "--target", target, .. options], "/", _ => { }, freeSpace.Token);
            }
            catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
            {
                throw new ResticException(
                    $"The backup could not be restored completely: {freeSpace.AbortReason}. Free space on that disk."
                );
            }

            return string.Create(
                CultureInfo.InvariantCulture,
                $"{Quantities.FormatApproximateSize(size)} in {Stopwatch.GetElapsedTime(started).TotalSeconds:0.#} s"
            );
        }
        catch
        {
            DirectoryTree.Delete(target);
            throw;
        }
    }

    /// <summary>Returns the disk usage that was recorded when the backup was created.</summary>
    private async Task<long?> RecordedSizeAsync(string copy, CancellationToken cancel) =>
        StoredBackup.ReadAll(await new Restic(repository).QueryAsync(["snapshots", "--json", "--no-lock", copy], cancel))
            is [{ Size: { } size }]
            ? size
            : null;

    private async Task<long> FullSizeAsync(string copy, CancellationToken cancel)
    {
        var answer = await new Restic(repository).QueryAsync(["stats", "--json", "--mode", "restore-size", copy], cancel);
        using var stats = JsonDocument.Parse(answer);
        return (long)stats.RootElement.Number("total_size");
    }
}
