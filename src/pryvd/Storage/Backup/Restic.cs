using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Backup;

/// <summary>Runs restic, which stores backups encrypted and deduplicated, in a format that does not depend on pryvd.</summary>
internal sealed class Restic(Repository repository)
{
    /// <summary>Exit code for a backup that was stored but lacks unreadable files.</summary>
    private const int IncompleteExitCode = 3;

    /// <summary>An unlock takes as long as an attempt, which could then miss the pause between two rounds of a cleanup.</summary>
    private const int TriesPerUnlock = 8;

    private const int MaxErrorLength = 4_096;

    /// <summary>Time that restic gets to remove its locks after SIGINT. Before 0.17, it leaves them on SIGTERM.</summary>
    private static readonly TimeSpan StopGracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>With <see cref="StopGracePeriod"/>, this fits into the time that the process of a job has to stop.</summary>
    private static readonly TimeSpan UnlockTimeout = TimeSpan.FromSeconds(18);

    /// <summary>Timeout for opening any kind of repository.</summary>
    public static readonly TimeSpan OpenTimeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LockRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The only environment variables that restic inherits from this process. Restic needs them to find programs and folders.
    /// </summary>
    private static readonly string[] InheritedVariables = ["PATH", "HOME", "USER", "TMPDIR", "XDG_CACHE_HOME", "DOTNET_ROOT"];

    /// <summary>
    /// Timeout for the whole command. Restic itself waits forever for a server that accepts a connection and never responds.
    /// </summary>
    public TimeSpan RunTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>
    /// Maximum time without I/O before restic is aborted. Equal to restic's own retry period for repository errors.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>Called every few seconds with the process id.</summary>
    public Action<int> OnPoll { get; init; } = _ => { };

    /// <summary>Called once if restic has to wait for another process's lock.</summary>
    public Action<string> ReportWaiting { get; init; } = _ => { };

    /// <summary>Receives each line of the error output.</summary>
    public Action<string> OnError { get; init; } = _ => { };

    /// <summary>Text for restic's standard input. Unlike arguments, it is not visible to other local users.</summary>
    public string Input { get; init; } = "";

    /// <summary>If set, receives the standard output as bytes instead of lines.</summary>
    public Stream? Output { get; init; }

    /// <summary>Whether to abort a backup at the first unreadable file, before restic stores it without that file.</summary>
    public bool AbortsOnUnreadable { get; init; }

    /// <param name="arguments">A restic command and its arguments.</param>
    /// <param name="folder">The working directory.</param>
    /// <param name="onOutput">Receives each line of standard output.</param>
    /// <returns>Restic's errors about unreadable files that the backup lacks, or an empty string.</returns>
    /// <exception cref="ResticException">Restic failed.</exception>
    public async Task<string> RunAsync(
        IReadOnlyList<string> arguments,
        string folder,
        Action<string> onOutput,
        CancellationToken cancel
    )
    {
        for (var (started, tries) = (Stopwatch.GetTimestamp(), 0); ; tries++)
        {
            try
            {
                return await RunOnceAsync(arguments, folder, onOutput, cancel);
            }
            catch (ResticException readOnly) when (readOnly.IsReadOnly && OnlyReads(arguments))
            {
                // The repository is read-only, so restic cannot create its lock file. Retry without a lock. This is safe because
                // the lock protects only against deletions, which are impossible in a read-only repository.
                arguments = [.. arguments, "--no-lock"];
            }
            catch (ResticException busy) when (busy.IsLocked && Stopwatch.GetElapsedTime(started) < repository.LockTimeout)
            {
                if (tries == 1)
                {
                    ReportWaiting($"waiting for another process to stop using {repository.Location}. {ResticOutput.LockExpiry}");
                }

                // Retrying is safe, because the command has changed nothing yet. 'restic unlock' removes only the locks of dead
                // processes.
                if (tries % TriesPerUnlock == 0)
                {
                    await RunOnceAsync(["unlock"], "/", _ => { }, cancel);
                }

                await Task.Delay(LockRetryDelay, TimeProvider.System, cancel);
            }
        }
    }

