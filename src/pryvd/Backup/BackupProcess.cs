using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Backup.Moments;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>What is done to a component while it is saved.</summary>
public interface ISurroundings
{
    /// <summary>Around a backup of the files as they lie there.</summary>
    Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel);

    /// <summary>Lets nothing write to the files for a moment.</summary>
    /// <param name="work">What is done meanwhile. It is cancelled when it takes too long.</param>
    /// <param name="cancel">Ends it.</param>
    /// <returns>Why something may have been written before the work was done, for people; null when nothing was.</returns>
    Task<string?> HoldAsync(Func<CancellationToken, Task> work, CancellationToken cancel);
}

/// <summary>The process that carries out one order. Its last line says what came of it.</summary>
[SupportedOSPlatform("linux")]
public static class BackupProcess
{
    /// <param name="environment">Of this process, which has the order, the place and its key.</param>
    /// <param name="say">Prints a line.</param>
    /// <param name="around">What is done to the component meanwhile; null for nothing.</param>
    /// <param name="cancel">Ends it.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(Func<string, string?> environment, Action<string> say, ISurroundings? around, CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            var order = BackupOrder.Parse(environment(BackupOrder.Variable) ?? "");
            var key = new Dictionary<string, string> { [Repository.KeyVariable] = environment(Repository.KeyVariable) ?? "" };
            var repository = new Repository(environment(Repository.NameVariable) ?? environment(Repository.PlaceVariable) ?? "", key, order.Options) { TakesSurroundings = true };
            say(order.Action switch
            {
                BackupOrder.Save => await SaveAsync(new Saving(repository, say) { Now = Now }, order, Environment.CurrentDirectory, around, say, cancel).ConfigureAwait(false),
                BackupOrder.Fetch => await new Fetching(repository, say).RunAsync(order.Copy, order.Target, cancel).ConfigureAwait(false),
                BackupOrder.Tidy => await new Tidying(repository) { Subjects = order.Subjects ?? BackupSubjects.Unknown }
                    .RunAsync(order.Subject, order.Keep, Now(), cancel).ConfigureAwait(false),
                BackupOrder.Forget => await new Forgetting(repository, say).RunAsync(order, Now(), cancel).ConfigureAwait(false),
                _ => throw new JsonException($"'{order.Action}' is nothing that this version does."),
            });
            return 0;

            DateTimeOffset Now() => order.TimeMs > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(order.TimeMs) + Stopwatch.GetElapsedTime(began) : DateTimeOffset.UtcNow;
        }
        catch (Exception failure) when (failure is ResticException or IOException or UnauthorizedAccessException or JsonException)
        {
            say(failure.Message);
            return 1;
        }
        catch (OperationCanceledException)
        {
            say("it was stopped");
            return 1;
        }
    }

    /// <summary>Others are waited for first, so that writes are not held meanwhile.</summary>
    internal static async Task<string> SaveAsync(Saving saving, BackupOrder order, string folder, ISurroundings? around, Action<string> say, CancellationToken cancel)
    {
        await saving.WaitAsync(cancel).ConfigureAwait(false);
        var why = "";
        if (around is not null && order.Beside.Length > 0)
        {
            (var saved, why) = await new MomentSaving(saving, order, folder, around.HoldAsync).RunAsync(cancel).ConfigureAwait(false);
            if (saved is not null)
            {
                return saved;
            }

            say($"it is saved without a copy of one moment: {why}");
        }

        var tagged = order with { Tags = [.. order.Tags, order.IsWritten ? SavedCopy.TornTag : SavedCopy.OneMomentTag] };
        var words = await SaveAsItLiesAsync(saving, tagged, folder, around, cancel).ConfigureAwait(false);
        return order.IsWritten ? $"{words}; {BackupSettings.Torn}: {why}" : words;
    }

    private static async Task<string> SaveAsItLiesAsync(Saving saving, BackupOrder order, string folder, ISurroundings? around, CancellationToken cancel)
    {
        var unseen = new UnseenWrites(folder, order.Paths, DateTimeOffset.UtcNow);
        try
        {
            async Task<string> RunAsync(CancellationToken stop) => (await saving.RunAsync(order, folder, null, stop).ConfigureAwait(false)).Words;
            return await (around?.DuringAsync(RunAsync, cancel) ?? RunAsync(cancel)).ConfigureAwait(false);
        }
        finally
        {
            // What fails after the backup was made does not undo it, and the next one builds on it.
            unseen.Mark();
        }
    }
}
