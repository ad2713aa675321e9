using System.Collections.Concurrent;
using System.Globalization;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Fuse;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>
/// The read-only mount with a folder for each open view. All views share it, because restic stores all folders again when their
/// device number has changed.
/// </summary>
internal sealed class ViewMount(string folder)
{
    public const string FolderName = "views";

    private const int ThreadCount = 4;
    private const long IdleTimeoutMs = 60_000;
    private const ulong RootNode = 1;
    private const ushort RootMode = (ushort)((uint)FileType.Folder | FolderCalls.PrivateFolder);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<uint, View> _views = new();
    private FuseMount? _mount;
    private uint _lastNumber;
    private long _usedAtMs;

    /// <summary>Takes over the reader.</summary>
    public View Open(PointReader reader)
    {
        lock (_gate)
        {
            var view = new View(++_lastNumber, reader);
            try
            {
                view.Check();
                if (_mount?.IsInPlace != true)
                {
                    _mount = Mount();
                }
            }
            catch
            {
                view.Dispose();
                throw;
            }

            return _views[view.Number] = view;
        }
    }

    public string PathOf(View view) => $"{folder}/{view.Number}";

    public void Close(View view)
    {
        view.Dispose();
        lock (_gate)
        {
            _views.TryRemove(view.Number, out _);
            _usedAtMs = Environment.TickCount64;
        }
    }

    /// <summary>A killed process leaves a dead mount, so there is none while no view is needed.</summary>
    public void UnmountIfIdle()
    {
        lock (_gate)
        {
            if (_views.IsEmpty && Environment.TickCount64 - _usedAtMs >= IdleTimeoutMs)
            {
                Unmount();
            }
        }
    }

    public void Unmount()
    {
        lock (_gate)
        {
            if (_mount?.IsInPlace == true)
            {
                _mount.Unmount();
            }

            _mount = null;
        }
    }

    private FuseMount Mount()
    {
        Directory.CreateDirectory(folder);
        var mount = FuseMount.ForViews(folder);
        var threads = ThreadCount;
        for (var count = 0; count < ThreadCount; count++)
        {
            Threads.Start("view", () =>
            {
                Serve(mount);
                if (Interlocked.Decrement(ref threads) == 0)
                {
                    lock (_gate)
                    {
                        _mount = _mount == mount ? null : _mount;
                        mount.CloseDevice();
                    }
                }
            });
        }

        return mount;
    }

    private unsafe void Serve(FuseMount mount)
    {
        // The kernel wants space for the largest write, although it sends none.
        const int bufferBytes = FuseMount.MaxTransferBytes + 4_096;
        var request = Posix.MapMemory(bufferBytes);
        var reply = new ByteWriter();
        try
        {
            while (mount.Receive(request, bufferBytes) is > 0 and var length)
            {
                var body = new ByteReader(new ReadOnlySpan<byte>(request, length));
                var header = body.Read<InHeader>();
                reply.Clear().Extend(FuseMount.HeaderBytes);
                if (Handle(header, body, reply) is { } error)
                {
                    mount.Reply(header.Unique, error, reply.Written);
                }
            }
        }
        catch (PosixException failure)
        {
            MirrorLog.Write($"The mount of the views has ended: {failure.Message}.");
        }

        _ = Posix.munmap(request, bufferBytes);
    }

    /// <returns>Null for a request that has no reply.</returns>
    private Errno? Handle(InHeader header, ByteReader body, ByteWriter reply)
    {
        switch (header.Opcode)
        {
            case Opcode.Init:
                const InitFlags wanted =
                    InitFlags.AsyncRead
                    | InitFlags.ParallelDirOps
                    | InitFlags.PosixAcl
                    | InitFlags.MaxPages
                    | InitFlags.CacheSymlinks;
                var kernel = body.Read<InitIn>();
                reply.WriteInit(kernel, kernel.Flags & wanted, maxBackgroundRequests: ThreadCount - 1);
                return Errno.None;
            case Opcode.Forget:
                Forget(header.Node, body.Read<ulong>());
                return null;
            case Opcode.BatchForget:
                for (var count = (uint)body.Read<ulong>(); count > 0; count--)
                {
                    Forget(body.Read<ulong>(), body.Read<ulong>());
                }

                return null;
            case Opcode.StatFs:
                reply.WriteDisk(
                    new DiskStatus
                    {
                        BlockSize = 4_096,
                        FragmentSize = 4_096,
                        MaxNameLength = 255,
                    }
                );
                return Errno.None;
            case Opcode.Ioctl:
                return Errno.NotTerminal;
            case Opcode.GetAttr when header.Node == RootNode:
                reply.WriteAttributes(
                    new FileStatus
                    {
                        Inode = RootNode,
                        Mode = RootMode,
                        Links = 1,
                    }
                );
                return Errno.None;
            case Opcode.Lookup when header.Node == RootNode:
                var isNumber = uint.TryParse(body.ReadName(), CultureInfo.InvariantCulture, out var number);
                return isNumber && _views.TryGetValue(number, out var named) ? named.Handle(header, body, reply) : Errno.NoEntry;
            case Opcode.ReadDir when header.Node == RootNode:
                return Errno.None;
            case Opcode.GetXattr or Opcode.ListXattr when header.Node == RootNode:
                return Errno.NoData;
            case Opcode.Lookup
            or Opcode.GetAttr
            or Opcode.ReadLink
            or Opcode.Read
            or Opcode.ReadDir
            or Opcode.Lseek
            or Opcode.GetXattr
            or Opcode.ListXattr:
                return _views.GetValueOrDefault(View.NumberOf(header.Node))?.Handle(header, body, reply) ?? Errno.InputOutput;
            default:
                // After this answer, the kernel opens and closes files without asking.
                return Errno.NotImplemented;
        }
    }

    private void Forget(ulong node, ulong count) => _views.GetValueOrDefault(View.NumberOf(node))?.Forget(node, count);
}
