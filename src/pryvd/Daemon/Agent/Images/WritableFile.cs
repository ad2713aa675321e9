using System.Security.Cryptography;

namespace Pryvd.Agent.Images;

/// <summary>
/// A file whose initial content comes from the component and that the container may modify. A component update replaces the file
/// only if the container has not modified it. Package managers treat configuration files in the same way.
/// </summary>
/// <param name="file">Path of the file in the instance's data folder.</param>
/// <param name="hashFile">File that stores the hash of the content that pryvd last wrote.</param>
internal sealed class WritableFile(string file, string hashFile)
{
    /// <summary>Creates the file, or updates it if it is unmodified.</summary>
    /// <param name="source">Path of the component's current content.</param>
    /// <param name="chown">Makes the container's user the owner of a file.</param>
    /// <returns>Whether the file was written.</returns>
    /// <exception cref="IOException">The write failed.</exception>
    public bool Update(string source, Action<string> chown)
    {
        var next = HashOf(source);
        if (!File.Exists(file))
        {
            File.Copy(source, file);
            chown(file);
        }
        else if (
            File.Exists(hashFile)
            && File.ReadAllText(hashFile) is var previous
            && previous != next
            && previous == HashOf(file)
        )
        {
            File.WriteAllBytes(file, File.ReadAllBytes(source));
        }
        else
        {
            return false;
        }

        Directory.CreateDirectory(Path.GetDirectoryName(hashFile)!);
        File.WriteAllText(hashFile, next);
        return true;
    }

    private static string HashOf(string path) => Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(path)));
}
