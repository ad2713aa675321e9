using System.Collections.Concurrent;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Writes the standby's blocks over those that the sender's disk cannot read, during a catch-up.</summary>
/// <param name="replies">The blocks that the receiver has sent, in order.</param>
internal sealed class BlockRepair(Link link, BlockingCollection<byte[]> replies, CancellationToken cancel)
{
    private const int TimeoutMs = 10_000;

    /// <summary>A late answer must not be taken for the next.</summary>
    private bool _isUnanswered;

    /// <returns>Whether the block is readable again.</returns>
    public bool TryRepair(FileToCompare compared, Descriptor file, long offset)
    {
        if (_isUnanswered || !IsSameVersion(compared, file))
        {
            return false;
        }

        link.Send(Link.Begin(MessageKind.ReadBlock).WriteText(compared.Counterpart!.Path).Write(offset));
        if (!replies.TryTake(out var block, TimeoutMs, cancel))
        {
            _isUnanswered = true;
            return false;
        }

        using var content = compared.Node.Content.Enter();
        return block.Length > 0 && IsSameVersion(compared, file) && TryWrite(file, block, offset);
    }

    public void Report(string path, bool isRepaired)
    {
        MirrorLog.Write($"A file has unreadable blocks, which {(isRepaired ? "were repaired" : "are skipped")}.");
        link.Send(Link.Begin(MessageKind.Unreadable).WriteText(path).Write(isRepaired));
    }

    /// <summary>The standby's block is the right one only if the file was not written since the standby's state.</summary>
    private static bool IsSameVersion(FileToCompare compared, Descriptor file) =>
        compared.Counterpart?.Size == file.Stat().Size && compared.Counterpart.MetadataHash == Metadata.ForCopyOf(file).Hash();

    private static bool TryWrite(Descriptor file, byte[] block, long offset)
    {
        var metadata = Metadata.From(file);
        try
        {
            using var writable = file.Reopen(Posix.ReadWrite);
            writable.Write(block, offset);
            writable.FlushData();
            return true;
        }
        catch (PosixException)
        {
            return false;
        }
        finally
        {
            metadata.ApplyTo(file);
        }
    }
}
