namespace Pryvd.Model;

/// <summary>Lines that pryvd inserts into the output of instances, and that the command line recognizes.</summary>
internal static class LogNotices
{
    /// <summary>The text of the log line that separates the output before and after a restart of the instance.</summary>
    public const string StartsAgain = "starts again";

    /// <summary>The name of the log that has the output of an instance's failed checks and hooks under 'stays_in'.</summary>
    internal const string WithheldLog = "checks.hooks";
}
