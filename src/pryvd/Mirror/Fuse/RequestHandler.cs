using System.Text;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Gate;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Fuse;

/// <summary>
/// Decodes and answers the requests of one thread. The kernel checks permissions and handles locks. It stops sending the requests
/// that are not implemented here, which include those for opening a file.
/// </summary>
internal sealed class RequestHandler
{
    private const int FullDiskRetryMs = 100;

    /// <summary>A program cannot exit or flush while the writeback of its pages is being retried.</summary>
    private const int FullDiskTimeoutMs = 30_000;

    private readonly FuseServer _server;
    private readonly FuseMount _mount;
    private readonly NodeTable _nodes;
    private readonly Outbox _outbox;
    private readonly ProjectGate _gate;
    private readonly NameOperations _names;
    private readonly ContentOperations _content;
    private readonly ByteWriter _reply = new();
    private InHeader _header;

    public RequestHandler(FuseServer server, FuseMount mount, NodeTable nodes, Outbox outbox, ProjectGate gate)
    {
        (_server, _mount, _nodes, _outbox, _gate) = (server, mount, nodes, outbox, gate);
        _names = new NameOperations(nodes, outbox);
        _content = new ContentOperations(nodes, _names);
    }

    private Node Node => _nodes[_header.Node];

    private Caller Caller => new(_header.User, _header.Group, _header.Thread);

    private bool IsBehindGate => _outbox.Coverage == Coverage.Full && _gate.Contains(_header.Thread);

    /// <param name="readReply">The buffer for data that is read. It overlaps the request.</param>
    public void Handle(ReadOnlySpan<byte> request, Span<byte> readReply)
    {
        var body = new ByteReader(request);
        _header = body.Read<InHeader>();
        _reply.Clear().Extend(FuseMount.HeaderBytes);
        try
        {
            Dispatch(body, readReply);
        }
        catch (PosixException failure)
        {
            Reply(failure.Error);
        }
    }

    private void Dispatch(ByteReader body, Span<byte> readReply)
    {
        switch (_header.Opcode)
        {
            case Opcode.Init:
                Init(body.Read<InitIn>());
                break;
            case Opcode.Lookup:
                var found = _nodes.Lookup(Node, body.ReadName(), references: 1, out var status);

                // A file that the kernel knows already may be changed while this answer is on its way.
                _reply.WriteEntry(found?.Number ?? 0, status, cachesAttributes: found?.Lookups is null or 1);
                Reply();
                break;
            case Opcode.Forget:
                _names.Forget(Node, body.Read<ulong>());
                break;
            case Opcode.BatchForget:
                for (var count = (uint)body.Read<ulong>(); count > 0; count--)
                {
                    _names.Forget(_nodes[body.Read<ulong>()], body.Read<ulong>());
                }

                break;
            case Opcode.Read:
                var read = body.Read<TransferIn>();
                var length = _content.Read(Node, readReply.Slice(FuseMount.HeaderBytes, read.Size), read.Offset, read.IsDirect);
                _mount.Reply(_header.Unique, Errno.None, readReply[..(FuseMount.HeaderBytes + length)]);
                break;
            case Opcode.Write:
                Write(body.Read<TransferIn>(), body.Rest);
                break;
            case Opcode.Fsync or Opcode.FsyncDir when _nodes.IsOnDisk(Node):
                Flush(static _ => { });
                break;
            case Opcode.Fsync or Opcode.FsyncDir:
                Flush(body.Read<FsyncIn>().IsDataOnly ? static file => file.FlushData() : static file => file.Flush());
                break;
            case Opcode.SyncFs when _header.Thread != _mount.WritebackThread:
                Flush(FlushDisk);
                break;
            case Opcode.Flush:
                ReplyAfter(WaitFor.Receipt, Node.ChangedAt);
                break;
            case Opcode.Ioctl:
                // Many runtimes ask for each file whether it is a terminal, which is too frequent for an exception.
                Reply(Errno.NotTerminal);
                break;
            case Opcode.OpenDir:
                // Without this answer, all readers of a folder share one cached listing, which mixes their different states.
                _reply.WriteOpened(keepsCache: false);
                Reply();
                break;
            case Opcode.Release or Opcode.ReleaseDir or Opcode.SyncFs or Opcode.Destroy:
                Reply();
                break;
            case Opcode.GetAttr
            or Opcode.Statx
            or Opcode.ReadLink
            or Opcode.ReadDir
            or Opcode.StatFs
            or Opcode.Lseek
            or Opcode.GetXattr
            or Opcode.ListXattr:
                Reply(Query(body, readReply));
                break;
            case Opcode.Rename or Opcode.Rename2 or Opcode.Link:
                // Programs publish a finished upload this way, so it is as safe as closing the file.
                Modify(body);
                ReplyAfter(WaitFor.Receipt, _outbox.End);
                break;
            default:
                Modify(body);
                ReplyAfter(WaitFor.Progress, _outbox.End);
                break;
        }
    }

