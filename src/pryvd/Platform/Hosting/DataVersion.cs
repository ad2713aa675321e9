using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Pryvd.Hosting;

/// <summary>
/// The file DATA/version, which records the format of the data folder and the pryvd release that last used the folder. An older
/// release reads this file first, so that it can refuse to start and can say which release to install.
/// </summary>
internal static class DataVersion
{
    /// <summary>
    /// The version of the data folder's format. It is incremented whenever the previous release can no longer read the data on
    /// disk.
    /// </summary>
    public const int Format = 1;

    private const string FileName = "version";

    private const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Whether the folder is a daemon's data folder.</summary>
    public static bool IsIn(string folder) =>
        File.Exists(Path.Combine(folder, FileName)) || File.Exists(Path.Combine(folder, "LOCK"));

    /// <summary>Checks that this build supports the folder's format, and records this release in it.</summary>
    /// <exception cref="StartupException">A newer release wrote the folder, or the version file is damaged.</exception>
    public static void Claim(string folder, string release)
    {
        var path = Path.Combine(folder, FileName);
        var (format, last) = File.Exists(path) ? Read(path) : (0, "");
        if (format > Format)
        {
            throw new StartupException(
                $"{folder} was last used by pryvd {last} and has data format {format}; this is pryvd {release}, which "
                    + $"supports formats up to {Format}. Nothing was changed. Install pryvd {last} or a newer one. "
                    + $"To go back to {release} instead, if the other nodes run that version: {ResyncAdvice.HowTo(folder)}"
            );
        }

        if ((format, last) != (Format, release))
        {
            DurableFile.Write(
                path,
                Encoding.UTF8.GetBytes(new JsonObject { ["format"] = Format, ["program"] = release }.ToJsonString()),
                Readable
            );
        }
    }

    private static (int Format, string Program) Read(string path)
    {
        try
        {
            var json = JsonNode.Parse(File.ReadAllBytes(path));
            return (
                (int)json!["format"]!,
                (string?)json["program"] ?? throw new FormatException("the file does not name a pryvd version.")
            );
        }
        catch (Exception damage)
            when (damage is JsonException or NullReferenceException or InvalidOperationException or FormatException)
        {
            throw new StartupException(
                $"{path} is damaged: {damage.Message} If this version of pryvd was the last to run here, delete that file.",
                damage
            );
        }
    }
}
