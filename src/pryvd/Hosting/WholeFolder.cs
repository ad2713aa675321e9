using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// A folder with all that is in it. It may hold what instances and their users made, and .NET cannot read or delete files whose names are not UTF-8.
/// Links are not followed.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class WholeFolder
{
    /// <summary>There may be a complaint for each file.</summary>
    private const int MostWords = 500;

    /// <summary>In which 'find' counts.</summary>
    private const int BytesOfBlock = 512;

    /// <exception cref="IOException">A file system is mounted in the folder, or the deletion is incomplete.</exception>
    public static void Delete(string folder)
    {
        if (FileFacts.OfPath(folder) is null)
        {
            return;
        }

        MountTable.RequireNoMount(folder);
        Run(["rm", "-rf", "--one-file-system", "--", folder], $"{folder} could not be deleted");
    }

    /// <summary>Makes it all a user's, the folder itself last. A file that has names elsewhere, too, stays as it is.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="user">Its number.</param>
    /// <param name="group">Its number.</param>
    /// <param name="copies">Folders of the daemon where files of this one may have further names.</param>
    /// <exception cref="IOException">Something of it is as it was.</exception>
    public static void Give(string folder, uint user, uint group, params IEnumerable<string> copies)
    {
        if (new OwnedNames(folder, copies) is { HasOthers: true } names)
        {
            names.All.ToList().ForEach(path => names.Give(path, user, group));
            if (Libc.ChangeOwner(folder, user, group) != 0)
            {
                throw new IOException($"{NotGiven(folder)}: {Libc.LastError()}.");
            }

            return;
        }

        Run(["chown", "-hRP", "--", string.Create(CultureInfo.InvariantCulture, $"{user}:{group}"), folder], NotGiven(folder));
    }

    /// <summary>Makes what belongs to one user and group another one's, the folder itself last.</summary>
    /// <exception cref="IOException">Something of it is as it was.</exception>
    public static void Give(string folder, FileFacts former, uint user, uint group)
    {
        Run(["chown", "-hRP", $"--from={former.Owner}", "--", $"{user}", folder], NotGiven(folder));
        Run(["chown", "-hRP", $"--from=:{former.Group}", "--", $":{group}", folder], NotGiven(folder));
    }

    private static string NotGiven(string folder) => $"{folder} could not be given to the user that the component runs as";

    private static void Run(string[] command, string failed)
    {
        using var program = Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardError = true })!;
        var errors = program.StandardError.ReadToEnd();
        program.WaitForExit();
        if (program.ExitCode != 0)
        {
            throw new IOException($"{failed}: {Model.Clip.To(errors.Trim(), MostWords)}");
        }
    }

    /// <summary>What it takes of its disk, in bytes. Files that are made or deleted meanwhile may be missing: 'du' crashes where a folder takes the place of a file.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static long Size(string folder)
    {
        // A file with several names counts once.
        using var find = Process.Start(new ProcessStartInfo("find", [folder, "-ignore_readdir_race", "(", "-type", "d", "-o", "-links", "1", ")", "-printf", @"%b\n", "-o", "-printf", @"%b %D:%i\n"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        find.ErrorDataReceived += (_, _) => { };
        find.BeginErrorReadLine();
        var (blocks, isThere, seen) = (0L, false, new HashSet<string>(StringComparer.Ordinal));
        while (find.StandardOutput.ReadLine() is { } line)
        {
            isThere = true;
            blocks += line.Split(' ') is [var size, var file] ? seen.Add(file) ? Number(size) : 0 : Number(line);
        }

        find.WaitForExit();
        return isThere ? blocks * BytesOfBlock : throw new IOException($"The size of {folder} cannot be read.");
    }

    private static long Number(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);
}
