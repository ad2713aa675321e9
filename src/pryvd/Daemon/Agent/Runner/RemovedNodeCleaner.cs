using System.Globalization;
using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Cleans up a machine that was removed from the cluster. Data that exists nowhere else is kept. Data of instances that now run
/// elsewhere is listed in the status. If a retention is set, it is deleted after that many hours of daemon uptime. That count
/// restarts each time another instance turns up elsewhere, because the instance may lack its latest data.
/// </summary>
/// <param name="catalog">Lists the instance data that is stored on this machine.</param>
/// <param name="countFile">Path of the file that counts how many hours the instances' data has been retained so far.</param>
internal sealed class RemovedNodeCleaner(CopyCatalog catalog, string countFile)
{
    /// <summary>Deletes the data folders whose retention has expired.</summary>
    /// <param name="elsewhere">Instances that are healthy on other nodes.</param>
    /// <param name="retentionHours">How many hours to keep the data, or 0 to keep it forever.</param>
    /// <param name="log">Receives a message for each deletion.</param>
    /// <returns>A status message about the remaining data, or an empty string.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public string Prune(IReadOnlyCollection<string> elsewhere, int retentionHours, Action<string> log)
    {
        var copies = catalog.Scan().Where(copy => CopyPolicy.IsSuperseded(copy, elsewhere)).ToList();
        var here = copies.Select(copy => copy.Instance!.Value).Distinct().ToList();
        var (hours, known) = Read();
        var counted = known.Where(elsewhere.Contains).ToList();
        if (counted.Count < known.Length)
        {
            Write(hours, counted);
        }

        if (here.Exists(home => !counted.Contains(home.ToString())))
        {
            // Restart the retention period. The instance may have just been restored on another node from an old backup, so the
            // data on this node may still be needed.
            hours = 0;
            Write(hours, counted.Union(here.Select(home => home.ToString())));
        }

        if (retentionHours > 0 && hours >= retentionHours)
        {
            var deletions = copies.Select(copy => new RetentionDecision(copy, RetentionAction.Delete, copy));
            foreach (var message in new CopyRetention(catalog).Apply(deletions))
            {
                log(message);
            }

            var remaining = catalog
                .Scan()
                .Where(copy => CopyPolicy.IsSuperseded(copy, elsewhere))
                .Select(copy => copy.Folder)
                .ToList();
            return remaining.Count == 0
                ? ""
                : $"Cannot delete {string.Join(", ", remaining)} in {catalog.Paths.Homes}. See the daemon's log for the reason.";
        }

        return here.Count == 0
            ? ""
            : $"This machine still has data of {string.Join(", ", here)} in {catalog.Paths.Homes}, although "
                + $"{(here.Count == 1 ? "it runs" : "they run")} on another node now. "
                + (
                    retentionHours > 0
                        ? string.Create(
                            CultureInfo.InvariantCulture,
                            $"The data is deleted when this machine has run for {retentionHours - hours} more hours."
                        )
                        : "Delete the data if it is not needed."
                );
    }

    /// <summary>Adds one hour of uptime.</summary>
    /// <exception cref="IOException">The write failed.</exception>
    public void CountHour()
    {
        var (hours, counted) = Read();
        Write(hours + 1, counted);
    }

    private (long Hours, string[] Counted) Read() =>
        File.Exists(countFile)
        && File.ReadAllText(countFile).Split(' ') is [var first, .. var counted]
        && long.TryParse(first, CultureInfo.InvariantCulture, out var hours)
            ? (hours, counted)
            : (0, []);

    private void Write(long hours, IEnumerable<string> counted) =>
        DurableFile.Write(
            countFile,
            Encoding.UTF8.GetBytes(string.Join(' ', counted.Prepend(hours.ToString(CultureInfo.InvariantCulture)))),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
}
