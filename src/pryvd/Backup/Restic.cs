using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Pryvd.Guard.Native;

namespace Pryvd.Backup;

/// <summary>Runs restic, the program that keeps backups: encrypted, in pieces that are stored once, in a format that outlives pryvd.</summary>
internal sealed class Restic(Repository repository)
{
    /// <summary>Exit code of a backup that is there, but lacks files that could not be read.</summary>
    private const int Incomplete = 3;

    private const int MaxErrors = 4_096;

    /// <summary>Time to remove its locks when it is told to end.</summary>
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(10);

    /// <summary>Any place opens within this time.</summary>
    public static readonly TimeSpan LongestOpening = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LockPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long others are waited for, such as the deletion of old backups, which has the place to itself. Living processes renew their locks, and after half
    /// an hour without that restic takes also one of another machine for left behind.
    /// </summary>
    private static readonly TimeSpan LockPatience = TimeSpan.FromMinutes(35);

    /// <summary>Of what stands around a command, restic gets this much, to find programs and folders.</summary>
    private static readonly string[] Surroundings = ["PATH", "HOME", "USER", "TMPDIR", "XDG_CACHE_HOME", "DOTNET_ROOT"];

    /// <summary>How long the place may take for all that is asked; by itself restic waits for ever for a server that takes a call and does not answer.</summary>
    public TimeSpan Patience { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>How long it may read and write nothing: as long as it tries again by itself where a place says that it fails.</summary>
    public TimeSpan LongestSilence { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>Called every few seconds with the id of the process.</summary>
    public Action<int> Look { get; init; } = _ => { };

    /// <summary>Told once when others are waited for.</summary>
    public Action<string> Say { get; init; } = _ => { };

    /// <summary>What it reads from its standard input. Unlike arguments, nobody else on the machine sees that.</summary>
    public string Input { get; init; } = "";

    /// <summary>Whether a backup is ended at the first file that cannot be read, before restic keeps it without that file.</summary>
    public bool EndsAtUnread { get; init; }

    /// <param name="arguments">A command of restic, and what belongs to it.</param>
    /// <param name="folder">Where it runs.</param>
    /// <param name="hear">Gets each line of its output.</param>
    /// <param name="cancel">Ends it.</param>
    /// <returns>What it said of files that could not be read, and that the backup lacks; empty for none.</returns>
    /// <exception cref="ResticException">It failed.</exception>
    public async Task<string> RunAsync(IReadOnlyList<string> arguments, string folder, Action<string> hear, CancellationToken cancel)
    {
        for (var (began, tries) = (Stopwatch.GetTimestamp(), 0); ; tries++)
        {
            try
            {
                return await OnceAsync(arguments, folder, hear, cancel).ConfigureAwait(false);
            }
            catch (ResticException closed) when (closed.IsReadOnly && OnlyReads(arguments))
            {
                // Locks keep others from deleting what is read, and where nobody can write, nobody deletes.
                arguments = [.. arguments, "--no-lock"];
            }
            catch (ResticException busy) when (busy.IsLocked && Stopwatch.GetElapsedTime(began) < LockPatience)
            {
                if (tries == 1)
                {
                    Say($"waits until nobody else works on {repository.Place}");
                }

                // It has done nothing yet. This removes only locks whose process is dead.
                await OnceAsync(["unlock"], "/", _ => { }, cancel).ConfigureAwait(false);
                await Task.Delay(LockPause, cancel).ConfigureAwait(false);
            }
        }
    }

    private static bool OnlyReads(IReadOnlyList<string> arguments) => arguments[0] is "cat" or "restore" or "snapshots" or "stats" && !arguments.Contains("--no-lock");

    private async Task<string> OnceAsync(IReadOnlyList<string> arguments, string folder, Action<string> hear, CancellationToken given)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(given);
        over.CancelAfter(Patience);
        var cancel = over.Token;
        using var process = Start([.. repository.Options, .. arguments], folder);
        var (errors, isReadOnly, isUnread, patience) = (new StringBuilder(), false, false, Patience);
        var isDeletionRefused = false;
        var listening = Task.WhenAll(ReadAsync(process.StandardOutput, hear), ReadAsync(process.StandardError, line =>
        {
            Keep(errors, line);
            isDeletionRefused |= arguments[0] is "forget" or "prune" && ResticWords.IsDeletionRefused(line);

            // It would try to write for a quarter of an hour.
            isReadOnly |= ResticWords.IsReadOnly(line);
            isUnread |= EndsAtUnread && ResticWords.IsUnread(line);
            if (isReadOnly || isUnread)
            {
                over.Cancel();
            }
        }));
        try
        {
            await GiveAsync(process.StandardInput).ConfigureAwait(false);
            var traffic = new ProcessTraffic(process.Id);
            for (var ended = process.WaitForExitAsync(cancel); await Task.WhenAny(ended, Task.Delay(Pace, cancel)).ConfigureAwait(false) != ended && !cancel.IsCancellationRequested;)
            {
                Look(process.Id);
                if (traffic.Silence() > LongestSilence)
                {
                    patience = LongestSilence;
                    await over.CancelAsync().ConfigureAwait(false);
                }
            }

            await process.WaitForExitAsync(cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            await EndAsync(process).ConfigureAwait(false);
            given.ThrowIfCancellationRequested();
            await listening.ConfigureAwait(false);
            return isUnread ? errors.ToString()
                : isReadOnly ? throw new ResticException($"{repository.Place} can only be read, so nothing can be saved or deleted there.") { IsReadOnly = true }
                : throw new ResticException(ResticWords.Silent(errors.ToString(), repository.Place, patience));
        }

        await listening.ConfigureAwait(false);
        return process.ExitCode switch
        {
            // Restic ignores some failed deletions, and has exit code 3 for others.
            _ when isDeletionRefused => throw new ResticException(
                $"Deleting data at {repository.Place} failed, so it is still there. Check whether the server permits deletions. "
                + $"restic said: {Model.BackupSettings.Masked(ResticWords.Last(errors.ToString()))}"),
            0 => "",
            Incomplete when arguments[0] == "backup" => errors.ToString(),
            _ => throw new ResticException(ResticWords.Explain(errors.ToString(), repository.Place)) { IsMissing = ResticWords.IsMissing(errors.ToString()), IsLocked = ResticWords.IsLocked(errors.ToString()) },
        };
    }

    /// <summary>As its arguments have it. Restic takes it for a time of the zone in which it runs, which is always UTC.</summary>
    public static string Time(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    /// <summary>Returns when nobody has the place to himself.</summary>
    /// <exception cref="ResticException">It cannot be opened, or somebody works there for too long.</exception>
    public Task WaitAsync(CancellationToken cancel) => AskAsync(["cat", "config"], cancel);

    /// <summary>The same for a short answer.</summary>
    public async Task<string> AskAsync(IReadOnlyList<string> arguments, CancellationToken cancel)
    {
        var answer = new StringBuilder();
        await RunAsync(arguments, "/", line => answer.AppendLine(line), cancel).ConfigureAwait(false);
        return answer.ToString();
    }

    private Process Start(IEnumerable<string> arguments, string folder)
    {
        var start = new ProcessStartInfo("restic", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = folder, StandardInputEncoding = new UTF8Encoding(false) };
        foreach (var name in start.Environment.Keys.Where(IsForeign).ToList())
        {
            start.Environment.Remove(name);
        }

        start.Environment["RESTIC_PROGRESS_FPS"] = "0.5";
        start.Environment["TZ"] = "UTC";
        foreach (var (name, value) in repository.Environment)
        {
            start.Environment[name] = value;
        }

        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception)
        {
            throw new ResticException($"restic, which keeps the backups, is not installed on {Environment.MachineName}: 'apt-get install restic' or 'dnf install restic' there, and try again.");
        }
    }

    /// <summary>Restic prefers another form of a variable: a key in the file of RESTIC_PASSWORD_FILE wins over the one in RESTIC_PASSWORD.</summary>
    private bool IsForeign(string variable) => repository.TakesSurroundings
        ? repository.Environment.Keys.Any(name => variable == $"{name}_FILE" || variable == $"{name}_COMMAND")
        : !Surroundings.Contains(variable);

    private async Task GiveAsync(StreamWriter input)
    {
        try
        {
            await input.WriteAsync(Input).ConfigureAwait(false);
            input.Close();
        }
        catch (IOException)
        {
            // It has ended already, and says itself why.
        }
    }

    private static async Task ReadAsync(StreamReader from, Action<string> take)
    {
        while (await from.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            take(line);
        }
    }

    /// <summary>The last words say what went wrong.</summary>
    private static void Keep(StringBuilder errors, string line)
    {
        if (ResticWords.Said(line) is { } said)
        {
            errors.AppendLine(said);
            errors.Remove(0, Math.Max(0, errors.Length - MaxErrors));
        }
    }

    private static async Task EndAsync(Process process)
    {
        using var patience = new CancellationTokenSource(Farewell);
        try
        {
            if (OperatingSystem.IsLinux())
            {
                _ = Sys.Kill(process.Id, PosixSignals.Terminate);
            }
            else
            {
                process.Kill();
            }

            await process.WaitForExitAsync(patience.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
        }
    }
}
