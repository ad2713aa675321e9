using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>The steps that apply a batch. They name files by their entries in the staging folder, and each can be repeated.</summary>
/// <param name="End">The place in the journal that the tree reaches.</param>
internal sealed record BatchPlan(Checkpoint End)
{
    /// <summary>Before a staged name: that name is moved into the tree instead of linked.</summary>
    public const string Moved = "move:";

    /// <summary>Before a path that takes the place of a staged name: earlier steps have put the file there.</summary>
    public const string InTree = "tree:";

    /// <summary>Names that leave the tree, by their paths before the batch, with entries before their parents.</summary>
    public List<(string Path, string Staged)> Detached { get; init; } = [];

    /// <summary>Names that enter the tree, by their paths after the batch, with parents before their entries.</summary>
    public List<(string Path, string Staged)> Attached { get; init; } = [];

    /// <summary>Existing files that change in place.</summary>
    public List<(string Staged, long Size, Metadata Metadata, List<Extent> Extents)> Patches { get; init; } = [];

    public List<(string Path, Metadata Metadata)> Folders { get; init; } = [];

    /// <summary>Deleted files that the history keeps.</summary>
    public List<string> Trashed { get; init; } = [];

    /// <summary>One for each of the <see cref="Patches"/>. An old stored plan has none.</summary>
    public List<SpaceChange> Spaces { get; init; } = [];

    public static BatchPlan Decode(ref ByteReader reader) =>
        new(reader.Read<Checkpoint>())
        {
            Detached = reader.ReadList((ref item) => (item.ReadText(), item.ReadText())),
            Attached = reader.ReadList((ref item) => (item.ReadText(), item.ReadText())),
            Patches = reader.ReadList(
                (ref item) => (item.ReadText(), item.Read<long>(), Metadata.Decode(ref item), item.ReadExtents())
            ),
            Folders = reader.ReadList((ref item) => (item.ReadText(), Metadata.Decode(ref item))),
            Trashed = reader.ReadList((ref item) => item.ReadText()),
            Spaces = reader.Rest.IsEmpty ? [] : reader.ReadList(SpaceChange.Decode),
        };

    public ByteWriter Encode()
    {
        var writer = new ByteWriter().Write(End);
        writer.WriteList(Detached, step => writer.WriteText(step.Path).WriteText(step.Staged));
        writer.WriteList(Attached, step => writer.WriteText(step.Path).WriteText(step.Staged));
        writer.WriteList(Patches, step =>
            step.Metadata.Encode(writer.WriteText(step.Staged).Write(step.Size)).WriteExtents(step.Extents)
        );
        writer.WriteList(Folders, step => step.Metadata.Encode(writer.WriteText(step.Path)));
        writer.WriteList(Trashed, staged => writer.WriteText(staged));
        return writer.WriteList(Spaces, space => space.Encode(writer));
    }
}

internal static class ExtentEncoding
{
    public static List<Extent> ReadExtents(this ref ByteReader reader) =>
        reader.ReadList((ref item) => new Extent(item.Read<long>(), item.Read<long>(), item.Read<int>(), item.Read<long>()));

    public static ByteWriter WriteExtents(this ByteWriter writer, IReadOnlyCollection<Extent> extents) =>
        writer.WriteList(extents, extent =>
            writer.Write(extent.Start).Write(extent.End).Write(extent.Source).Write(extent.SourceOffset)
        );
}
