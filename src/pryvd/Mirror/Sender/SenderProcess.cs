using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Fuse;
using Pryvd.Mirror.Gate;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Mounts a file system over one data folder, and streams its changes until it is unmounted.</summary>
internal sealed class SenderProcess
{
    private const int BusyIntervalMs = 100;
    private const int IdleIntervalMs = 1_000;
    private const int QuietMs = 500;
    private const int LastFlushTimeoutMs = 5_000;

    /// <summary>A daemon asks for the status every two seconds.</summary>
    private const int DaemonTimeoutMs = 5_000;

    private readonly Lock _configuring = new();
    private readonly FuseMount _mount;
    private readonly Outbox _outbox = new(
        (BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue) | 1
    );
    private readonly StandbyConnector _connector;
    private readonly ProjectGate _gate;
    private readonly GapCheck _gaps;
    private readonly FuseServer _server;
    private readonly NodeTable _nodes;
    private readonly Lock _finishing = new();
    private long _requestedAtMs;

    /// <summary>The last time of the file system at which the folder could be reached only through the mount.</summary>
    private long _mountedUntil = ChangeLogFile.Now;

    private bool _isFinished;

    private SenderProcess(string folder, ChangeLogOptions options)
    {
        FuseMount.RemoveDead(folder);
        var root = Descriptor.OpenPath(folder, Posix.Folder);
        var log = new ChangeLog(root, _outbox, options);
        var nodes = _nodes = new NodeTable(root) { Log = log };
        _mount = FuseMount.Over(folder, root.StatDisk());
        _gate = new ProjectGate(_outbox);
        _server = new FuseServer(_mount, nodes, _outbox, _gate);
        _gaps = new GapCheck(root, log, _outbox);
        _connector = new StandbyConnector(nodes, _outbox, _gaps, new ScrubRepair(nodes, _outbox, _mount));
    }

