using System.Globalization;
using System.Text;

namespace EndToEnd.Harness;

/// <summary>Reads process information from /proc. Any process may exit while it is being read.</summary>
internal static class ProcFiles
{
    public static IEnumerable<int> Pids() =>
        Directory
            .EnumerateDirectories("/proc")
            .Select(folder => int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var pid) ? pid : 0)
            .Where(pid => pid > 0);

    /// <summary>
    /// Returns the contents of a process's file, or an empty string if the process has exited or belongs to another user.
    /// </summary>
    public static string Read(int pid, string name)
    {
        try
        {
            using var file = new FileStream(
                $"/proc/{pid}/{name}",
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            using var reader = new StreamReader(file, Encoding.UTF8);
            return reader.ReadToEnd();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
