using System.Globalization;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>
/// Changes the owner of files in a folder without ever affecting files outside it. This holds even if a user replaces a subfolder
/// with a symbolic link, or adds a hard link to another user's file.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class SafeChown
{
    private const int EmptyPath = 0x1000;
    private static readonly byte[] NoName = [0];

    private readonly string _folder;
    private readonly HashSet<ulong> _inside = [];

    /// <param name="folder">The folder whose files change owner.</param>
    /// <param name="copies">
    /// Other folders, managed by the daemon, that may contain hard links to the files whose owner changes.
    /// </param>
    public SafeChown(string folder, params IEnumerable<string> copies)
    {
        _folder = folder;
        var names = new Dictionary<ulong, (uint Found, uint All)>();

        // Count the hard links of each file in the daemon's other folders and in the target folder. Scan the target folder last,
        // because the other folders may be deleted during the scan.
        foreach (
            var line in copies
                .Append(folder)
                .SelectMany(root => Find(root, ["!", "-type", "d", "-links", "+1", "-printf", @"%i %n\0"]))
        )
        {
            var (inode, all) = line.Split(' ') is [var number, var count]
                ? (ulong.Parse(number, CultureInfo.InvariantCulture), uint.Parse(count, CultureInfo.InvariantCulture))
                : default;
            names[inode] = (names.GetValueOrDefault(inode).Found + 1, all);
        }

        _inside.UnionWith(names.Where(item => item.Value.Found >= item.Value.All).Select(item => item.Key));
        HasOutsideLinks = names.Count > _inside.Count;
    }

    /// <summary>
    /// Whether any file has hard links outside the folder. The owner of such a file is not changed, because the file may belong
    /// to another user.
    /// </summary>
    public bool HasOutsideLinks { get; }

    /// <summary>The paths of all files and subfolders in the folder, excluding the folder itself.</summary>
    public IEnumerable<string> All => Find(_folder, ["-depth", "-mindepth", "1", "-printf", @"%P\0"]);

    /// <param name="path">
    /// The file's path, relative to the folder. File names are arbitrary bytes, so each character stands for one byte. A path
    /// that no longer exists or contains '..' is ignored.
    /// </param>
    /// <exception cref="IOException">chown failed.</exception>
    public void Chown(string path, uint user, uint group)
    {
        var at = Libc.Open(_folder, Libc.PathOnly | Libc.CloseOnExec);
        foreach (var part in path.Split('/'))
        {
            using var above = at;
            at = Libc.OpenIn(above, Encoding.Latin1.GetBytes(part + '\0'), Libc.PathOnly | Libc.NoFollow | Libc.CloseOnExec);
            if (at.IsInvalid || part == "..")
            {
                at.Dispose();
                return;
            }
        }

        using (at)
        {
            Chown(at, path, user, group);
        }
    }

    private void Chown(SafeFileHandle file, string path, uint user, uint group)
    {
        var stat = FileStat.FromHandle(file);
        if (
            (stat.IsFolder || stat.Links <= 1 || _inside.Contains(stat.Inode))
            && Libc.ChangeOwnerIn(file, NoName, user, group, EmptyPath) != 0
        )
        {
            throw new IOException($"The owner of {_folder}/{path} could not be changed to user {user}: {Libc.LastError()}.");
        }
    }

    private IEnumerable<string> Find(string root, string[] what)
    {
        using var find = new ChildProcess(["find", root, .. what]).Start(Pipes.Output);
        using var found = new StreamReader(find.StandardOutput.BaseStream, Encoding.Latin1);
        var text = new StringBuilder();
        for (int read; (read = found.Read()) >= 0; )
        {
            if (read > 0)
            {
                text.Append((char)read);
                continue;
            }

            yield return text.ToString();
            text.Clear();
        }

        find.WaitForExit();
        if (find.ExitCode != 0 && root == _folder)
        {
            throw new IOException($"The content of {_folder} could not be listed.");
        }
    }
}
