using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Rpc;
using FormerVersion = Pryv.V1.FormerVersion;

namespace Pryvd.Api;

/// <summary>
/// Builds the notes in an update or rollback plan that tell the operator what will happen to the data of components with
/// <c>rollback: data</c>.
/// </summary>
internal static class DataRollbackPlans
{
    private const int MaxNamedInstances = 20;

    /// <summary>
    /// Describes the downtime and possible data loss of an update. Returns null if the update does not affect a program that
    /// stores data.
    /// </summary>
    public static string? UpdateNote(ClusterState state, ComponentSpec spec)
    {
        if (
            !spec.EffectiveUpdatePolicy.RollsBackData
            || state.Running.Components.GetValueOrDefault(spec.Name) is not { } old
            || RuntimeSpec.Fingerprint(old.Spec, withFiles: true) == RuntimeSpec.Fingerprint(spec, withFiles: true)
        )
        {
            return null;
        }

        var hook = spec.Hooks.ContainsKey(HookNames.Release) ? ", and the first one also while the release hook runs" : "";
        return $"{spec.Name} is stopped while its last changes are copied{hook}. If the new version fails, "
            + "the data is rolled back, and the new version's writes are kept in a separate copy.";
    }

    /// <summary>Describes, per instance, which writes a data rollback would undo.</summary>
    /// <exception cref="Grpc.Core.RpcException">An instance has no suitable copy of its data, or no instance has data newer than
    /// the target version.</exception>
    public static IEnumerable<string> RollbackNotes(PlanInput input, FormerVersion previous)
    {
        var target = input.Running.Versions.Find(previous.Component, previous.Version)!;
        var affected = input
            .Running.Assignments.ForComponent(target.Component)
            .Where(item => item.HomeMade && target.Spec.Has(item.Instance))
            .Where(item => DataRollbacks.IsNewerThan(input.State, target, DataRollbacks.DataVersionOf(item), item.Rollback.Copy))
            .ToList();
        var hasOrphanedHomes = input.Running.OrphanedHomes.Values.Any(home =>
            home.Instance.Component == target.Component
            && DataRollbacks.IsNewerThan(input.State, target, home.Rollback.DataVersion, home.Rollback.Copy)
        );
        if (affected.Count == 0 && !hasOrphanedHomes)
        {
            throw Errors.Conflict(
                $"Nothing in {target.Component} has data newer than version {target.Version}. Roll back without --data."
            );
        }

        var notes = affected.Select(assignment => RollbackNote(input, target, assignment)).ToList();
        return notes.Count <= MaxNamedInstances
            ? notes
            : [.. notes.Take(MaxNamedInstances), $"The data of {notes.Count - MaxNamedInstances} more instances is rolled back."];
    }

    private static string RollbackNote(PlanInput input, ComponentVersion target, Assignment assignment)
    {
        var marked = assignment with { Rollback = assignment.Rollback with { ReturnTo = target.Version } };
        var isUnusable =
            assignment.Rollback.Copy is { } recorded
            && (
                DataRollbacks.IsTooNew(input.State, target, recorded)
                || !CopyPolicy.NeedsPreUpdateCopy(input.State, assignment.Instance, recorded.Node, input.TimeMs)
            );
        if (isUnusable || DataRollbackScheduler.CopyOf(input.State, marked, input.StandbyOf(assignment)) is not { } copy)
        {
            throw Errors.Conflict(
                $"{assignment.DisplayName} has no data copy from version {target.Version}. Nothing was changed. Such a "
                    + "copy is kept for a day, and only for the last update. Roll back without --data, and then run "
                    + $"'{Suggestion.Restore.For(target.Component)} --at TIME', which uses the history or a backup."
            );
        }

        return $"The data of {assignment.DisplayName} is rolled back to {ClusterTimeText.Format(copy.MomentMs)}. The writes of "
            + $"the last {Age.Format(Math.Max(0, input.TimeMs - copy.MomentMs))} are kept in a separate copy for a day.";
    }
}
