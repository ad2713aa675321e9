using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>Fits the description of an event's change into a column.</summary>
internal static class ChangeText
{
    private const int MaxLength = 80;

    public static string Describe(Pryv.V1.Event item, bool isUntruncated)
    {
        var text = item.HasChange ? item.Change : EventChanges.Describe(item, running: null);
        return isUntruncated || text.Length <= MaxLength ? text : text[..(MaxLength - 1)] + "…";
    }
}
