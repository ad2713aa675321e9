using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Agent.Data;

/// <summary>
/// Saves the owners of an instance's files before pryvd hands the files to the Unix account in the 'user' key. If that key is
/// removed later, the owners are restored. This matters for programs that start as root and then switch user. The list is stored
/// next to the folder, out of the instance's reach. Each entry is "USER GROUP PATH" and a NUL. The folder itself comes first,
/// then each file whose owner differs from the folder's.
/// </summary>
internal sealed class OriginalOwners(string folder)
{
    private readonly string _list = $"{folder}~owners";

    public bool IsSaved => FileStat.FromPath(_list) is { IsFile: true };

    /// <summary>
    /// Saves the current owner of each file, so that the owners can be restored later. An existing list is not overwritten,
    /// because it holds the original owners.
    /// </summary>
    /// <param name="owner">The folder's original owner, or null to use the current owner.</param>
    /// <exception cref="IOException">The list could not be written.</exception>
    public void Save(HomeMarker.Owner? owner = null)
    {
        if (IsSaved)
        {
            return;
        }

        var (part, top) = ($"{_list}.part", FileStat.FromPath(folder)!);
        string[] findArguments =
        [
            folder,
            "-mindepth",
            "1",
            "(",
            "!",
            "-uid",
            $"{top.Owner}",
            "-o",
            "!",
            "-gid",
            $"{top.Group}",
            ")",
            "-printf",
            @"%U %G %P\0",
        ];
        File.Delete(part);
        using (var file = File.Create(part))
        {
            file.Write(
                Encoding.ASCII.GetBytes(
                    string.Create(CultureInfo.InvariantCulture, $"{owner?.User ?? top.Owner} {owner?.Group ?? top.Group} \0")
                )
            );
            var find = new ChildProcess(["find", .. findArguments]).Run(output => output.BaseStream.CopyTo(file));
            if (find.ExitCode != 0)
            {
                throw new IOException($"The owners of the files in {folder} could not be read: {find.Errors.Split('\n')[0]}");
            }
        }

        DurableFile.Flush(part);
        DurableFile.Rename(part, _list);
    }

    /// <summary>Deletes the list of original owners. Called after the folder was replaced or deleted.</summary>
    public void Discard() => File.Delete(_list);

    /// <summary>
    /// Restores the recorded file owners. Files that were created after the owners were recorded get the same owner as the
    /// folder. Does nothing if no owners were recorded.
    /// </summary>
    /// <exception cref="IOException">An owner could not be restored. The next call retries.</exception>
    public void Restore()
    {
        if (!IsSaved)
        {
            return;
        }

        using (var list = new StreamReader(_list, Encoding.Latin1))
        {
            var top = ReadEntry(list)
                ?? throw new IOException(
                    $"{_list} is damaged. Change the owner of {folder} to the user that the project runs as, and "
                        + "delete the damaged file."
                );
            DirectoryTree.ChownRecursive(folder, top.User, top.Group, CopiedHome.BackupSnapshotsOf(folder));
            var names = new SafeChown(folder, CopiedHome.BackupSnapshotsOf(folder));
            while (ReadEntry(list) is { } other)
            {
                names.Chown(other.Path, other.User, other.Group);
            }
        }

        DurableFile.Delete(_list);
    }

    /// <summary>Reads one entry of the list. File names are arbitrary bytes, so each character represents one byte.</summary>
    private static Entry? ReadEntry(StreamReader list)
    {
        var text = new StringBuilder();
        for (int read; (read = list.Read()) > 0; )
        {
            text.Append((char)read);
        }

        return
            text.ToString().Split(' ', 3) is [var user, var group, var path]
            && uint.TryParse(user, CultureInfo.InvariantCulture, out var owner)
            && uint.TryParse(group, CultureInfo.InvariantCulture, out var ownerGroup)
            ? new Entry(owner, ownerGroup, path)
            : null;
    }

    private sealed record Entry(uint User, uint Group, string Path);
}
