namespace Pryv.Consensus.Log;

/// <summary>
/// A folder of files whose writes are durable only after a flush. Every method throws <see cref="DiskException"/> on a disk
/// error. There is a real implementation (libc) and a simulated one.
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

/// <summary>
/// An open file. Every method throws <see cref="DiskException"/> if the operation fails or completes only partly.
/// </summary>
public interface IDiskFile : IDisposable
{
    string Name { get; }

    long Length { get; }

    /// <summary>
    /// Reads into <paramref name="buffer"/>, starting at <paramref name="offset"/>. Returns the number of bytes read, which is
    /// smaller than the buffer at the end of the file.
    /// </summary>
    int Read(long offset, Span<byte> buffer);

    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Makes all previous writes durable (fdatasync). If the flush fails, the process must not continue.</summary>
    void Flush();
}
