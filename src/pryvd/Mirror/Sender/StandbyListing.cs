using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Reads the names that the standby had when a catch-up began. Release 0.8 can only list all of them at once.</summary>
/// <param name="all">The entries of each folder, if the receiver is of release 0.8.</param>
internal sealed class StandbyListing(ListedFile root, ILookup<string, ListedFile>? all)
{
    public ListedFile Root => root;

    /// <summary>A receiver of release 0.8 holds its tree for the whole catch-up or not at all.</summary>
    public bool NeedsHold => all is null || all.Any(folder => folder.Any(file => file is { Kind.IsRegular: true, Size: > 0 }));

    /// <param name="origin">The state at which the sender's tree was promoted.</param>
    public static StandbyListing Open(Link link, Func<byte[]> receive, StreamPlace? origin)
    {
        var request = Link.Begin(MessageKind.OpenTree);
        link.Send(origin is { } known ? request.Write(known) : request);
        return new StandbyListing(RootOf(Receive(receive)), all: null);
    }

    public static StandbyListing ReadAll(Link link, Func<byte[]> receive)
    {
        link.Send(Link.Begin(MessageKind.ListFiles));
        var files = Receive(receive);
        var linked = files.CountBy(file => file.Inode).Where(names => names.Value > 1).ToDictionary();
        files.ForEach(file => file.HasLinks = linked.ContainsKey(file.Inode));
        return new StandbyListing(RootOf(files), files.Skip(1).ToLookup(file => TreePath.Split(file.Path).Folder));
    }

    public List<ListedFile> List(string folder, Link link, Func<byte[]> receive)
    {
        if (all is not null)
        {
            return [.. all[folder]];
        }

        link.Send(Link.Begin(MessageKind.ListFolder).WriteText(folder));
        return Receive(receive);
    }

    private static ListedFile RootOf(List<ListedFile> files) =>
        files is [{ Path: "", Kind.IsFolder: true } first, ..] ? first : throw new InvalidDataException("a list has no root");

    private static List<ListedFile> Receive(Func<byte[]> receive)
    {
        var files = new List<ListedFile>();
        while (receive() is { Length: > 0 } reply)
        {
            files.AddRange(ListedFile.DecodeAll(new ByteReader(reply)));
        }

        return files;
    }
}
