using System.Diagnostics;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Looks for files that were changed while no sender ran. No record leads a catch-up to them, but their time of change shows them.
/// A large tree is checked after the standby is in sync, so that the check does not delay the protection.
/// </summary>
internal sealed class GapCheck(Descriptor root, ChangeLog log, Outbox outbox)
{
    private static readonly TimeSpan FirstPart = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    /// <summary>Set when a catch-up may begin.</summary>
    public ManualResetEventSlim FirstPartDone { get; } = new(initialState: false, spinCount: 0);

    public void Run()
    {
        var watch = Stopwatch.StartNew();
        var folders = new Stack<string>([""]);
        while (log.HasUncheckedGaps && folders.TryPop(out var path))
        {
            Check(path, folders);
            if (!FirstPartDone.IsSet && watch.Elapsed > FirstPart)
            {
                MirrorLog.Write("The check for changes behind the mount continues in the background.");
                FirstPartDone.Set();
                outbox.HasBeenReady.Wait(MaxPause);
            }
        }

        log.EndGapCheck();
        if (FirstPartDone.IsSet)
        {
            MirrorLog.Write("The check for changes behind the mount is complete.");
        }

        FirstPartDone.Set();
    }

    private void Check(string path, Stack<string> folders)
    {
        try
        {
            using var folder = root.OpenFolder(path);
            foreach (var name in folder.Names())
            {
                if (folder.Find(name) is not { } status)
                {
                    continue;
                }

                log.CheckForGap(status, isInRoot: path.Length == 0);
                if (status.Type == FileType.Folder)
                {
                    folders.Push(TreePath.Join(path, name));
                }
            }
        }
        catch (PosixException)
        {
            // The service has moved the folder, or the disk fails. The scrub covers both.
        }
    }
}
