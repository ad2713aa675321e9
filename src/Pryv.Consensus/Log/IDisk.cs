namespace Pryv.Consensus.Log;

/// <summary>
/// A folder of files with writes that are durable only once flushed. Every call throws <see cref="DiskException"/> when
/// the disk refuses it. Used by the real disk (libc) and by the simulated one.
/// </summary>
public interface IDisk
{
    /// <summary>The names of the files in the folder, in no order.</summary>
    IReadOnlyList<string> List();

    /// <summary>Creates a file of <paramref name="size"/> zero bytes, allocated on the disk; fails when it exists.</summary>
    /// <exception cref="NoRoomException">The disk is full, and nothing was created.</exception>
    IDiskFile Create(string name, long size);

    IDiskFile Open(string name);

    void Rename(string from, string to);

    void Delete(string name);

    /// <summary>Makes creates, renames and deletes durable.</summary>
    void FlushFolder();
}

/// <summary>An open file. Every call throws <see cref="DiskException"/> when the disk refuses it or does less than asked.</summary>
public interface IDiskFile : IDisposable
{
    string Name { get; }

    long Length { get; }

    /// <summary>Fills <paramref name="buffer"/> from <paramref name="offset"/>; returns how many bytes there were before the end of the file.</summary>
    int Read(long offset, Span<byte> buffer);

    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Makes all writes so far durable (fdatasync); its failure is final for the process.</summary>
    void Flush();
}
