namespace Pryvd.Model;

/// <summary>Lines that pryvd inserts into the output of instances, and that the command line recognizes.</summary>
internal static class LogNotices
{
    /// <summary>The text of the log line that separates the output before and after a restart of the instance.</summary>
    public const string StartsAgain = "starts again";
}