    private void Init(InitIn kernel)
    {
        if (!kernel.Flags.HasFlag(InitFlags.NoOpenDirSupport))
        {
            MirrorLog.Write("The mirror needs Linux 5.1 or later.");
            _mount.Unmount();
            throw new PosixException(Errno.NotSupported, "mount");
        }

        _server.Features = kernel.Flags & Enum.GetValues<InitFlags>().Aggregate((all, flag) => all | flag);
        _reply.WriteInit(kernel, _server.Features, FuseServer.MaxBackgroundRequests);
        Reply();
    }

    private Errno Query(ByteReader body, Span<byte> buffer)
    {
        using var file = _nodes.Open(Node);
        switch (_header.Opcode)
        {
            case Opcode.GetAttr:
                AttributeCache.AddReader(Node, _header.Thread);
                _reply.WriteAttributes(Node.WithoutTrash(file.Stat()));
                break;
            case Opcode.Statx:
                AttributeCache.AddReader(Node, _header.Thread);
                _reply.WriteStatus(Node.WithoutTrash(file.StatWithBirthTime()));
                break;
            case Opcode.ReadLink:
                _reply.WriteRaw(Encoding.Latin1.GetBytes(Node.Kind.Target));
                break;
            case Opcode.StatFs:
                _reply.WriteDisk(file.StatDisk());
                break;
            case Opcode.Lseek:
                var seek = body.Read<LseekIn>();
                _reply.Write(Posix.Check(Posix.lseek(file.Number, seek.Offset, seek.Whence), "seek"));
                break;
            case Opcode.ReadDir:
                var read = body.Read<TransferIn>();
                using (var listing = file.Reopen(Posix.Folder))
                {
                    Posix.Check(Posix.lseek(listing.Number, read.Offset, whence: 0), "seek");
                    _reply.WriteFolderEntries(listing.ReadEntries(buffer[..read.Size]), read.Size);
                }

                break;
            case Opcode.GetXattr:
                return _reply.WriteValue(body.Read<GetXattrIn>().Size, file.GetAttribute(body.ReadName()));
            case Opcode.ListXattr:
                return _reply.WriteValue(body.Read<GetXattrIn>().Size, ListAttributes(file));
        }

        return Errno.None;
    }

    private byte[] ListAttributes(Descriptor file)
    {
        var visible = file.AttributeNames()
            .Where(name => name != BirthTime.AttributeName)
            .Where(name => !name.StartsWith("trusted.", StringComparison.Ordinal) || Caller.Has(Capability.Administer));
        return [.. visible.SelectMany(Posix.Name)];
    }

    private void Modify(ByteReader body)
    {
        Caller.Assume();
        try
        {
            Change(body);
            AfterChange(Node);
        }
        catch (PosixException failure) when (failure.Error != Errno.NotImplemented)
        {
            // The kernel assumes that a failed call has changed nothing, but a fallocate keeps what it has allocated.
            _mount.InvalidateAttributes(_header.Node);
            throw;
        }
    }

    private void AfterChange(Node node) => AttributeCache.AfterChange(_mount, node, _header.Thread);

