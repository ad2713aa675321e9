using System.Diagnostics;
using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Receiver;

/// <summary>The last state that a standby's tree had in common with a sender's, and the changes since then.</summary>
internal sealed class CommonState(StandbyStore store)
{
    /// <summary>A move hands a folder from its sender to the receiver within this time.</summary>
    private const long HandoverNs = 30_000_000_000;

    /// <summary>The search for edits must not delay the protection of a large project after each move.</summary>
    private static readonly TimeSpan HandoverSearchTime = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="Control.ReceiverRequest.ChangeLog"/>
    public string? LogPath { get; set; }

    /// <inheritdoc cref="StreamPlace.Intents"/>
    public long Intents { get; set; } = StreamPlace.UnknownIntents;

    /// <summary>The state of the tree and the journal. Its stream is 0 if they may differ from that state.</summary>
    public StreamPlace Place =>
        new(store.State is { IsComplete: true, StandbyId.Length: > 0 } state ? state.Stream : 0, store.Position, Intents);

    private ChangeLogFile? Log => LogPath is null ? null : new ChangeLogFile(LogPath, store.Tree);

    /// <summary>Returns what a former home has changed since the given state, or null if that is unknown.</summary>
    public ChangeSet? ChangesSince(StreamPlace origin)
    {
        var isUntouched = store.State is { Stream: 0, Applied.Position: 0 };
        if (!isUntouched || Log?.Read() is not { } history)
        {
            return null;
        }

        // No sender has seen what other programs have done since.
        var isJustUnmounted = history.Periods[^1] is { End: not null } last && ChangeLogFile.Now - last.Deadline < HandoverNs;
        history.Begin(stream: -1, now: long.MaxValue, deadline: long.MaxValue);
        var changes = history.Since(origin, running: -1);
        if (changes is not null)
        {
            AddFoldersOfEdits(changes, isJustUnmounted ? HandoverSearchTime : TimeSpan.MaxValue);
        }

        return changes;
    }

    /// <summary>Called before a catch-up changes the tree.</summary>
    public void DeleteLog()
    {
        if (File.Exists(LogPath))
        {
            Log!.Delete();
        }
    }

    /// <summary>Begins the log of a promoted tree.</summary>
    public void StoreOrigin(StreamPlace origin)
    {
        if (origin.Stream != 0 && Log is { } log)
        {
            log.Write(log.Encode(ChangeHistory.ForPromotion(origin, ChangeLogFile.Now)));
            log.Close();
        }
    }

    /// <summary>No record leads a catch-up to a file that was changed without a sender, but its time of change shows it.</summary>
    private void AddFoldersOfEdits(ChangeSet changes, TimeSpan timeout)
    {
        var watch = Stopwatch.StartNew();
        var folders = new Stack<(string Path, ulong[] Inodes)>([("", [])]);
        try
        {
            while (watch.Elapsed < timeout && folders.TryPop(out var next))
            {
                using var folder = store.Tree.OpenFolder(next.Path);
                var hasEdit = false;
                foreach (var name in folder.Names())
                {
                    var status = folder.Find(name) ?? throw new PosixException(Errno.NoEntry, "stat");
                    hasEdit |= changes.IsChangedInGap(status) || status.Changed.TotalNanoseconds >= changes.BornFrom;
                    if (status.Type == FileType.Folder)
                    {
                        folders.Push((TreePath.Join(next.Path, name), [.. next.Inodes, status.Inode]));
                    }
                }

                Array.ForEach(hasEdit ? next.Inodes : [], inode => changes.Add(inode, 0, long.MaxValue));
            }
        }
        catch (PosixException failure)
        {
            MirrorLog.Write($"All folders of {store.Path} are compared, because one could not be searched: {failure.Message}.");
            changes.Add(ChangeSet.AllFolders, 0, long.MaxValue);
        }
    }
}
