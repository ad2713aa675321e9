using System.Diagnostics;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// One round: makes a tree of the standby equal to the home, while the instance runs and then once more while it stands still for a moment. What has changed is found by the time of
/// change of each file, which no program can set.
/// </summary>
/// <param name="driver">Runs programs; null for children of this daemon.</param>
/// <param name="folder">Of the standby.</param>
/// <param name="source">The node that has the home.</param>
/// <param name="progress">How far copies are.</param>
/// <param name="clock">The cluster's time, in milliseconds.</param>
/// <param name="longest">For how long the instance may stand still.</param>
internal sealed class StandbyRound(IDriver? driver, StandbyFolder folder, IHomeSource source, CopyProgress progress, Func<long> clock, TimeSpan longest)
{
    /// <summary>Copies while the instance runs: the last one shall take no longer than <see cref="Short"/>, so that little is left.</summary>
    private const int Most = 6;

    /// <summary>Copies of a home with many files, until one finds it at rest.</summary>
    private const int MostLooks = 3;

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(2);

    /// <summary>A lost connection is for the next round.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>After it a copy that hangs begins anew: rsync may have opened a named pipe that took the place of a file, and nobody writes to that.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(20);

    /// <summary>Until the other node has said how it ended.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    private readonly StandbyFiles _files = new(driver, folder, source);

    /// <summary>Told what people should know.</summary>
    public Action<string> Say { get; init; } = _ => { };

    /// <summary>Whether the other tree becomes the whole one though nothing has changed.</summary>
    public bool IsAsked { get; init; }

    /// <summary>The instance's history, read before the round begins. The copy is stamped with its lineage and term.</summary>
    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>From how many bytes on a file is large.</summary>
    public long Large { get; init; } = HotFiles.Large;

    /// <summary>From how many bytes in its list on a home has many files: about fifty thousand.</summary>
    public long Many { get; init; } = 4 << 20;

    /// <returns>The whole tree that is there now.</returns>
    /// <exception cref="WorkException">There is no newer copy; the one before is still whole.</exception>
    /// <exception cref="IOException">The same.</exception>
    public async Task<WholeTree> RunAsync(CancellationToken cancel)
    {
        await Task.Run(folder.Make, cancel).ConfigureAwait(false);
        var began = clock();
        await _files.ListAsync(cancel).ConfigureAwait(false);
        if (!IsAsked && folder.Whole is { } whole && _files.AreAsIn(whole.Tree))
        {
            // Nothing has changed since, so the home was the same when the list was begun.
            return Note(whole with { MomentMs = began, HeldMs = 0 });
        }

        if (await Task.Run(() => folder.PutReplacedAside(DateTimeOffset.FromUnixTimeMilliseconds(began + CopyPolicy.DefaultRetentionMs), CopyRoom.IsThereFor), cancel).ConfigureAwait(false) is { } aside)
        {
            Say($"the instance has other data now; what its standby had before that is in {aside} for a day");
        }

        var tree = folder.Next;
        return await new StandbySpace(folder, source).RunAsync(tree, () => UpdateAsync(tree, cancel), cancel);
    }

    private async Task<WholeTree> UpdateAsync(string tree, CancellationToken cancel)
    {
        await _files.BeginAsync(tree, cancel).ConfigureAwait(false);
        await CopyAsync(tree, cancel).ConfigureAwait(false);
        return await FindRestAsync(tree, cancel).ConfigureAwait(false) ?? await HoldAsync(tree, cancel).ConfigureAwait(false);
    }

    private async Task CopyAsync(string tree, CancellationToken cancel)
    {
        for (var number = 1; ; number++)
        {
            var passed = Stopwatch.GetTimestamp();
            await _files.MarkAsync(tree, cancel).ConfigureAwait(false);
            await PassOf(tree).RunAsync(isLive: true, Patience, cancel).ConfigureAwait(false);
            await _files.KeepAsync(tree, cancel).ConfigureAwait(false);
            if (number == Most || Stopwatch.GetElapsedTime(passed) < Short || HotFiles.AreIn(folder.TreeOf(tree), _files.Changing, Large))
            {
                return;
            }

            await _files.ListAsync(cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// A look at very many files takes longer than an instance may stand still, but such a home mostly rests. What is the same in the looks before and after a copy did not change between them. So that
    /// copy is of one moment, although nothing stood still.
    /// </summary>
    /// <returns>Null when it has few files, or did not rest.</returns>
    private async Task<WholeTree?> FindRestAsync(string tree, CancellationToken cancel)
    {
        if (_files.ListBytes < Many)
        {
            return null;
        }

        var moment = clock();
        await _files.ListAsync(cancel).ConfigureAwait(false);
        for (var number = 1; number <= MostLooks; number++)
        {
            await _files.MarkAsync(tree, cancel).ConfigureAwait(false);
            await PassOf(tree).RunAsync(isLive: true, Patience, cancel).ConfigureAwait(false);
            await _files.KeepAsync(tree, cancel).ConfigureAwait(false);
            var next = clock();
            await _files.ListAsync(cancel).ConfigureAwait(false);
            if (_files.AreAsCopied())
            {
                return await FinishAsync(new WholeTree(tree, moment, 0), cancel).ConfigureAwait(false);
            }

            moment = next;
        }

        return null;
    }

    private async Task<WholeTree> FinishAsync(WholeTree whole, CancellationToken cancel)
    {
        await _files.CheckAsync(whole.Tree, cancel);
        await Task.Run(() => DurableFile.FlushAll(folder.TreeOf(whole.Tree)), cancel).ConfigureAwait(false);
        _files.Finish(whole.Tree);
        return Note(whole);
    }

    /// <summary>What was acknowledged before the moment is in the copy: programs stand still only after it.</summary>
    private async Task<WholeTree> HoldAsync(string tree, CancellationToken cancel)
    {
        await using var hot = await HotFiles.BeginAsync(source, folder.TreeOf(tree), _files.Changing, Large, cancel).ConfigureAwait(false);
        var moment = clock();
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        life.CancelAfter(longest + Margin);
        try
        {
            var heldMs = await CopyHeldAsync(tree, hot, life.Token).ConfigureAwait(false);
            return await FinishAsync(new WholeTree(tree, moment, heldMs), cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new WorkException($"the last changes could not be copied within {JobText.Time(longest)}, for which it stands still at most ({SettingRule.HoldMs.Key})");
        }
    }

    private async Task<int> CopyHeldAsync(string tree, HotFiles? hot, CancellationToken cancel)
    {
        var held = await HeldHome.BeginAsync(source, _files.Listed, cancel).ConfigureAwait(false);
        try
        {
            await _files.MarkAsync(tree, cancel).ConfigureAwait(false);
            await (hot?.UpdateAsync(_files.Marked, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
            await PassOf(tree).RunAsync(isLive: false, TimeSpan.Zero, cancel).ConfigureAwait(false);
        }
        catch
        {
            await held.AbandonAsync().ConfigureAwait(false);
            throw;
        }

        return await held.EndAsync().ConfigureAwait(false);
    }

    private CopyPass PassOf(string tree) => new(driver, new HomeCopy(Rsync.Find("this node"), folder.TreeOf(tree)) { Only = _files.Only, Patience = Silence }, progress, source);

    private WholeTree Note(WholeTree whole)
    {
        var stamped = whole with { Lineage = History.Lineage, Term = History.StandbyTerm };
        folder.Note(stamped);
        return stamped;
    }
}