    /// <param name="history">After a promotion, the work folder that the tree had as a standby.</param>
    public static void Run(string folder, string socketPath, string? history, ChangeLogOptions options)
    {
        var control = new ControlServer(socketPath);
        PrepareThreads();
        var sender = new SenderProcess(folder, options);
        using var termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            // Exiting now would fail the last writes of a service that has got the same signal, and leave a dead mount.
            signal.Cancel = true;
            Threads.Start("unmount", sender.UnmountWhenUnused);
        });

        // The writeback thread keeps a copy of each earlier descriptor, which would keep the history's lock and its space.
        sender._mount.StartWriteback();
        sender._nodes.Undo = history is null ? null : UndoWriter.TryStart(sender._nodes.Root.File!, history);
        sender._server.Start();
        Threads.Start("gaps", sender._gaps.Run);
        Threads.Start("connect", sender._connector.Run);
        Threads.Start("changes", sender._nodes.Log.Run);
        RegularFlush.Start(sender._nodes, sender._outbox, sender._server.Unmounted);
        control.Start(sender.Serve);
        IdleMemory.Start(() => sender._outbox.End, sender._outbox.DropSpares);
        while (!sender._server.Unmounted.Wait(sender._outbox.Tick(Caller.IsKilled) ? BusyIntervalMs : IdleIntervalMs))
        {
            sender.NoteMount();
        }

        sender.Finish();
    }

    /// <summary>Threads that start later inherit these settings.</summary>
    private static void PrepareThreads()
    {
        const int setSecureBits = 28;
        const int noSetuidFixup = 4;
        const int setIoFlusher = 57;

        // The kernel has checked the caller's permissions, so a thread keeps root's capabilities while it acts as that user.
        Posix.Check(Posix.prctl(setSecureBits, noSetuidFixup, 0, 0, 0), "prctl");
        _ = Posix.umask(0);

        // Under memory pressure, this process must not wait for the writeback of its own mount.
        if (Posix.prctl(setIoFlusher, 1, 0, 0, 0) != 0)
        {
            MirrorLog.Write($"PR_SET_IO_FLUSHER is not available ({Posix.LastError}), so writes may stall when memory is short.");
        }

        Caller.ObeyLimits();
    }

    /// <summary>
    /// A service without open files could go on writing to the plain folder. The standby therefore leaves sync first, unless the
    /// daemon has stopped, as it has at a removal or a shutdown.
    /// </summary>
    private void UnmountWhenUnused()
    {
        MirrorLog.Write("The mirror was asked to end. It unmounts the folder as soon as no program uses it.");
        for (long seen = -1; !_server.Unmounted.Wait(QuietMs); )
        {
            var end = _outbox.End;
            PrepareUnmount();
            var hasDaemon = Environment.TickCount64 - Volatile.Read(ref _requestedAtMs) < DaemonTimeoutMs;
            if (end == seen && !_mount.IsBoundElsewhere() && (_outbox.LeaveSync() || !hasDaemon) && _mount.TryUnmount())
            {
                _server.Unmounted.Set();
            }

            seen = end;
        }
    }

    private void NoteMount()
    {
        var now = ChangeLogFile.Now;
        if (_mount.IsInPlace)
        {
            Volatile.Write(ref _mountedUntil, now);
        }
    }

    /// <summary>The times of files lag by a few milliseconds. A change after the unmount must get a later one than the mount's last.</summary>
    private void PrepareUnmount()
    {
        NoteMount();
        var mountedUntil = Volatile.Read(ref _mountedUntil);
        SpinWait.SpinUntil(() => Posix.FileTimeNs > mountedUntil, QuietMs);
    }

    /// <summary>Flushes the end of the stream on both disks, so that either copy can continue from it without a comparison.</summary>
    private void Finish()
    {
        using var finishing = _finishing.EnterScope();
        if (_isFinished)
        {
            return;
        }

        _isFinished = true;
        _nodes.Log.StopChanges();
        _nodes.Undo?.Stop();
        var position = _outbox.RequestFlush(isAwaited: true);
        _nodes.Log.Close(position, Volatile.Read(ref _mountedUntil));
        SpinWait.SpinUntil(
            () => _outbox.Phase is null or ReceiverPhase.CatchingUp || _outbox.Confirmed >= position,
            LastFlushTimeoutMs
        );
    }

    private void Serve(ControlConnection connection)
    {
        while (connection.Read(ControlJson.Default.SenderRequest) is { } request)
        {
            Volatile.Write(ref _requestedAtMs, Environment.TickCount64);
            if (request.Unmount)
            {
                PrepareUnmount();
                _mount.Unmount();
                Finish();
                Environment.Exit(0);
            }

            Configure(request);
            if (request.Gate is { } order)
            {
                _gate.Apply(order);
            }

            if (request.PassesGate)
            {
                _gate.Pass();
            }

            if (request.WaitMs > 0 && _outbox.HasRequest.Reset() && _outbox.NextRequest() is null)
            {
                _outbox.HasRequest.WaitOne(request.WaitMs);
            }

            var status = new SenderStatus(_outbox.Stream, _outbox.NextRequest(), _outbox.Phase, _connector.Error)
            {
                DistantMs = _outbox.DistantMs,
                Progress = _outbox.Progress,
                GateError = _gate.Error,
                Waits = _gate.Waits,
            };
            connection.Write(status, ControlJson.Default.SenderStatus);
        }
    }

    /// <summary>A previous standby is disconnected first, so that it never counts as in sync under the record of the next.</summary>
    private void Configure(SenderRequest request)
    {
        lock (_configuring)
        {
            if (request.Record is { } record)
            {
                var target = request.Target ?? _connector.Target;
                var next = target?.StandbyId == request.StandbyId ? target : null;
                _connector.SetTarget(next == _connector.Target ? next : null);
                _outbox.SetRecord(record);
                _connector.SetTarget(next);
            }
        }
    }
}
