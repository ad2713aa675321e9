using System.Text;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Receiver;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Operations.Work;

/// <summary>Turns the damage that the two ends of a mirror have found into an alert.</summary>
internal sealed class MirrorDamage(StandbyContext context, InstanceId instance)
{
    private const int MaxPathLength = 100;

    private Assignment? Assignment => context.State.Running.Assignments.Find(instance);

    private string HomeName => Assignment is { } found ? context.State.Nodes.Find(found.Node)?.Name ?? "" : "";

    private string OwnName => context.Session.NodeName;

    public void Record(ReceiverReply reply)
    {
        var findings = reply.Damage?.ConvertAll(Describe) ?? [];
        if (reply.HistoryDamage is { } cause)
        {
            findings.Add(
                $"the standby's history was deleted, because it could not be continued ({cause}). Check the disk of {OwnName}"
            );
        }

        if (findings.Count > 0)
        {
            Write(string.Join(". Also, ", findings));
        }
    }

    public void Record(ScrubFindings scrub)
    {
        if (scrub.RepairedPath is { } path)
        {
            Write(
                $"after the restore, {NameOf(path)} differed from the restored state on the standby, and is repaired from it. "
                    + $"Restart the project if it may have read that file, and check the disks of {HomeName} and {OwnName}"
            );
        }
        else if (scrub.Unreadable > 0)
        {
            Write($"the live data has unreadable blocks. Check the disk of {HomeName}");
        }
        else if (scrub.Differences > 0)
        {
            Write($"the standby differed from the live data. Check the disks of {HomeName} and {OwnName}");
        }
    }

    /// <param name="copy">The id of the copy that has the standby's earlier state, or null if that state was lost.</param>
    public void Record(DivergedPoint diverged, string? copy)
    {
        var remedy = copy is null
            ? "The standby from before could not be kept"
            : $"The standby from before is kept for a week as 'diverged'. '{Suggestion.RestoreCopy.For(copy)}' restores it, and "
                + $"'pryvd cp --from {copy} SERVICE:PATH .' reads single files";
        Write(
            diverged.Path == DivergedPoint.AfterCrash
                ? $"{HomeName} has crashed, and continued without the last writes that it had not flushed. {remedy}"
                : $"{NameOf(diverged.Path)} differed between the live data and the standby, and no write through the mirror explains "
                    + $"that. Check the disks of {HomeName} and {OwnName}, and that no program writes below the mount. {remedy}"
        );
    }

    private string Describe(Damage damage) =>
        damage.Kind switch
        {
            DamageKind.Journal => $"the standby's journal was damaged, and has lost writes. Check the disk of {OwnName}",
            DamageKind.StandbyUnreadable =>
                $"the standby's copy of {NameOf(damage.Path)} had unreadable blocks, and is copied again. Check the disk of {OwnName}",
            DamageKind.LiveRepaired =>
                $"{NameOf(damage.Path)} had unreadable blocks, and was repaired from the standby. Check the disk of {HomeName}",
            DamageKind.LiveUnreadable =>
                $"{NameOf(damage.Path)} has unreadable blocks, for which the standby keeps what it had. Check the disk of {HomeName}",
            DamageKind.LinksSplit =>
                $"{NameOf(damage.Path)} has more hard links than the disk of {OwnName} allows, so some of its names are now a copy",
            _ =>
                $"the disk of {OwnName} could not store {NameOf(damage.Path)} in a failover. {UnstoredFiles.FolderName} in the data "
                    + "folder lists such files, and has their last writes",
        };

    /// <summary>Alerts reach all nodes, so the name of a file whose data must stay in one region is only logged here.</summary>
    private string NameOf(string? path)
    {
        if (string.IsNullOrEmpty(path))
        {
            return "a file";
        }

        var name = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(path));
        if (Assignment is not { Spec.StaysIn: "" })
        {
            context.Logger.LogWarning("The damaged file of {Instance} is {Path}.", instance, name);
            return $"a file that the log of {OwnName} names";
        }

        return $"'{Clip.To(string.Concat(name.Select(letter => char.IsControl(letter) ? '?' : letter)), MaxPathLength)}'";
    }

    private void Write(string finding) =>
        new DamageRecord(Clip.AtWord(finding, NodeWarning.MaxDetailLength), context.NowMs).Write(
            new StandbyFolder(context.Paths.Standby(instance))
        );
}
