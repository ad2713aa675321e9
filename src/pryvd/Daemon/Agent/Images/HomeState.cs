using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;

namespace Pryvd.Agent.Images;

/// <summary>
/// Stores small tables of metadata about a container's folders. The tables are files in the instance's data folder, so they are
/// moved and restored together with the data. They lie outside every mount, so containers do not see them.
/// </summary>
internal static partial class HomeState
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
    public static Dictionary<string, string>? Read(string path)
    {
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize(File.ReadAllBytes(path), TableFormat.Default.DictionaryStringString)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static void Write(string path, Dictionary<string, string> table)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        DurableFile.Write(
            path,
            JsonSerializer.SerializeToUtf8Bytes(table, TableFormat.Default.DictionaryStringString),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
    }

    [JsonSerializable(typeof(Dictionary<string, string>))]
    private sealed partial class TableFormat : JsonSerializerContext;
}
