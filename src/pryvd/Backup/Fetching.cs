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
internal sealed class Fetching(Repository repository, Action<string> say)
{
    /// <returns>A readable summary with the size and duration.</returns>
    /// <exception cref="ResticException">The backup could not be restored completely; the folder has been deleted.</exception>
    public async Task<string> RunAsync(string copy, string target, CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        var isSparse = ResticWords.WritesSparse(await new Restic(repository).AskAsync(["version"], cancel));
        var size = (isSparse ? await NotedSizeAsync(copy, cancel) : null) ?? await FullSizeAsync(copy, cancel);
        WholeFolder.Delete(target);
        Directory.CreateDirectory(target, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        var free = new DriveInfo(target).AvailableFreeSpace;
        try
        {
            if (free < size + RoomWatch.Kept)
            {
                throw new ResticException($"Not enough space for {Quantities.Show(size)} on the disk of {target}: {Quantities.Show(free)} are free, of which {Quantities.Show(RoomWatch.Kept)} are reserved for this node. Free some space there.");
            }

            var restic = new Restic(repository) { Look = process => say($"{Math.Min(0.99, (new ProcessTraffic(process).Written() ?? 0) / (double)Math.Max(1, size)):P0} of {Quantities.Show(size)}") };
            string[] options = isSparse ? ["--verify", "--sparse"] : ["--verify"];
            using var room = new RoomWatch(target, cancel);
            try
            {
                await restic.RunAsync(["restore", copy, "--target", target, .. options], "/", _ => { }, room.Token);
            }
            catch (OperationCanceledException) when (room.Refusal is not null)
            {
                throw new ResticException($"The backup could not be restored completely: {room.Refusal}. Free some space there.");
            }

            return string.Create(CultureInfo.InvariantCulture, $"{Quantities.Show(size)} in {Stopwatch.GetElapsedTime(began).TotalSeconds:0.#} s");
        }
        catch
        {
            WholeFolder.Delete(target);
            throw;
        }
    }

    /// <summary>Returns the disk usage that was recorded when the backup was created.</summary>
    private async Task<long?> NotedSizeAsync(string copy, CancellationToken cancel) =>
        SavedCopy.ReadAll(await new Restic(repository).AskAsync(["snapshots", "--json", "--no-lock", copy], cancel)) is [{ Size: { } size }] ? size : null;

    private async Task<long> FullSizeAsync(string copy, CancellationToken cancel)
    {
        var answer = await new Restic(repository).AskAsync(["stats", "--json", "--mode", "restore-size", copy], cancel);
        using var stats = JsonDocument.Parse(answer);
        return (long)stats.RootElement.Number("total_size");
    }
}
