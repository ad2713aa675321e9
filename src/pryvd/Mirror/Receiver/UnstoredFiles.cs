using System.Text;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Lets a batch go on after a step that the file system refuses for one file. The file keeps what could be stored, and its
/// remaining writes are kept aside.
/// </summary>
/// <param name="recordLoss">Durably records that the tree no longer has all of its stream.</param>
internal sealed class UnstoredFiles(Descriptor work, DamageLog damage, Action recordLoss)
{
    /// <summary>The folder in a promoted tree with a list of these files, and a folder with the writes of each.</summary>
    public const string FolderName = ".pryvd-unstored";

    private const string AsideName = "unstored";

    /// <summary>How to report a skipped step. While this is null, such a step fails the batch.</summary>
    public DamageKind? SkipsAs { get; set; }

    /// <summary>Whether a step was skipped since the standby was opened, or since its last catch-up.</summary>
    public bool HasSkipped { get; set; }

    public bool IsPromoting => SkipsAs == DamageKind.NotStored;

    /// <summary>Whether a failed step may be skipped. The name of a file that was left out is missing in later steps.</summary>
    public bool MaySkip(PosixException failure) =>
        SkipsAs is not null
        && failure.Error switch
        {
            Errno.InputOutput => true,
            Errno.NotPermitted or Errno.FileTooLarge or Errno.Invalid or Errno.NotSupported => IsPromoting,
            Errno.NameTooLong or Errno.IllegalName or Errno.TooManyLinks => IsPromoting,
            Errno.NoEntry => HasSkipped,
            _ => false,
        };

    /// <param name="writes">The ranges that the step should have written.</param>
    public void Skip(string path, PosixException failure, ExtentWriter writer, IEnumerable<Extent> writes)
    {
        RecordLoss();
        damage.Add(SkipsAs!.Value, path);
        if (!IsPromoting)
        {
            return;
        }

        using var aside = work.EnsureFolder(AsideName);
        using var list = aside.Open("list", Posix.ReadWrite | Posix.Create);
        var number = $"{aside.Names().Count}";
        list.Write(Encoding.Latin1.GetBytes($"{number}\t{failure.Message}\t{path}\n"), list.Stat().Size);
        using var folder = aside.EnsureFolder(number);
        foreach (var write in writes.Where(extent => extent.Source != Extent.Hole))
        {
            using var part = folder.Open($"{write.Start}", Posix.ReadWrite | Posix.Create);
            writer.Write(part, write.Length, [write with { Start = 0, End = write.Length }]);
        }
    }

    public void RecordLoss()
    {
        if (!HasSkipped)
        {
            recordLoss();
            HasSkipped = true;
        }
    }

    /// <summary>Moves the kept writes into a tree that is handed to the service.</summary>
    public void MoveInto(Descriptor tree)
    {
        if (work.Has(AsideName))
        {
            var names = Enumerable.Range(2, int.MaxValue - 2).Select(number => $"{FolderName}-{number}").Prepend(FolderName);
            work.Rename(AsideName, tree, names.First(name => !tree.Has(name)));
            work.FlushDisk();
        }
    }
}
