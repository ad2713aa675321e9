namespace Pryvd.Hosting;

/// <summary>
/// Instructions for fetching a node's state again from its peers. The data folder also holds the homes of instances, which exist
/// nowhere else, so the advice must never be to delete or move the whole folder.
/// </summary>
internal static class ResyncAdvice
{
    /// <param name="folder">The data folder.</param>
    public static string HowTo(string folder)
    {
        var observer = Path.Combine(folder, "observer");
        return $"stop pryvd, move {(File.Exists(observer) ? observer : Path.Combine(folder, "log"))}, {folder}/CURRENT and {folder}/state-*.db* away, leave everything else there "
            + "(homes/ has the data of instances), and start pryvd: it rejoins and gets its state from its peers.";
    }
}
