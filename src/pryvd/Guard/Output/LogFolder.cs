using System.Globalization;

namespace Pryvd.Guard.Output;

/// <summary>
/// The log files of an instance: current.log, which is being written, and rotated files, numbered in order of creation.
/// </summary>
internal static class LogFolder
{
    public const string CurrentName = "current.log";
    private const string Extension = ".log";

    public static string CurrentOf(string folder) => Path.Combine(folder, CurrentName);

    public static string OlderOf(string folder, long number) =>
        Path.Combine(folder, number.ToString("D8", CultureInfo.InvariantCulture) + Extension);

    /// <summary>Returns the rotated files, oldest first.</summary>
    public static IReadOnlyList<(long Number, string Path)> Older(string folder) =>
        !Directory.Exists(folder)
            ? []
            :
            [
                .. Directory
                    .EnumerateFiles(folder, "*" + Extension)
                    .Select(path => (Number: NumberOf(path), Path: path))
                    .Where(file => file.Number > 0)
                    .OrderBy(file => file.Number),
            ];

    private static long NumberOf(string path) =>
        long.TryParse(Path.GetFileNameWithoutExtension(path), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : 0;
}
