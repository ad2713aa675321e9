namespace Pryvd.Hosting;

/// <summary>
/// Builds the instructions that tell an operator how to fetch a node's state again from its peers. The instructions must never
/// suggest deleting or moving the whole data folder, because it also contains instance data that exists nowhere else.
/// </summary>
internal static class ResyncAdvice
{
    /// <param name="folder">The data folder.</param>
    public static string HowTo(string folder)
    {
        var observer = Path.Combine(folder, "observer");
        var log = File.Exists(observer) ? observer : Path.Combine(folder, "log");
        return $"stop pryvd, move {log}, {folder}/CURRENT and {folder}/state-*.db* to another folder, leave everything else in place "
            + "(homes/ contains the instance data), and start pryvd. The node rejoins and fetches its state from its peers.";
    }
}
