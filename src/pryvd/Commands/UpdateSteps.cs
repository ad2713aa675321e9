using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>Applies the steps of a component's update, whether the leader decides them or an operator requests them.</summary>
internal static class UpdateSteps
{
    /// <summary>Applies the step and returns null, or returns the reason for rejecting it.</summary>
    public static string? Apply(Draft draft, UpdateStep step)
    {
        var component = draft.State.Running.Components.GetValueOrDefault(step.Component);
        if (component is null || component.Deleting || component.Version != step.ComponentVersion)
        {
            return $"component {Clip.To(step.Component, Names.MaxName)} has version {component?.Version ?? 0} or is being deleted, decided was from {step.ComponentVersion}";
        }

        var reason = Clip.To(step.Reason, Limits.ReasonCharacters);
        return step.Action switch
        {
            "promote" => Promote(draft, component, reason),
            "finish" => Finish(draft, component, reason),
            "roll_back" => RollBack(draft, component, step.ToVersion, reason),
            _ => $"'{Clip.To(step.Action, 32)}' is no step of an update; it is promote, finish or roll_back",
        };
    }

    /// <summary>Applies an operator's pause, resume or promote request. Returns null on success.</summary>
    public static CommandReply? Apply(Draft draft, Component component, ChangeComponent command)
    {
        if (command.HasPaused && command.Paused != component.Update.IsPaused)
        {
            component = Change(draft, component, component.Update with { IsPaused = command.Paused }, command.Paused ? "component.paused" : "component.resumed", draft.Cause);
        }

        if (!command.Promote)
        {
            return null;
        }

        if (component.Update.Stage is not (UpdateStage.Canary or UpdateStage.Rolling))
        {
            return Reply.Conflict($"no update of {component.Name} waits for anything that a person could spare it; 'pryvd component show {component.Name}' shows how it is");
        }

        ForgetVerification(draft, component);
        Change(draft, component, component.Update with { Stage = UpdateStage.Promoted }, "component.promoted", draft.Cause);
        return null;
    }

    private static string? Promote(Draft draft, Component component, string reason)
    {
        if (component.Update.Stage != UpdateStage.Canary)
        {
            return $"no canary of {component.Name} is under way";
        }

        ForgetVerification(draft, component);
        Change(draft, component, component.Update with { Stage = UpdateStage.Rolling }, "component.promoted", reason);
        return null;
    }

    private static string? Finish(Draft draft, Component component, string reason)
    {
        if (component.Update.Stage == UpdateStage.None)
        {
            return $"no update of {component.Name} is under way";
        }

        draft.Settle(component, VersionFate.Ran, "");
        Change(draft, component, component.Update with { Stage = UpdateStage.None }, "component.updated", reason);
        return null;
    }

    private static string? RollBack(Draft draft, Component component, long to, string reason)
    {
        if (!component.Update.IsTrial || draft.State.Running.Versions.Find(component.Name, to) is not { } former)
        {
            return $"no update of {component.Name} is tried out, or version {to} is not kept";
        }

        draft.Settle(component, VersionFate.Failed, reason);
        if (DataRollbacks.AreRecorded(draft.State) && component.Spec.Updating.BringsDataBack
            && DataRollbackDrafts.RequireReturn(draft, former, isAutomatic: true) is { } sinceMs)
        {
            reason = $"{reason.TrimEnd('.')}. The data is rolled back: writes to the new version since {ClusterTimeText.Format(sinceMs)} are set aside";
        }

        var back = ComponentCommands.PutNew(draft, component, former.Spec, former.SpecJson, isReturn: true);

        // A rolled-back version is never on trial, even if it runs the same as the failed one. Otherwise two versions could roll
        // back to each other forever.
        var stage = back.Update.IsTrial && draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth ? UpdateStage.Returning : back.Update.Stage;
        Change(draft, back, back.Update with { Stage = stage, Failed = component.Version, Reason = reason }, "component.rolled_back", $"version {component.Version} failed: {reason}");
        return null;
    }

    /// <summary>A canary that restarts later is treated like any other instance.</summary>
    private static void ForgetVerification(Draft draft, Component component)
    {
        foreach (var held in draft.State.Running.Assignments.Of(component.Name).Where(held => held.Verify != 0).ToList())
        {
            draft.Put(held with { Verify = 0, Changed = draft.Index });
        }
    }

    /// <summary>
    /// The event has the reason as its cause and shows only the update state, because the spec is already in the event that
    /// created the version.
    /// </summary>
    private static Component Change(Draft draft, Component component, UpdateState update, string kind, string why)
    {
        var next = component with { Update = update, Changed = draft.Index };
        draft.Put(next);
        draft.Emit(kind, ComponentCommands.Subject(next.Name), ComponentRow.ShowUpdate(component), ComponentRow.ShowUpdate(next), why);
        return next;
    }
}
