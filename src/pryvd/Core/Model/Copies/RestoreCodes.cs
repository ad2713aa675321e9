using Pryvd.Model.Messages;

namespace Pryvd.Model.Copies;

/// <summary>The codes of a restore's warnings and obstacles. They are part of the API.</summary>
public static class RestoreCodes
{
    public const string Incomplete = "incomplete";
    public const string Inconsistent = "inconsistent";
    public const string Damaged = "damaged";
    public const string Replaced = "replaced";
    public const string OtherCluster = "other_cluster";
    public const string NewerInconsistent = "newer_inconsistent";
    public const string NewerData = "newer_data";
    public const string ArchiveBehind = "archive_behind";
    public const string NotAnonymized = "not_anonymized";
    public const string MovedUsers = "moved_users";
    internal const string UserReplicas = "user_replicas";
    public const string Unlisted = "unlisted";
    public const string NoInstance = "no_instance";
    public const string NoCopy = "no_copy";
    public const string SeveralClusters = "several_clusters";
    public const string NotStarted = "not_started";
    public const string DifferentMoments = "different_moments";
    public const string EarlierMoment = "earlier_moment";
    public const string ArchiveGap = "archive_gap";
    public const string LaterCommits = "later_commits";
    public const string NewerReplaced = "newer_replaced";
    public const string Purged = "purged";
    public const string OnlyPurged = "only_purged";
    public const string NewerBackup = "newer_backup";
    public const string OlderPassword = "older_password";
    public const string Partial = "partial";

    /// <summary>Whether a copy with this warning is restored only if the caller accepts warnings.</summary>
    public static bool NeedsConsent(string code) => code is Incomplete or Inconsistent or Replaced or OtherCluster;

    /// <summary>Explains a code of a <see cref="RestoreChoice"/>.</summary>
    public static string Explain(string code, string subject) =>
        code switch
        {
            Incomplete => $"The backup of {subject} is incomplete: files that could not be read are missing.",
            Inconsistent =>
                $"The backup of {subject} is inconsistent: its files were read while they were being written, so a database in it may be corrupt. "
                    + "It is restored only if you name its id.",
            Replaced => $"The data of {subject} was replaced after the copy was made, for example by another restore.",
            NewerReplaced => $"Newer backups of {subject} are skipped, because a restore has replaced their data. "
                + "The writes since that restore are in no backup.",
            Purged => $"The backup of {subject} belongs to a deleted project of the same name.",
            OnlyPurged => $"The matching backups of {subject} belong to a deleted project of the same name, so none was chosen.",
            OtherCluster => $"The backup of {subject} was made by another cluster.",
            NewerInconsistent => $"A newer backup of {subject} is skipped because it is inconsistent; "
                + $"'{Suggestion.BackupList.For(subject)}' shows it, and it can be selected by its id.",
            SeveralClusters => $"The repository contains backups of {subject} from several clusters; select one by its id.",
            NoCopy => $"No matching copy or backup exists of {subject}.",
            _ => throw new ArgumentOutOfRangeException(nameof(code)),
        };
}
