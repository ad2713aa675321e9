using System.Globalization;
using System.Text;
using Pryv.Consensus;
using Pryvd.Hosting;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Reads and writes the file that marks a data directory as an observer's. The file records the cluster epoch, because an
/// observer has no Raft log in which to store it.
/// </summary>
internal static class ObserverMarker
{
    private const string Header = "pryvd observer, epoch ";

    public static Epoch? Read(DataFolder folder)
    {
        if (!File.Exists(folder.ObserverPath))
        {
            return null;
        }

        var text = File.ReadAllText(folder.ObserverPath);
        return
            text.StartsWith(Header, StringComparison.Ordinal)
            && long.TryParse(text.AsSpan(Header.Length).Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
            ? new Epoch(epoch)
            : throw new SessionException(
                $"{folder.ObserverPath} has invalid content. Delete the file, and the node will fetch its state from "
                    + "its peers again."
            );
    }

    public static void Write(DataFolder folder, Epoch epoch)
    {
        DurableFile.CreateFolder(folder.Path);
        DurableFile.Write(
            folder.ObserverPath,
            Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Header}{epoch.Value}\n")),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
    }
}