    private void Change(ByteReader body)
    {
        switch (_header.Opcode)
        {
            case Opcode.Create or Opcode.TmpFile:
                var create = body.Read<CreateIn>();
                Create(
                    _header.Opcode == Opcode.Create ? body.ReadName() : null,
                    new FileKind(FileType.Regular),
                    create.Mode,
                    create.Umask
                );
                _reply.WriteOpened(keepsCache: true);
                break;
            case Opcode.MkNod:
                var special = body.Read<MkNodIn>();
                Create(
                    body.ReadName(),
                    new FileKind((FileType)(special.Mode & FileStatus.TypeMask), special.Device),
                    special.Mode,
                    special.Umask
                );
                break;
            case Opcode.MkDir:
                var (mode, umask) = (body.Read<uint>(), body.Read<uint>());
                Create(body.ReadName(), new FileKind(FileType.Folder), mode, umask);
                break;
            case Opcode.Symlink:
                Create(body.ReadName(), new FileKind(FileType.Symlink, Target: body.ReadName()), mode: 0, umask: 0);
                break;
            case Opcode.Link:
                var linked = _nodes[body.Read<ulong>()];
                _reply.WriteEntry(linked.Number, _names.Link(linked, Node, body.ReadName()));
                break;
            case Opcode.Unlink or Opcode.RmDir:
                _names.Remove(Node, body.ReadName(), isFolder: _header.Opcode == Opcode.RmDir);
                break;
            case Opcode.Rename or Opcode.Rename2:
                var rename = _header.Opcode == Opcode.Rename2 ? body.Read<Rename2In>() : new Rename2In(body.Read<ulong>(), 0, 0);
                var newParent = _nodes[rename.NewParent];
                var (moved, other) = _names.Rename(Node, body.ReadName(), newParent, body.ReadName(), rename.Flags);
                Array.ForEach([newParent, moved, other ?? moved], AfterChange);
                break;
            case Opcode.Fallocate:
                var range = body.Read<FallocateIn>();
                _content.Allocate(Node, range.Mode, range.Offset, range.Length);
                break;
            case Opcode.SetAttr:
                SetAttributes(body.Read<SetAttrIn>());
                break;
            case Opcode.SetXattr:
                SetExtendedAttribute(body);
                break;
            case Opcode.RemoveXattr:
                var name = body.ReadName();
                _content.ChangeMetadata(Node, file => file.RemoveAttribute(name));
                break;
            default:
                throw new PosixException(Errno.NotImplemented, "request");
        }
    }

    private void Create(string? name, FileKind kind, uint mode, uint umask)
    {
        var node = _names.Create(Node, name, kind, mode, umask, out var status);

        // The kernel subtracts one link from a new O_TMPFILE.
        _reply.WriteEntry(node.Number, name is null ? status with { Links = 1 } : status);
    }

    private void SetAttributes(SetAttrIn request)
    {
        const uint unchanged = uint.MaxValue;
        if (FindUnchanged(request) is { } status)
        {
            _reply.WriteAttributes(Node.WithoutTrash(status));
            return;
        }

        if (Has(SetAttrFlags.Size))
        {
            _content.Resize(Node, request.Size);
        }

        _reply.WriteAttributes(Node.WithoutTrash(_content.ChangeMetadata(Node, Apply)));

        bool Has(SetAttrFlags flags) => (request.Valid & flags) != 0;

        void Apply(Descriptor file)
        {
            // An empty request stands for chown(-1, -1), or precedes a write to a setuid file.
            var setsOwner = Has(SetAttrFlags.User | SetAttrFlags.Group) || request.Valid == 0;
            var cleared = setsOwner || Has(SetAttrFlags.KillSetId) ? SetIdBits.ClearedBy(Caller, file.Stat()) : 0;
            if (request.Valid == 0 && cleared != 0 && !SetIdBits.MayClear(Caller, file.Stat(), _mount.Device))
            {
                throw new PosixException(Errno.NotPermitted, "chown");
            }

            if (setsOwner)
            {
                file.SetOwner(
                    Has(SetAttrFlags.User) ? request.User : unchanged,
                    Has(SetAttrFlags.Group) ? request.Group : unchanged
                );
            }

            if (Has(SetAttrFlags.Mode))
            {
                file.SetPermissions(request.Mode & FileStatus.PermissionMask);
            }

            SetIdBits.Clear(file, cleared);
            if (Has(SetAttrFlags.Accessed | SetAttrFlags.Modified))
            {
                file.SetTimes(
                    Has(SetAttrFlags.Accessed) ? new Timestamp(request.AccessedSeconds, request.AccessedNanoseconds) : null,
                    Has(SetAttrFlags.Modified) ? new Timestamp(request.ModifiedSeconds, request.ModifiedNanoseconds) : null
                );
            }
        }
    }

    /// <summary>
    /// Returns the file's status if the request only sets its present owner or mode. The entry scripts of many images do that with
    /// all files, and a change would cost a flush for each folder, and after a failover for each file.
    /// </summary>
    private FileStatus? FindUnchanged(SetAttrIn request)
    {
        const SetAttrFlags others = SetAttrFlags.Size | SetAttrFlags.Accessed | SetAttrFlags.Modified;
        if (request.Valid == 0 || Has(others))
        {
            return null;
        }

        using var file = _nodes.Open(Node);
        var status = file.Stat();
        var changes =
            (Has(SetAttrFlags.User) && request.User != status.User)
            || (Has(SetAttrFlags.Group) && request.Group != status.Group)
            || (Has(SetAttrFlags.Mode) && (request.Mode & FileStatus.PermissionMask) != status.Permissions)
            || SetIdBits.ClearedBy(Caller, status) != 0;
        return changes ? null : status;

        bool Has(SetAttrFlags flags) => (request.Valid & flags) != 0;
    }

