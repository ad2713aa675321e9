using Pryvd.Guard.Containers;

namespace Pryvd.Operations.Work;

/// <summary>
/// Moves a compose project into the cluster, or leaves it as it was. The project's containers and the instance never run at the
/// same time: the home is closed while the project runs, and the project is restarted only after the cluster has deleted the
/// component.
/// </summary>
/// <param name="copy">Copies the project's data: while it runs (false), or the remaining changes after it has stopped
/// (true).</param>
/// <param name="say">Reports progress to the operator.</param>
internal sealed class TakeOver(TakeOverFolder folder, ProjectEngine engine, FilledHome home, ISuccessor successor, Func<bool, Task> copy, Action<string> say)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>Finds other things that would start the project.</summary>
    public ProjectStarters Starters { get; init; } = new("/");

    /// <summary>
    /// Returns once the instance is healthy. On any failure before that, the project is restored and the exception is rethrown.
    /// </summary>
    /// <param name="note">The journal of a take-over that has not started yet.</param>
    /// <param name="clock">Provides the time for the home's marker.</param>
    public async Task RunAsync(TakeOverNote note, TimeProvider clock)
    {
        home.RequireFree();
        note.Write(folder.Note);
        var isTaken = false;
        try
        {
            home.Begin(clock.GetUtcNow());
            await copy(false);
            await successor.PrepareAsync();
            note = Reach(note, TakeOverStage.Preparing);
            say($"preparing images, networks and files while {note.Project} runs");
            await successor.ApplyAsync();
            note = Reach(note, TakeOverStage.Stopping);
            say($"stopping {note.Project}");
            var policies = await engine.StopAsync(note.Containers);
            say("copying the remaining changes");
            await copy(true);

            // The cluster already has the component, so it may start as soon as its home is open.
            note = Reach(note, TakeOverStage.Starting);
            home.Open();
            await successor.StartAsync();
            await successor.UntilHealthyAsync();
            isTaken = true;
            Finish(note, policies);
        }
        finally
        {
            if (!isTaken)
            {
                await GoBackAsync(note);
            }
        }
    }

    /// <summary>
    /// Finishes a take-over whose process has died. An instance that is or becomes healthy stays. Otherwise the project is
    /// restored.
    /// </summary>
    public async Task EndAsync(TakeOverNote note)
    {
        var isTaken = false;
        try
        {
            if (note.Stage == TakeOverStage.Starting && !home.IsClosed)
            {
                await successor.UntilHealthyAsync();
                isTaken = true;
                Finish(note, []);
            }
        }
        finally
        {
            if (!isTaken)
            {
                await GoBackAsync(note);
            }
        }
    }

    private TakeOverNote Reach(TakeOverNote note, TakeOverStage stage)
    {
        var next = note with { Stage = stage };
        next.Write(folder.Note);
        return next;
    }

    private void Finish(TakeOverNote note, IReadOnlyList<string> policies)
    {
        folder.Keep(note);
        Starters.Disable(Starters.Units(note.Project, note.Folder)).ToList().ForEach(say);
        folder.Close();
        say($"{note.Component} runs in the cluster with all data of {note.Project}. The containers of the project are stopped and will stay stopped.");
        if (policies.Count > 0)
        {
            say($"The engine cannot change the restart policy of {string.Join(", ", policies)}, so they may start at boot. Remove them before the machine restarts.");
        }

        foreach (var line in Starters.Lines(note.Project, note.Folder))
        {
            say($"{line} would start {note.Project} again, with old data. Remove it");
        }
    }

    private async Task GoBackAsync(TakeOverNote note)
    {
        var isGone = true;
        if (note.Stage != TakeOverStage.Copying)
        {
            await UntilDoneAsync(() => Task.Run(home.Close));
        }

        if (note.Stage is TakeOverStage.Starting or TakeOverStage.Leaving)
        {
            await UntilDoneAsync(async () => isGone = await successor.RemoveAsync());
        }

        if (note.Stage is TakeOverStage.Stopping or TakeOverStage.Starting)
        {
            say($"starting {note.Project} again");
            await UntilDoneAsync(() => StartAgainAsync(note));
            note = Reach(note, note.Stage == TakeOverStage.Starting ? TakeOverStage.Leaving : TakeOverStage.Preparing);
        }

        if (note.Stage == TakeOverStage.Preparing)
        {
            // The component has never run, so the project did not have to wait for its removal.
            await UntilDoneAsync(async () => isGone = await successor.RemoveAsync());
        }

        say($"{note.Project} runs as before");
        if (isGone)
        {
            Tidy(note);
        }
        else
        {
            say($"no daemon runs on this node; when one starts, it removes {note.Component} from the cluster");
        }
    }

    private void Tidy(TakeOverNote note)
    {
        if (note.Stage == TakeOverStage.Leaving && home.PutAside() is { } aside)
        {
            say($"the instance's data is in {aside}; delete it when you no longer need it");
        }

        home.Delete();
        folder.Close();
    }

    /// <summary>Stops the containers first, because one that is still stopping would otherwise stop after its start.</summary>
    private async Task StartAgainAsync(TakeOverNote note)
    {
        try
        {
            await engine.StopAsync(note.Containers);
        }
        catch (EngineException refusal) when (refusal is not EngineMissingException)
        {
            say(refusal.Message);
        }

        (await engine.StartAsync(note.Containers)).ToList().ForEach(say);
    }

    /// <summary>
    /// Nothing else restores the project, so this retries until the cluster and the engine answer or the process exits. In the
    /// latter case the node's daemon starts the recovery again.
    /// </summary>
    private async Task UntilDoneAsync(Func<Task> step)
    {
        var said = "";
        for (var pause = FirstPause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            try
            {
                await step();
                return;
            }
            catch (Exception failure) when (failure is not (OutOfMemoryException or InvalidOperationException or NullReferenceException))
            {
                if (failure.Message != said)
                {
                    said = failure.Message;
                    say($"retrying: {said}");
                }
            }

            await Task.Delay(pause);
        }
    }
}
