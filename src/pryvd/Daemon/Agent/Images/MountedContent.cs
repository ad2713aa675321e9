using System.Text.Json;
using Pryvd.Agent.Drivers;

namespace Pryvd.Agent.Images;

/// <summary>
/// Decides what a starting container changes in a data folder or a written file: it completes a rollback, and applies deployed
/// content that no command has sent. A restart or a failover finds neither.
/// </summary>
internal static class MountedContent
{
    /// <summary>Applies the content of the spec. Returns false if there is none, or it was applied before.</summary>
    public delegate bool Apply(ConflictRule rule);

    /// <param name="isNew">Whether the folder or file did not exist, so that any content is better than none.</param>
    public static void Update(ContainerRequest container, string homePath, bool isNew, bool isFile, Apply apply)
    {
        var content = container.Contents.GetValueOrDefault(homePath[1..]);
        if (content is not { IsProject: true })
        {
            if (isNew || content is null or { Since: > 0 } or { IsOneOff: true })
            {
                apply(ConflictRule.ReplaceAll);
            }

            return;
        }

        if (!isNew && content is { Since: 0, IsOneOff: false, Rollbacks: [] })
        {
            return;
        }

        try
        {
            lock (FolderRecord.LockOf(container.Home))
            {
                UpdateProject(content, () => Open(container.Home, homePath, isFile, content), isNew, apply);
            }
        }
        catch (JsonException damage)
        {
            throw new IOException(
                $"The journal of {homePath[1..]} is damaged: {damage.Message} 'pryvd compose up' continues without it."
            );
        }
    }

    private static (FolderRecord Record, FolderEditor Editor) Open(
        string home,
        string homePath,
        bool isFile,
        DeployedContent content
    )
    {
        var record = new FolderRecord(home, homePath, isFile);
        record.BelongTo(content.Component, content.LastVersion);
        return (record, new FolderEditor(home, homePath, record));
    }

    private static void UpdateProject(
        DeployedContent content,
        Func<(FolderRecord Record, FolderEditor Editor)> open,
        bool isNew,
        Apply apply
    )
    {
        var state = open().Record.State;
        var rule = ConflictRule.ReplaceSent;
        var isDue = content.IsOneOff ? !state.CoversNext : content.Since > state.Version + (state.CoversNext ? 1 : 0);
        foreach (var (version, target) in content.Rollbacks.Where(rollback => !isNew && rollback.Version > state.Version))
        {
            var (record, editor) = open();
            var isJournaled = target >= record.State.JournalFrom;
            editor.Undo(target, version);
            record.State = record.State with { Version = version, CoversNext = false };
            record.Content = "";
            record.Save();
            if (content.Since <= version && !content.IsOneOff)
            {
                (isDue, rule) = (!isJournaled && content.Since > 0, ConflictRule.KeepAll);
            }
        }

        var isApplied = (isNew || isDue) && apply(rule);
        if (isApplied || isNew)
        {
            var record = open().Record;
            var version = content.IsOneOff || isNew ? content.Version : content.Since;
            record.State = record.State with
            {
                Version = Math.Max(record.State.Version, version),
                CoversNext = false,
                IsComplete = record.State.IsComplete || isNew,
                JournalFrom = version,
            };
            record.SaveState();
        }
    }
}

/// <summary>What a bundle does with a file that the program has changed too. A replaced file is saved.</summary>
internal enum ConflictRule
{
    ReplaceAll,

    /// <summary>Only a file that a deploy had sent is replaced.</summary>
    ReplaceSent,

    KeepAll,
}
