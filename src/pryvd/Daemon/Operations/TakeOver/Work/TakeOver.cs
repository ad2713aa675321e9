using Pryvd.Guard.Containers;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Migrates a compose project into the cluster, and restores the project on failure. The project and the instance that replaces
/// it never run at the same time: each may start only when the other cannot.
/// </summary>
/// <param name="copy">
/// Copies the project's data. It is called with false while the project runs, and with true to copy the remaining changes after
/// the project has stopped.
/// </param>
/// <param name="progress">Reports progress to the operator.</param>
internal sealed class TakeOver(
    TakeOverFolder folder,
    ProjectEngine engine,
    TakeOverHome home,
    ISuccessor successor,
    Func<bool, Task> copy,
    Action<string> progress
)
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(5);

    /// <summary>Finds the systemd units, cron jobs and scripts that would restart the project.</summary>
    public ProjectStarters Starters { get; init; } = new("/");

    /// <summary>
    /// Migrates the compose project and returns once the new instance is healthy. On failure, restores the compose project and
    /// rethrows the exception.
    /// </summary>
    /// <param name="journal">The file that records the migration's progress. The migration must not have started yet.</param>
    /// <param name="clock">Provides the timestamp for the metadata file in the instance's data folder.</param>
    public async Task RunAsync(TakeOverJournal journal, TimeProvider clock)
    {
        home.RequireFree();
        journal.Write(folder.Journal);
        var isTakenOver = false;
        try
        {
            home.Create(clock.GetUtcNow());
            await copy(false);
            await successor.PrepareAsync();
            journal = Advance(journal, TakeOverStage.Preparing);
            progress($"preparing images, networks and files while {journal.Project} runs");
            await successor.ApplyAsync();
            journal = Advance(journal, TakeOverStage.Stopping);
            progress($"stopping {journal.Project}");
            var policies = await engine.StopAsync(journal.Containers);
            progress("copying the remaining changes");
            await copy(true);

            // Save the migration's progress before allowing the instance to start. The component already exists in the cluster,
            // so the instance may start as soon as its data folder is released.
            journal = Advance(journal, TakeOverStage.Starting);
            home.Open();
            await successor.StartAsync();
            await successor.WaitUntilHealthyAsync();
            isTakenOver = true;
            Finish(journal, policies);
        }
        finally
        {
            if (!isTakenOver)
            {
                await RollBackAsync(journal);
            }
        }
    }

    /// <summary>
    /// Finishes the migration of a compose project after the process that performed it has died. The migration is completed if
    /// the instance is or becomes healthy. Otherwise the compose project is restored.
    /// </summary>
    public async Task RecoverAsync(TakeOverJournal journal)
    {
        var isTakenOver = false;
        try
        {
            if (journal.Stage == TakeOverStage.Starting && !home.IsClosed)
            {
                await successor.WaitUntilHealthyAsync();
                isTakenOver = true;
                Finish(journal, []);
            }
        }
        finally
        {
            if (!isTakenOver)
            {
                await RollBackAsync(journal);
            }
        }
    }

    private TakeOverJournal Advance(TakeOverJournal journal, TakeOverStage stage)
    {
        var next = journal with { Stage = stage };
        next.Write(folder.Journal);
        return next;
    }

    private void Finish(TakeOverJournal journal, IReadOnlyList<string> policies)
    {
        folder.RecordCompleted(journal);
        Starters.Disable(Starters.Units(journal.Project, journal.Folder)).ToList().ForEach(progress);
        folder.Close();
        progress(
            $"{journal.Component} runs in the cluster with all data of {journal.Project}. The containers of the project are stopped and will stay stopped."
        );
        if (policies.Count > 0)
        {
            progress(
                $"The engine cannot change the restart policy of {string.Join(", ", policies)}, so they may start at "
                    + "boot. Remove them before the machine restarts."
            );
        }

        foreach (var line in Starters.Lines(journal.Project, journal.Folder))
        {
            progress($"{line} would start {journal.Project} again, with old data. Remove that line");
        }
    }

    private async Task RollBackAsync(TakeOverJournal journal)
    {
        var isRemoved = true;
        if (journal.Stage != TakeOverStage.Copying)
        {
            await RetryForeverAsync(() => Task.Run(home.Close));
        }

        if (journal.Stage is TakeOverStage.Starting or TakeOverStage.Leaving)
        {
            await RetryForeverAsync(async () => isRemoved = await successor.RemoveAsync());
        }

        if (journal.Stage is TakeOverStage.Stopping or TakeOverStage.Starting)
        {
            progress($"starting {journal.Project} again");
            await RetryForeverAsync(() => StartAgainAsync(journal));
            journal = Advance(journal, journal.Stage == TakeOverStage.Starting ? TakeOverStage.Leaving : TakeOverStage.Preparing);
        }

        if (journal.Stage == TakeOverStage.Preparing)
        {
            // Remove the component now that the compose project runs again. Removing it this late is safe, because the component
            // has never run.
            await RetryForeverAsync(async () => isRemoved = await successor.RemoveAsync());
        }

        progress($"{journal.Project} is running as it was before the take-over");
        if (isRemoved)
        {
            CleanUp(journal);
        }
        else
        {
            progress(
                $"no daemon is running on this node; {journal.Component} will be removed from the cluster when the daemon starts"
            );
        }
    }

    private void CleanUp(TakeOverJournal journal)
    {
        if (journal.Stage == TakeOverStage.Leaving && home.SetAside() is { } aside)
        {
            progress($"the project's data is in {aside}; delete that folder when you no longer need it");
        }

        home.Delete();
        folder.Close();
    }

    /// <summary>
    /// Restarts the project's containers. They are stopped first, because an unfinished earlier stop could otherwise take effect
    /// after the start.
    /// </summary>
    private async Task StartAgainAsync(TakeOverJournal journal)
    {
        try
        {
            await engine.StopAsync(journal.Containers);
        }
        catch (EngineException rejection) when (rejection is not EngineMissingException)
        {
            progress(rejection.Message);
        }

        (await engine.StartAsync(journal.Containers)).ToList().ForEach(progress);
    }

    /// <summary>
    /// Retries a rollback step until it succeeds, because the compose project must run again. If this process exits first, the
    /// daemon restarts the rollback.
    /// </summary>
    private async Task RetryForeverAsync(Func<Task> step)
    {
        var lastError = "";
        for (var backoff = InitialBackoff; ; backoff = Backoff.Next(backoff, MaxBackoff))
        {
            try
            {
                await step();
                return;
            }
            catch (Exception failure)
                when (failure is not (OutOfMemoryException or InvalidOperationException or NullReferenceException))
            {
                if (failure.Message != lastError)
                {
                    lastError = failure.Message;
                    progress($"retrying: {lastError}");
                }
            }

            await Task.Delay(backoff, TimeProvider.System);
        }
    }
}
