namespace Pryvd.Model.Components;

/// <summary>
/// The phrases that accompany a <see cref="StatusReason"/> in the detail of a status. They are for users; code decides on the
/// reason.
/// </summary>
public static class StatusReasons
{
    /// <summary>Follows the file name and precedes the reason.</summary>
    public const string FormerFile = "could not be rendered, so the previous file is still in use";

    public const string TemplateRefused = "its template exceeds a limit: ";

    public const string CannotRestart = "it would not start after a restart: ";

    public const string Releasing = "its release hook is running";

    public const string DeletesRemovedUsers = "deleting the data of removed users";

    public const string HasRemovedUsers = "the data of removed users must be deleted first, which failed: ";

    /// <summary>Follows the number of the new version.</summary>
    public const string GivenUp = "failed and is not retried";

    /// <summary>Follows the port number and precedes the name of the other process.</summary>
    public const string PortTaken = "was assigned by the cluster, but is in use by";

    /// <summary>Returns the detail for a reason that has no further information.</summary>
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
            _ => throw new ArgumentOutOfRangeException(
                nameof(reason),
                reason,
                "The detail of this note needs further information."
            ),
        };
}