    /// <summary>Removes the locks of this machine's dead processes. Other machines would wait 30 minutes for them.</summary>
    public async Task TryUnlockAsync()
    {
        try
        {
            await new Restic(repository) { RunTimeout = UnlockTimeout }.QueryAsync(["unlock"], CancellationToken.None);
        }
        catch (ResticException)
        {
            // The repository is unavailable. The locks expire, or go when this machine next has to wait for one.
        }
    }

    private bool TakesLock(IReadOnlyList<string> arguments) =>
        arguments[0] is not ("unlock" or "version" or "features" or "init")
        && !repository.Options.Concat(arguments).Contains("--no-lock");

    private static bool OnlyReads(IReadOnlyList<string> arguments) =>
        arguments[0] is "cat" or "restore" or "snapshots" or "stats" && !arguments.Contains("--no-lock");

    private async Task<string> RunOnceAsync(
        IReadOnlyList<string> arguments,
        string folder,
        Action<string> onOutput,
        CancellationToken callerToken
    )
    {
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(callerToken);
        abort.CancelAfter(RunTimeout);
        var cancel = abort.Token;
        using var ssh = SshIdentity.Open(repository);
        using var process = Start([.. repository.Options, .. ssh?.Options ?? [], .. arguments], folder);
        var (errors, isReadOnly, isUnreadable, timeout) = (new StringBuilder(), false, false, RunTimeout);
        var (isDeletionRefused, isDisconnected, isDamaged) = (false, false, false);
        var reading = Output is null
            ? ReadAsync(process.StandardOutput, onOutput)
            : process.StandardOutput.BaseStream.CopyToAsync(Output, callerToken);
        var listening = Task.WhenAll(reading, ReadAsync(process.StandardError, line =>
            {
                AppendError(errors, line);
                OnError(line);

                // Without a lock, a cleanup may just have moved the data.
                isDamaged |= TakesLock(arguments) && ResticOutput.IsDamage(line);
                isDeletionRefused |= arguments[0] is "forget" or "prune" && ResticOutput.IsDeletionRefused(line);

                // Stop restic as soon as it reports that the repository is read-only. Otherwise it would retry the failed write
                // for 15 minutes.
                isReadOnly |= ResticOutput.IsReadOnly(line);
                isUnreadable |= AbortsOnUnreadable && ResticOutput.IsUnreadableFile(line);
                isDisconnected |= ResticOutput.IsDisconnected(line);
                if (isReadOnly || isUnreadable || isDeletionRefused || isDisconnected || ResticOutput.IsBucketMissing(line))
                {
                    abort.Cancel();
                }
            }));
        try
        {
            await WriteInputAsync(process.StandardInput);
            var traffic = new ProcessTraffic(process.Id);
            for (
                var ended = process.WaitForExitAsync(cancel);
                await Task.WhenAny(ended, Task.Delay(PollInterval, TimeProvider.System, cancel)) != ended
                    && !cancel.IsCancellationRequested;

            )
            {
                OnPoll(process.Id);
                if (traffic.IdleTime() > IdleTimeout)
                {
                    timeout = IdleTimeout;
                    await abort.CancelAsync();
                }
            }

            await process.WaitForExitAsync(cancel);
        }
        catch (OperationCanceledException)
        {
            await ChildProcess.InterruptAsync(process, StopGracePeriod);
            if (
                TakesLock(arguments)
                && (callerToken.IsCancellationRequested || isUnreadable || isDeletionRefused || isDisconnected)
            )
            {
                // Restic cannot clean up if the signal came while it created the lock, or has also ended its ssh.
                await TryUnlockAsync();
            }

            callerToken.ThrowIfCancellationRequested();
            await listening;
            if (ResticOutput.IsBucketMissing(errors.ToString()))
            {
                throw Failure(errors.ToString());
            }

            if (isDisconnected)
            {
                throw new ResticException(ResticOutput.Unreachable(repository.Location, "the connection was lost"));
            }

            if (isDeletionRefused)
            {
                throw DeletionRefused(errors.ToString());
            }

            if (isUnreadable)
            {
                return errors.ToString();
            }

            if (isReadOnly)
            {
                throw new ResticException($"{repository.Location} is read-only, so backups cannot be saved or deleted.")
                {
                    IsReadOnly = true,
                };
            }

            throw new ResticException(ResticOutput.ExplainTimeout(errors.ToString(), repository.Location, timeout));
        }

        await listening;
        var hasFailedMidway = process.ExitCode is not (0 or IncompleteExitCode) && !ResticOutput.IsBeforeLock(errors.ToString());
        if (TakesLock(arguments) && (hasFailedMidway || ResticOutput.IsLockLeft(errors.ToString())))
        {
            await TryUnlockAsync();
        }

        return process.ExitCode switch
        {
            // Detect failed deletions from the error output, because restic does not always report them in its exit code.
            _ when isDeletionRefused => throw DeletionRefused(errors.ToString()),
            0 => "",
            IncompleteExitCode when arguments[0] == "backup" => errors.ToString(),
            _ when isDamaged => throw new ResticException(ResticOutput.Damaged(errors.ToString(), repository.Location))
            {
                IsDamaged = true,
            },
            _ => throw Failure(errors.ToString()),
        };
    }

