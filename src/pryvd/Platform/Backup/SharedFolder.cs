using System.Security.Cryptography;
using Pryvd.Hosting;

namespace Pryvd.Backup;

/// <summary>
/// Checks whether a folder path refers to the same shared folder on all nodes. Only then can every node store its backups there.
/// </summary>
public static class SharedFolder
{
    /// <summary>The restic file whose content is unique to each repository.</summary>
    private const string Config = "config";

    private const int MaxConfigBytes = 64 << 10;

    /// <summary>Returns a hash that identifies the repository in a local folder, or null if there is none.</summary>
    public static string? FingerprintOf(string folder)
    {
        try
        {
            var path = Path.Combine(folder, Config);
            if (!Path.IsPathRooted(folder) || !IsFile(path) || new FileInfo(path).Length > MaxConfigBytes)
            {
                return null;
            }

            return Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(path)));
        }
        catch (Exception missing) when (missing is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Only regular files are read, because reading something like a named pipe could block.</summary>
    private static bool IsFile(string path) =>
        OperatingSystem.IsLinux() ? FileStat.FromPath(path) is { IsFile: true } : File.Exists(path);
}
