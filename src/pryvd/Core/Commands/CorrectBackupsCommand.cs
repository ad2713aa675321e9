using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>Brings the recorded times of backups in line with what a node has found in the repository.</summary>
internal static class CorrectBackupsCommand
{
    public static CommandReply Apply(StateTransaction transaction, CorrectBackups command)
    {
        var recorded = transaction.State.Backups;
        var current = command
            .Corrections.Take(Limits.JobSubjects)
            .Where(item => item is { KnownMs: > 0, DataMs: >= 0 } && recorded.GetValueOrDefault(item.Subject) == item.KnownMs)
            .ToList();
        current.ForEach(item => transaction.PutBackup(BackupSettings.DataKeyOf(item.Subject), item.DataMs));
        transaction.PutBackup(BackupSettings.CorrectedKey);
        if (command.Lost && current.Count > 0)
        {
            transaction.PutBackup(BackupSettings.LostKey);
        }

        return Reply.Ok();
    }
}