    private ResticException Failure(string errors) =>
        new(ResticOutput.Explain(errors, repository.Location))
        {
            IsMissing = ResticOutput.IsMissing(errors),
            IsLocked = ResticOutput.IsLocked(errors),
        };

    private ResticException DeletionRefused(string errors) =>
        new(
            $"Deleting data at {repository.Location} failed, so the data still exists. Check whether the server "
                + "permits deletions; if it should not, run 'pryvd backup setup --append-only'. restic said: "
                + Model.BackupSettings.MaskPasswords(ResticOutput.Tail(errors))
        )
        {
            IsReadOnly = true,
        };

    /// <summary>Formats a time for restic's arguments. Restic reads it as local time, and always runs with TZ=UTC.</summary>
    public static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    /// <summary>Waits until no other process holds an exclusive lock on the repository.</summary>
    /// <exception cref="ResticException">The repository cannot be opened, or stays locked for too long.</exception>
    public Task WaitAsync(CancellationToken cancel) => QueryAsync(["cat", "config"], cancel);

    /// <summary>Runs a command with short output and returns that output.</summary>
    public async Task<string> QueryAsync(IReadOnlyList<string> arguments, CancellationToken cancel)
    {
        var answer = new StringBuilder();
        await RunAsync(arguments, "/", line => answer.AppendLine(line), cancel);
        return answer.ToString();
    }

    private Process Start(IEnumerable<string> arguments, string folder)
    {
        var restic = new ChildProcess(["restic", .. arguments])
        {
            Folder = folder,
            InheritsVariable = name => !IsForeign(name),
            Variables = [new("RESTIC_PROGRESS_FPS", "0.5"), new("TZ", "UTC"), .. repository.Environment],
        };
        try
        {
            return restic.Start(Pipes.All);
        }
        catch (Win32Exception)
        {
            throw new ResticException(
                $"Backups need restic, which is not installed on {Environment.MachineName}: run 'apt-get install "
                    + "restic' or 'dnf install restic' there, and try again."
            );
        }
    }

    /// <summary>
    /// Returns whether a variable must be removed from restic's environment. Some inherited variables would override pryvd's
    /// settings; for example, RESTIC_PASSWORD_FILE overrides RESTIC_PASSWORD.
    /// </summary>
    private bool IsForeign(string variable) =>
        repository.InheritsEnvironment
            ? repository.Environment.Keys.Any(name => variable == $"{name}_FILE" || variable == $"{name}_COMMAND")
            : !InheritedVariables.Contains(variable);

    private async Task WriteInputAsync(StreamWriter input)
    {
        try
        {
            await input.WriteAsync(Input);
            input.Close();
        }
        catch (IOException)
        {
            // Restic has already exited. Its own output explains why, so this error can be ignored.
        }
    }

    private static async Task ReadAsync(StreamReader from, Action<string> take)
    {
        while (await from.ReadLineAsync() is { } line)
        {
            take(line);
        }
    }

    /// <summary>Keeps only the end of the error output, which usually names the cause.</summary>
    private static void AppendError(StringBuilder errors, string line)
    {
        if (ResticOutput.ErrorText(line) is { } message)
        {
            errors.AppendLine(message);
            errors.Remove(0, Math.Max(0, errors.Length - MaxErrorLength));
        }
    }
}
