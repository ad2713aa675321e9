using System.Globalization;
using Microsoft.Win32.SafeHandles;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;

namespace Pryvd.Mirror.Views;

/// <summary>The short processes of a restore that applies only differences. Reading a history needs no lock, so any process can.</summary>
internal static class PatchProgram
{
    /// <summary>Prints the size of a patch, or with <see cref="Write"/> the patch.</summary>
    public const string Measure = "measure-patch";

    public const string Write = "write-patch";
    public const string Apply = "apply-patch";

    /// <summary>Prints the <see cref="DamagedBlocks"/> of a folder.</summary>
    public const string Check = "check-patch";

    /// <summary>Makes <see cref="Write"/> read the output of <see cref="Check"/> from its input.</summary>
    public const string DamageOption = "--damage";

    /// <summary>A standby stores a change in its journal, in its tree and as an undo record.</summary>
    private const int CopiesOnStandby = 3;

    /// <param name="later">The point that the patch starts from, or 0 for the tree as it is.</param>
    /// <param name="marker">The name of a file in the root that the patch leaves alone.</param>
    public static void Compare(string mode, string work, string treePath, long later, long point, string marker, bool readsDamage)
    {
        using var tree = Descriptor.OpenBelowMount(treePath);
        using var history = History.OpenIn(work);
        if (!history.BelongsTo(tree) || (later != 0 && later <= point))
        {
            throw new IOException("that point is no earlier state of the data");
        }

        using var pointReader = new PointReader(work, point, tree, saved: null, marker: null) { Hidden = marker };
        using var laterReader =
            later == 0 ? null : new PointReader(work, later, tree, saved: null, marker: null) { Hidden = marker };
        pointReader.Check();
        using var input = readsDamage ? new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read) : Stream.Null;
        var difference = new Difference(pointReader, laterReader, DamagedBlocks.Read(input));
        using var output = OpenOutput();
        if (mode == Write)
        {
            difference.WriteTo(new Patch(output));
            return;
        }

        if (DiskSpace.IsShort(tree, reserves: 2, CopiesOnStandby * difference.Bytes))
        {
            throw new IOException("the disk with the history has no space for the changes");
        }

        output.Write(Posix.Text(difference.Bytes.ToString(CultureInfo.InvariantCulture)).AsSpan(..^1));
    }

    public static void ApplyTo(string folder, string patchPath)
    {
        using var root = Descriptor.OpenPath(folder, Posix.Folder);
        using var patch = Descriptor.OpenPath(patchPath, Posix.ReadOnly);
        Patch.Apply(patch, root);
    }

    public static void PrintDamage(string folder, string patchPath)
    {
        using var tree = Descriptor.OpenBelowMount(folder);
        using var patch = Descriptor.OpenPath(patchPath, Posix.ReadOnly);
        using var output = OpenOutput();
        DamagedBlocks.Write(patch, tree, output);
    }

    private static FileStream OpenOutput() => new(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, 256 << 10);
}
