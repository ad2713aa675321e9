using System.Security.Cryptography;

namespace Pryvd.Agent.Images;

/// <summary>
/// A single file that a container may modify. It starts with the component's content. New content from the component replaces it
/// only if the container has not changed it, as package managers treat configuration files.
/// </summary>
/// <param name="file">Path of the file in the home.</param>
/// <param name="mark">File that stores the hash of the content that pryvd last wrote.</param>
internal sealed class WrittenFile(string file, string mark)
{
    /// <summary>Creates the file, or updates it if it is unmodified.</summary>
    /// <param name="text">Path of the component's current content.</param>
    /// <param name="own">Makes the container's user the owner of a file.</param>
    /// <exception cref="IOException">The write failed.</exception>
    public void Bring(string text, Action<string> own)
    {
        var next = SumOf(text);
        if (!File.Exists(file))
        {
            File.Copy(text, file);
            own(file);
        }
        else if (File.Exists(mark) && File.ReadAllText(mark) is var former && former != next && former == SumOf(file))
        {
            File.WriteAllBytes(file, File.ReadAllBytes(text));
        }
        else
        {
            return;
        }

        Directory.CreateDirectory(Path.GetDirectoryName(mark)!);
        File.WriteAllText(mark, next);
    }

    private static string SumOf(string path) => Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(path)));
}
