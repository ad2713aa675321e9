using System.IO.Hashing;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>Writes and applies the steps of a <see cref="Difference"/>. After any interruption, all steps can be applied again.</summary>
internal sealed class Patch(Stream output)
{
    private readonly ByteWriter _step = new();

    private enum Step : byte
    {
        Remove,
        Create,
        Link,
        Write,
        Zero,
        Finish,
        End,

        /// <summary>Changes nothing.</summary>
        Expect,
    }

    /// <exception cref="IOException">A step has failed. If the patch is incomplete or damaged, nothing was changed.</exception>
    public static void Apply(Descriptor patch, Descriptor root)
    {
        // The process of an earlier attempt may not have ended yet.
        patch.WaitForLock();
        Verify(patch);
        foreach (var step in Steps(patch).Where(step => (Step)step.Written[0] != Step.Expect))
        {
            Apply(new ByteReader(step.Written), root);
        }
    }

    /// <exception cref="IOException">The patch is incomplete or damaged.</exception>
    public static void Verify(Descriptor patch)
    {
        if (Steps(patch).Select(step => (Step)step.Written[0]).LastOrDefault() != Step.End)
        {
            throw new IOException("the list of changes is incomplete");
        }
    }

    /// <summary>Returns the ranges that the folder should have before the patch, with the hashes of their blocks.</summary>
    public static IEnumerable<(string Path, long Offset, UInt128[] Hashes)> Expectations(Descriptor patch) =>
        Steps(patch).Where(step => (Step)step.Written[0] == Step.Expect).Select(ReadExpectation);

    public void Expect(string path, long offset, UInt128[] hashes) =>
        Send(Begin(Step.Expect, path).Write(offset).WriteRaw(MemoryMarshal.AsBytes(hashes.AsSpan())));

    public void Remove(string path) => Send(Begin(Step.Remove, path));

    public void Create(string path, FileKind kind) => Send(Begin(Step.Create, path).WriteKind(kind));

    public void Link(string path, string existing) => Send(Begin(Step.Link, path).WriteText(existing));

    public void Write(string path, long offset, ReadOnlySpan<byte> data) =>
        Send(Begin(Step.Write, path).Write(offset).WriteRaw(data));

    public void Zero(string path, long offset, long length) => Send(Begin(Step.Zero, path).Write(offset).Write(length));

    public void Finish(string path, long size, Metadata metadata) => Send(metadata.Encode(Begin(Step.Finish, path).Write(size)));

    public void End()
    {
        Send(Begin(Step.End, ""));
        output.Flush();
    }

    /// <summary>Each step is valid until the next one is read.</summary>
    private static IEnumerable<ByteWriter> Steps(Descriptor patch)
    {
        var (header, step, size) = (new byte[sizeof(int) + sizeof(ulong)], new ByteWriter(), patch.Stat().Size);
        for (long offset = 0; offset < size; offset += header.Length + step.Length)
        {
            var length = patch.Read(header, offset) == header.Length ? BitConverter.ToInt32(header) : -1;
            if (
                length is <= 0 or > Wire.Link.MaxMessageBytes
                || patch.Read(step.Clear().Extend(length), offset + header.Length) != length
                || XxHash3.HashToUInt64(step.Written) != BitConverter.ToUInt64(header, sizeof(int))
            )
            {
                throw new IOException("the list of changes is damaged");
            }

            yield return step;
        }
    }

    private static (string Path, long Offset, UInt128[] Hashes) ReadExpectation(ByteWriter step)
    {
        var reader = new ByteReader(step.Written[1..]);
        return (reader.ReadText(), reader.Read<long>(), MemoryMarshal.Cast<byte, UInt128>(reader.Rest).ToArray());
    }

    private static void Apply(ByteReader reader, Descriptor root)
    {
        var (step, path) = (reader.Read<Step>(), reader.ReadText());
        var (parent, name) = path.Length == 0 ? ("", ".") : TreePath.Split(path);
        using var folder = root.OpenFolder(parent);
        switch (step)
        {
            case Step.Remove:
                folder.RemoveAll(name);
                break;
            case Step.Create:
                folder.Create(name, reader.ReadKind()).Dispose();
                break;
            case Step.Link:
                using (var existing = root.OpenBelow(reader.ReadText()))
                {
                    folder.Link(name, existing);
                }

                break;
            case Step.Write or Step.Zero or Step.Finish:
                var type = folder.Find(name)?.Type ?? throw new PosixException(Errno.NoEntry, "open");
                using (var file = folder.Open(name, type, Posix.ReadWrite))
                {
                    Change(step, file, type, reader);
                }

                break;
        }
    }

    private static void Change(Step step, Descriptor file, FileType type, ByteReader reader)
    {
        var position = reader.Read<long>();
        switch (step)
        {
            case Step.Write:
                file.Write(reader.Rest, position);
                break;
            case Step.Zero:
                file.PunchHole(position, reader.Read<long>());
                break;
            default:
                if (type == FileType.Regular && file.Stat().Size != position)
                {
                    file.Resize(position);
                }

                Metadata.Decode(ref reader).ApplyTo(file);
                break;
        }
    }

    private ByteWriter Begin(Step step, string path) => _step.Clear().Write(step).WriteText(path);

    private void Send(ByteWriter step)
    {
        output.Write(BitConverter.GetBytes(step.Length));
        output.Write(BitConverter.GetBytes(XxHash3.HashToUInt64(step.Written)));
        output.Write(step.Written);
    }
}
