using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Backup.Moments;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>The actions that prepare a component while it is backed up.</summary>
public interface ISurroundings
{
    /// <summary>Wraps a backup that reads the files in place.</summary>
    Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel);

    /// <summary>Briefly blocks all writes to the files.</summary>
    /// <param name="work">Runs while writes are blocked, and is cancelled if it takes too long.</param>
    /// <returns>A message that explains why writes may have happened before the work finished, or null if there were
    /// none.</returns>
    Task<string?> HoldAsync(Func<CancellationToken, Task> work, CancellationToken cancel);
}

/// <summary>The process that runs one backup task. Its last line of output is the result.</summary>
[SupportedOSPlatform("linux")]
public static class BackupProcess
{
    /// <param name="environment">Reads this process's environment, which holds the task, the repository and its key.</param>
    /// <param name="say">Prints a line.</param>
    /// <param name="around">The component's hooks, or null if it has none.</param>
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
                BackupOrder.Save => await SaveAsync(new Saving(repository, say) { Now = Now }, order, Environment.CurrentDirectory, around, say, cancel),
                BackupOrder.Fetch => await new Fetching(repository, say).RunAsync(order.Copy, order.Target, cancel),
                BackupOrder.Tidy => await new Tidying(repository) { Subjects = order.Subjects ?? BackupSubjects.Unknown }
                    .RunAsync(order.Subject, order.Keep, Now(), cancel),
                BackupOrder.Forget => await new Forgetting(repository, say).RunAsync(order, Now(), cancel),
                _ => throw new JsonException($"This version does not support the backup action '{order.Action}'."),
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

    /// <summary>
    /// Waits for other users of the repository first, so that the component's writes are not blocked during that wait.
    /// </summary>
    internal static async Task<string> SaveAsync(Saving saving, BackupOrder order, string folder, ISurroundings? around, Action<string> say, CancellationToken cancel)
    {
        await saving.WaitAsync(cancel);
        var why = "";
        if (around is not null && order.Beside.Length > 0)
        {
            (var saved, why) = await new MomentSaving(saving, order, folder, around.HoldAsync).RunAsync(cancel);
            if (saved is not null)
            {
                return saved;
            }

            say($"backing up without a point-in-time snapshot: {why}");
        }

        var tagged = order with { Tags = [.. order.Tags, order.IsWritten ? SavedCopy.TornTag : SavedCopy.OneMomentTag] };
        var words = await SaveAsItLiesAsync(saving, tagged, folder, around, cancel);
        return order.IsWritten ? $"{words}; {BackupSettings.Torn}: {why}" : words;
    }

    private static async Task<string> SaveAsItLiesAsync(Saving saving, BackupOrder order, string folder, ISurroundings? around, CancellationToken cancel)
    {
        var unseen = new UnseenWrites(folder, order.Paths, DateTimeOffset.UtcNow);
        try
        {
            async Task<string> RunAsync(CancellationToken stop) => (await saving.RunAsync(order, folder, null, stop)).Words;
            return await (around?.DuringAsync(RunAsync, cancel) ?? RunAsync(cancel));
        }
        finally
        {
            // A failure after the backup was stored does not undo the backup, and the next one builds on it.
            unseen.Mark();
        }
    }
}
