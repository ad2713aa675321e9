using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Agent.Measuring;

/// <summary>
/// Monitors the data folder's disk while the daemon runs. Refills the reserve, and reports when the disk is low on space or slow
/// (M14).
/// </summary>
internal sealed class DiskWatch(NodeHost host)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SlowFlush = TimeSpan.FromSeconds(1);
    private const int SlowFlushes = 3;
    private static readonly TimeSpan CountPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan UseIsFresh = TimeSpan.FromMinutes(10);

    private readonly DiskUse _use = new(new AgentPaths(Path.GetFullPath(host.Folder.Path)));
    private readonly long _began = Stopwatch.GetTimestamp();
    private DiskRoom _room = DiskRoom.Unknown;
    private (string Text, TimeSpan At)? _taken;
    private Task<string>? _counting;
    private string _refusal = "";

    /// <summary>Each check has its own thread, because a disk that hangs must not block a thread of the pool.</summary>
    public PeriodicTask Periodic => new(
        "disk monitoring", Pace, _ => Task.Factory.StartNew(Look, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));

    private string Name => host.Session?.NodeName ?? host.Options.Name;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_began);

    private void Look()
    {
        try
        {
            Reserve.Own?.Fill();
            _room = _room.Then(FileSystem.SpaceOf(host.Folder.Path), Now);
            Tell(Trouble());
            _refusal = "";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or Store.StoreException)
        {
            host.Logger.Log(failure.Message == _refusal ? LogLevel.Debug : LogLevel.Warning, "The disk of {Folder} cannot be checked: {Reason}", host.Folder.Path, failure.Message);
            _refusal = failure.Message;
        }
    }

    private void Tell(NodeTrouble? trouble)
    {
        if (trouble?.Kind != host.Trouble?.Kind)
        {
            host.Logger.Log(trouble is null ? LogLevel.Information : LogLevel.Warning, "{Trouble}", trouble?.Text ?? $"The disk of {Name} is healthy again.");
        }

        host.Trouble = trouble;
    }

    private NodeTrouble? Trouble()
    {
        // With a quota or a small disk, the log may fail to create a file although much space seems free.
        if (_room.Kind != TroubleKind.DiskFull && (host.Session as MemberSession)?.Runner.LogRefusal is { } refusal)
        {
            return new(TroubleKind.DiskFull, $"The disk of {Name} is full for the node's log: {refusal} The node then resumes automatically.");
        }

        if (_room.Kind == TroubleKind.None)
        {
            _taken = null;
            return Slow();
        }

        return _room.Trouble(Name, Taken());
    }

    /// <summary>
    /// Scanning all files may take minutes, so it runs in the background. It must not delay a leader's handover or the refilling
    /// of the reserve.
    /// </summary>
    private string Taken()
    {
        if (_taken is { } known && Now - known.At <= UseIsFresh)
        {
            return known.Text;
        }

        var (used, backups) = (_room.Space.Bytes - _room.Space.FreeBytes, Backups());
        var counting = _counting ??= Task.Factory.StartNew(() => _use.Describe(used, backups), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        if (Task.WaitAny([counting], CountPatience) < 0)
        {
            return _taken?.Text ?? "not counted yet";
        }

        _counting = null;
        var text = counting.GetAwaiter().GetResult();
        _taken = (text, Now);
        return text;
    }

    /// <summary>Reports a slow disk if all recent flushes were slow, or the current flush is hanging.</summary>
    private NodeTrouble? Slow()
    {
        var took = TimeSpan.Zero;
        if ((host.Session as MemberSession)?.Runner is { } runner)
        {
            took = runner.DiskSilence > SlowFlush ? runner.DiskSilence : TimeSpan.FromMilliseconds(runner.FlushSamples.Fastest(SlowFlushes));
        }

        return took < SlowFlush ? null : new(TroubleKind.DiskSlow, $"The disk of {Name} is slow: a small write took {Age.Of((long)took.TotalMilliseconds)}. The node leads only if no other voter can. Check the kernel log for a failing disk, and check what else uses the disk.");
    }

    /// <summary>Returns the backup folder if it is on this node, and otherwise an empty string.</summary>
    private string Backups()
    {
        var to = host.Session is { } session ? BackupSettings.Of(session.Store.Read().State.Vars).To : "";
        if (to.StartsWith('/'))
        {
            return to;
        }

        return to.Split(':', 2) is [var node, ['/', ..] folder] && node == host.Session!.NodeName ? folder : "";
    }
}
