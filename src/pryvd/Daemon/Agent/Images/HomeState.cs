using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Agent.Images;

/// <summary>
/// Stores small tables of metadata about a container's folders. The tables are files in the instance's data folder, so they are
/// moved and restored together with the data. They lie outside every mount, so containers do not see them.
/// </summary>
internal static class HomeState
{
    public const string Folder = ".pryvd-files";

    /// <summary>Returns the path of the file that stores a metadata table.</summary>
    /// <param name="name">
    /// The name of the metadata table. It may be any text, such as a path in the instance's data folder.
    /// </param>
    public static string PathOf(string home, string kind, string name)
    {
        var hash = System.Security.Cryptography.SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(name));
        return $"{home}/{Folder}/.{kind}/{Convert.ToHexStringLower(hash)[..32]}";
    }

    /// <summary>Reads a metadata table from a file. Returns null if the file does not exist or is damaged.</summary>
    public static Dictionary<string, string>? Read(string path) =>
        File.Exists(path) ? StringMapJson.Parse(File.ReadAllBytes(path)) : null;

    public static void Write(string path, Dictionary<string, string> table)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        DurableFile.Write(path, StringMapJson.Format(table), UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
