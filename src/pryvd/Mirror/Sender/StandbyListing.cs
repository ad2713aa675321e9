using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Reads the names that the standby had when a catch-up began.</summary>
internal static class StandbyListing
{
    /// <param name="origin">The state at which the sender's tree was promoted.</param>
    /// <returns>The root folder.</returns>
    public static ListedFile Open(Link link, Func<byte[]> receive, StreamPlace? origin)
    {
        var request = Link.Begin(MessageKind.OpenTree);
        link.Send(origin is { } known ? request.Write(known) : request);
        return RootOf(Receive(receive));
    }

    public static List<ListedFile> List(string folder, Link link, Func<byte[]> receive)
    {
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
