using Pryvd.Hosting;
using Pryvd.Mirror;

namespace Pryvd.Agent.Mirroring;

/// <summary>The installed program of the mirror. Its processes outlive an upgrade, so each has its build as an argument.</summary>
internal static class MirrorExecutable
{
    private const string Name = "pryvd-mirror";

    /// <summary>A native build has a small program for the mirror. Otherwise pryvd itself serves.</summary>
    public static IReadOnlyList<string> Command { get; } = FindSmall() is { } small ? [small] : OwnProgram.Command;

    /// <summary>Determined once, so that only the daemon of a new installation replaces processes.</summary>
    public static string BuildArgument { get; } = MirrorProgram.BuildPrefix + Identify(MountTable.RealPath(Command[^1]));

    /// <summary>Whether a process was started from another installation. The daemon may not look at its executable.</summary>
    public static bool IsOutdated(int pid)
    {
        try
        {
            var arguments = File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');
            return arguments.Contains(MirrorProgram.Verb) && !arguments.Contains(BuildArgument);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited.
            return false;
        }
    }

    private static string? FindSmall()
    {
        var folder = Path.GetDirectoryName(OwnProgram.Command[^1])!;
        var installed = Path.GetFileName(folder) == "bin" ? Path.GetFullPath($"../libexec/{Name}", folder) : null;
        return new[] { installed, Path.Join(folder, Name) }.FirstOrDefault(File.Exists);
    }

    private static string Identify(string path) => $"{FileStat.FromPath(path)?.Inode}-{File.GetLastWriteTimeUtc(path).Ticks}";
}
