using System.Diagnostics;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// One standby round. It synchronizes a tree of the standby with the home, first while the instance runs and then during a short
/// pause. Changes are detected by each file's change time (ctime), which no program can set.
/// </summary>
/// <param name="driver">Runs the commands. If null, they run as children of this daemon.</param>
/// <param name="source">The node that has the home.</param>
/// <param name="clock">Returns the cluster time in milliseconds.</param>
/// <param name="longest">Maximum time for which the instance may be paused.</param>
internal sealed class StandbyRound(IDriver? driver, StandbyFolder folder, IHomeSource source, CopyProgress progress, Func<long> clock, TimeSpan longest)
{
    /// <summary>
    /// Maximum number of passes while the instance runs. Passes are repeated until one takes less than <see cref="Short"/>, so
    /// that little is left for the pause.
    /// </summary>
    private const int Most = 6;

    /// <summary>Maximum number of attempts to copy a home with many files while it is idle.</summary>
    private const int MostLooks = 3;

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(2);

    /// <summary>Short, because the next round retries a lost connection anyway.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A pass that is silent for this long is restarted. Rsync may have opened a named pipe that replaced a file and has no
    /// writer.
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(20);

    /// <summary>Extra time for the other node to report its result.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    private readonly StandbyFiles _files = new(driver, folder, source);

    public Action<string> Say { get; init; } = _ => { };

    /// <summary>Whether the other tree becomes the complete one even if nothing has changed.</summary>
    public bool IsAsked { get; init; }

    /// <summary>The instance's history, read before the round begins. The copy is stamped with its lineage and term.</summary>
    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>Minimum size in bytes of a file that counts as large.</summary>
    public long Large { get; init; } = HotFiles.Large;

    /// <summary>A home has many files if its list has at least this many bytes, which is about fifty thousand files.</summary>
    public long Many { get; init; } = 4 << 20;

    /// <returns>The complete tree after the round.</returns>
    /// <exception cref="WorkException">The round failed. The previous copy is still complete.</exception>
    /// <exception cref="IOException">A disk operation failed. The previous copy is still complete.</exception>
    public async Task<WholeTree> RunAsync(CancellationToken cancel)
    {
        await Task.Run(folder.Make, cancel);
        var began = clock();
        await _files.ListAsync(cancel);
        if (!IsAsked && folder.Whole is { } whole && _files.AreAsIn(whole.Tree))
        {
            // Nothing has changed, so the tree matches the home at the time when the listing started.
            return Note(whole with { MomentMs = began, HeldMs = 0 });
        }

        if (await Task.Run(() => folder.PutReplacedAside(DateTimeOffset.FromUnixTimeMilliseconds(began + CopyPolicy.DefaultRetentionMs), CopyRoom.IsThereFor), cancel) is { } aside)
        {
            Say($"the instance's data was replaced; the previous content of its standby is kept in {aside} for a day");
        }

        var tree = folder.Next;
        return await new StandbySpace(folder, source).RunAsync(tree, () => UpdateAsync(tree, cancel), cancel);
    }

    private async Task<WholeTree> UpdateAsync(string tree, CancellationToken cancel)
    {
        await _files.BeginAsync(tree, cancel);
        await CopyAsync(tree, cancel);
        return await FindRestAsync(tree, cancel) ?? await HoldAsync(tree, cancel);
    }

    private async Task CopyAsync(string tree, CancellationToken cancel)
    {
        for (var number = 1; ; number++)
        {
            var passed = Stopwatch.GetTimestamp();
            await _files.MarkAsync(tree, cancel);
            await PassOf(tree).RunAsync(isLive: true, Patience, cancel);
            await _files.KeepAsync(tree, cancel);
            if (number == Most || Stopwatch.GetElapsedTime(passed) < Short || HotFiles.AreIn(folder.TreeOf(tree), _files.Changing, Large))
            {
                return;
            }

            await _files.ListAsync(cancel);
        }
    }

    /// <summary>
    /// Listing very many files takes longer than an instance may be paused, but such a home is usually idle. If the lists before
    /// and after a copy are equal, nothing changed in between, so the copy is a consistent snapshot without a pause.
    /// </summary>
    /// <returns>Null if the home has few files or was not idle.</returns>
    private async Task<WholeTree?> FindRestAsync(string tree, CancellationToken cancel)
    {
        if (_files.ListBytes < Many)
        {
            return null;
        }

        var moment = clock();
        await _files.ListAsync(cancel);
        for (var number = 1; number <= MostLooks; number++)
        {
            await _files.MarkAsync(tree, cancel);
            await PassOf(tree).RunAsync(isLive: true, Patience, cancel);
            await _files.KeepAsync(tree, cancel);
            var next = clock();
            await _files.ListAsync(cancel);
            if (_files.AreAsCopied())
            {
                return await FinishAsync(new WholeTree(tree, moment, 0), cancel);
            }

            moment = next;
        }

        return null;
    }

    private async Task<WholeTree> FinishAsync(WholeTree whole, CancellationToken cancel)
    {
        await _files.CheckAsync(whole.Tree, cancel);
        await Task.Run(() => DurableFile.FlushAll(folder.TreeOf(whole.Tree)), cancel);
        _files.Finish(whole.Tree);
        return Note(whole);
    }

    /// <summary>
    /// Every write that was acknowledged before the snapshot time is in the copy, because the pause starts after that time.
    /// </summary>
    private async Task<WholeTree> HoldAsync(string tree, CancellationToken cancel)
    {
        await using var hot = await HotFiles.BeginAsync(source, folder.TreeOf(tree), _files.Changing, Large, cancel);
        var moment = clock();
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        life.CancelAfter(longest + Margin);
        try
        {
            var heldMs = await CopyHeldAsync(tree, hot, life.Token);
            return await FinishAsync(new WholeTree(tree, moment, heldMs), cancel);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new WorkException($"the last changes could not be copied within the pause limit of {JobText.Time(longest)} ({SettingRule.HoldMs.Key})");
        }
    }

    private async Task<int> CopyHeldAsync(string tree, HotFiles? hot, CancellationToken cancel)
    {
        var held = await HeldHome.BeginAsync(source, _files.Listed, cancel);
        try
        {
            await _files.MarkAsync(tree, cancel);
            await (hot?.UpdateAsync(_files.Marked, cancel) ?? Task.CompletedTask);
            await PassOf(tree).RunAsync(isLive: false, TimeSpan.Zero, cancel);
        }
        catch
        {
            await held.AbandonAsync();
            throw;
        }

        return await held.EndAsync();
    }

    private CopyPass PassOf(string tree) => new(driver, new HomeCopy(Rsync.Find("this node"), folder.TreeOf(tree)) { Only = _files.Only, Patience = Silence }, progress, source);

    private WholeTree Note(WholeTree whole)
    {
        var stamped = whole with { Lineage = History.Lineage, Term = History.StandbyTerm };
        folder.Note(stamped);
        return stamped;
    }
}
