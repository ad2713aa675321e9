using System.Text.RegularExpressions;

namespace Pryvd.Model.Components;

/// <summary>
/// The phrases that describe each <see cref="StatusReason"/> in a status text. The phrases are for display only; code must use
/// the reason code.
/// </summary>
public static partial class StatusReasons
{
    /// <summary>The middle of a status message. It follows the file name and precedes the cause of the error.</summary>
    public const string PreviousFileInUse = "could not be rendered, so the previous file is still in use";

    /// <summary>The middle of the status text for a failed reload, between the action that failed and the error.</summary>
    public const string AfterFilesChanged = "after the instance's files changed";

    public const string TemplateRefused = "its template exceeds a limit: ";

    public const string CannotRestart = "it would not start after a restart: ";

    public const string Releasing = "its release hook is running";

    public const string DeletesRemovedUsers = "deleting the data of removed users";

    public const string HasRemovedUsers = "the data of removed users must be deleted first, which failed: ";

    /// <summary>The end of the status text for a new version that has failed.</summary>
    public const string FailedPermanently = "failed and is not retried";

    /// <summary>
    /// The middle of the "port is taken" message. The port number comes before it, and the name of the process that uses the port
    /// comes after it.
    /// </summary>
    public const string PortTaken = "was assigned by the cluster, but is in use by";

    public const string AwaitingTakeOver = "'pryvd take-over' is still copying the data, or has failed";

    /// <summary>Returns the status text for a reason that needs no additional information.</summary>
    public static string Sentence(this StatusReason reason) =>
        reason switch
        {
            StatusReason.Done => "it has run once and ended with exit code 0",
            StatusReason.ChecksAwaited => "its changed checks have not passed yet",
            StatusReason.RestartAwaited => "its configuration has changed; it waits for a restart",
            StatusReason.FilesAwaited => "the files of its new version are being made",
            StatusReason.Verified => "its version was verified",
            StatusReason.Releasing => Releasing,
            StatusReason.DeletingRemovedUsers => DeletesRemovedUsers,
            _ => throw new ArgumentOutOfRangeException(nameof(reason), reason, "This status reason has no fixed text."),
        };

    /// <summary>Shortens the status text of a version that was given up, for a sentence that already names the versions.</summary>
    public static string WithoutVersions(string detail) => Versions().Replace(detail, "");

    [GeneratedRegex("version [0-9]+ [a-z ]+, version [0-9]+ keeps running: ")]
    private static partial Regex Versions();
}