    private void SetExtendedAttribute(ByteReader body)
    {
        var (size, flags) = (body.Read<int>(), body.Read<int>());
        var clearsSetGroupId = _server.Features.HasFlag(InitFlags.SetXattrExt) && (body.Read<ulong>() & 1) != 0;
        var (name, value) = (body.ReadName(), body.Take(size).ToArray());
        _content.ChangeMetadata(Node, file =>
        {
            file.SetAttribute(name, value, flags);
            SetIdBits.Clear(file, clearsSetGroupId ? SetIdBits.Group : 0);
        });
    }

    private void Write(TransferIn request, ReadOnlySpan<byte> data)
    {
        var node = Node;
        if (request.IsWriteback)
        {
            // A killed program waits for the writeback of its mapped pages, so a lagging standby must not delay that.
            WriteMappedPages(node, data, request.Offset);
            _reply.Write<long>(data.Length);
            ReplyAfter(WaitFor.Space, node.ChangedAt);
            return;
        }

        Caller.Assume();
        if (request.KillsSetId && SetIdBits.ClearedBy(Caller, Stat(node)) is not 0 and var cleared)
        {
            _content.ChangeMetadata(node, file => SetIdBits.Clear(file, cleared));
        }

        _reply.Write<long>(_content.Write(node, data, request.Offset, request.IsDirect));
        if (request.IsDirect)
        {
            // The write may be asynchronous, and its own thread may have read the attributes in the meantime.
            AttributeCache.AfterChange(_mount, node, thread: 0);
        }

        // The kernel follows other synchronous writes with an fsync, but not those that were submitted asynchronously.
        if (request is { IsDirect: true, IsSynchronous: true })
        {
            Flush(static file => file.FlushData());
            return;
        }

        ReplyAfter(WaitFor.Progress, node.ChangedAt);
    }

    /// <summary>The kernel forgets that a page was modified, whatever the answer is. A full disk therefore delays the answer.</summary>
    private void WriteMappedPages(Node node, ReadOnlySpan<byte> data, long offset)
    {
        // The request names no user, so the limits of the file's owner apply.
        var status = Stat(node);
        new Caller(status.User, status.Group, Thread: 0).Assume();
        var deadlineMs = Environment.TickCount64 + FullDiskTimeoutMs;
        for (var written = 0; written < data.Length; )
        {
            try
            {
                written += _content.Write(node, data[written..], offset + written, isDirect: false);
            }
            catch (PosixException failure) when (failure.Error is Errno.NoSpace or Errno.QuotaExceeded)
            {
                if (Environment.TickCount64 > deadlineMs)
                {
                    // The plain disk would have ended the program with SIGBUS. It must not go on with data that is not stored.
                    MirrorLog.Write(
                        $"The disk has had no space for writes to a mapped file for {FullDiskTimeoutMs / 1_000} s, so they are lost."
                    );
                    Environment.Exit(1);
                }

                MirrorLog.Write($"Writes to a mapped file wait for space: {failure.Message}.");
                _server.Unmounted.Wait(FullDiskRetryMs);
            }
        }
    }

    private FileStatus Stat(Node node)
    {
        using var file = _nodes.Open(node);
        return file.Stat();
    }

    /// <summary>The kernel reports a failed writeback once to each descriptor, and the change log must see it too.</summary>
    private static void FlushDisk(Descriptor root)
    {
        using var own = root.Reopen(Posix.Folder);
        own.FlushDisk();
    }

    /// <summary>Both disks flush at the same time.</summary>
    private void Flush(Action<Descriptor> flushLocally)
    {
        var position = _outbox.RequestFlush(isAwaited: !IsBehindGate);
        using var file = _nodes.Open(Node);
        flushLocally(file);
        ReplyAfter(WaitFor.Flush, position);
    }

    private void Reply(Errno error = Errno.None) => _mount.Reply(_header.Unique, error, _reply.Written);

    private void ReplyAfter(WaitFor condition, long position)
    {
        var isConfirmed = _outbox.TryReturn(ref condition, ref position);
        if (!isConfirmed && condition is WaitFor.Receipt or WaitFor.Flush && IsBehindGate)
        {
            isConfirmed = _outbox.TryReturnEarly(ref condition, position);
        }

        if (isConfirmed)
        {
            Reply();
            return;
        }

        // The call has had its effect. An error would leave the kernel's caches wrong, so only a flush fails.
        var (unique, reply, mayFail) = (_header.Unique, _reply.Written.ToArray(), condition == WaitFor.Flush);
        _outbox.Wait(
            new WaitingCall(condition, position, _header.Thread, error =>
                _mount.Reply(unique, mayFail ? error : Errno.None, reply)
            )
        );
    }
}
