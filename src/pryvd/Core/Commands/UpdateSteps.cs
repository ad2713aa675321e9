using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>Applies the steps of a component's update, whether the leader decides them or an operator requests them.</summary>
internal static class UpdateSteps
{
    public const string BlockAction = "block";
    public const string UnblockAction = "unblock";
    public const string EndForceAction = "end_force";

    /// <summary>
    /// Applies one step of a component's update. Returns null on success, or the reason for rejecting the step.
    /// </summary>
    public static string? Apply(StateTransaction transaction, UpdateStep step)
    {
        var component = transaction.State.Running.Components.GetValueOrDefault(step.Component);
        if (component is null || component.Deleting || component.Version != step.ComponentVersion)
        {
            return $"component {Clip.To(step.Component, Names.MaxName)} has version {component?.Version ?? 0} or is being "
                + $"deleted, but the decision was based on {step.ComponentVersion}";
        }

        var reason = Clip.To(step.Reason, Limits.ReasonCharacters);
        return step.Action switch
        {
            "promote" => Promote(transaction, component, reason),
            "finish" => Finish(transaction, component, reason),
            BlockAction => Block(transaction, component, step, reason),
            UnblockAction => Record(transaction, component with { Blocked = null }, "component.unblocked", reason),
            EndForceAction => Record(transaction, component with { IsForced = false }, "component.force_ended", reason),
            "inspect" => RecordFailure(transaction, component, FailureStage.Inspecting, reason),
            "keep" => RecordFailure(transaction, component, FailureStage.Kept, reason),
            "return" => Return(transaction, component, step.ToVersion, reason),
            "roll_back" => RollBack(transaction, component, step.ToVersion, reason),
            _ => $"'{Clip.To(step.Action, 32)}' is not a valid update step; expected promote, finish or roll_back",
        };
    }

    /// <summary>Applies an operator's pause, resume or promote request. Returns null on success.</summary>
    public static CommandReply? Apply(StateTransaction transaction, Component component, ChangeComponent command)
    {
        if (command.HasPaused && command.Paused != component.Update.IsPaused)
        {
            component = Change(
                transaction,
                component,
                component.Update with
                {
                    IsPaused = command.Paused,
                },
                command.Paused ? "component.paused" : "component.resumed",
                transaction.Cause
            );
        }

        if (command.Force && !component.IsForced)
        {
            component = component with { IsForced = true };
            Record(transaction, component, "component.forced", transaction.Cause);
        }

        if (!command.Promote)
        {
            return null;
        }

        if (component.Update.Stage is not (UpdateStage.Canary or UpdateStage.Rolling))
        {
            return Reply.Conflict(
                $"no update of {component.Name} is waiting for a promotion; 'pryvd component show {component.Name}' shows its state"
            );
        }

        ClearVerification(transaction, component);
        Change(
            transaction,
            component,
            component.Update with
            {
                Stage = UpdateStage.Promoted,
            },
            "component.promoted",
            transaction.Cause
        );
        return null;
    }

    /// <summary>Ends the report of a rolled-back update, because a user has now asked for the current version.</summary>
    public static void ForgetFailure(StateTransaction transaction, string name)
    {
        var component = transaction.State.Running.Components[name];
        if (component.Update.Failed > 0 && transaction.State.Cluster!.ClusterVersion >= FeatureVersions.ForgottenFailures)
        {
            transaction.Put(
                component with
                {
                    Update = component.Update with { Failed = 0, Reason = "" },
                    Changed = transaction.Index,
                }
            );
        }
    }

    /// <summary>Moves a failed update to its next stage. Returns null on success.</summary>
    public static string? RecordFailure(StateTransaction transaction, Component component, FailureStage stage, string reason)
    {
        if (!component.Update.IsTrial || component.Update.Failure >= stage)
        {
            return $"no update of {component.Name} is being tested, or its failure is recorded already";
        }

        var kind = stage == FailureStage.Kept ? "component.update_kept" : "component.update_failed";
        Change(transaction, component, component.Update with { Failure = stage, Reason = reason }, kind, reason);
        return null;
    }

    private static string? Block(StateTransaction transaction, Component component, UpdateStep step, string reason)
    {
        if (!ComponentEnumNames.TryParse<BlockedOperation>(step.Operation, out var operation))
        {
            return $"'{Clip.To(step.Operation, 32)}' is not an operation that can be blocked";
        }

        var blocked = new Blockage(operation, InstanceId.FromNumber(component.Name, step.Ordinal), reason);
        return Record(transaction, component with { Blocked = blocked }, "component.blocked", reason);
    }

    /// <summary>Stores a note on the component. It does not count as a change, which would let failed jobs be retried.</summary>
    private static string? Record(StateTransaction transaction, Component component, string kind, string why)
    {
        transaction.Put(component);
        transaction.Emit(kind, ComponentCommands.Subject(component.Name), "", "", why);
        return null;
    }

    private static string? Promote(StateTransaction transaction, Component component, string reason)
    {
        if (component.Update.Stage != UpdateStage.Canary)
        {
            return $"no canary of {component.Name} is under way";
        }

        ClearVerification(transaction, component);
        Change(transaction, component, component.Update with { Stage = UpdateStage.Rolling }, "component.promoted", reason);
        return null;
    }

    private static string? Finish(StateTransaction transaction, Component component, string reason)
    {
        if (component.Update.Stage == UpdateStage.None)
        {
            return $"no update of {component.Name} is under way";
        }

        transaction.SetOutcome(component, VersionOutcome.Ran, "");
        var update = component.Update with { Stage = UpdateStage.None };
        if (update.Failure != FailureStage.None)
        {
            update = update with { Failure = FailureStage.None, Reason = "" };
        }

        DerivedComponents.Follow(
            transaction,
            Change(transaction, component with { Approved = 0, ApprovedRunVersion = 0 }, update, "component.updated", reason),
            isRollback: false
        );
        return null;
    }

    private static string? RollBack(StateTransaction transaction, Component component, long to, string reason)
    {
        if (!component.Update.IsTrial || transaction.State.Running.Versions.Find(component.Name, to) is not { } previous)
        {
            return $"no update of {component.Name} is being tested, or version {to} is not kept";
        }

        if (DerivedComponents.FindOwnerRollback(transaction.State.Running, component, previous) is var (owner, ownerVersion))
        {
            // This component was generated from another one, so roll that one back instead. This component follows automatically.
            transaction.SetOutcome(component, VersionOutcome.Failed, reason);
            (component, previous) = (owner, ownerVersion);
        }

        Restore(transaction, component, previous, reason);
        UpdateBatches.RollBackOthers(transaction, component, "failed");
        return null;
    }

    /// <summary>Rolls back the code, and keeps the instance stopped until a job has restored its data.</summary>
    private static string? Return(StateTransaction transaction, Component component, long to, string reason)
    {
        if (
            component.Update.Failure != FailureStage.Inspecting
            || transaction.State.Running.Assignments.ForComponent(component.Name).ToList() is not [var assignment]
        )
        {
            return $"no failed update of {component.Name} is being inspected";
        }

        if (Upgrades.FindReturnObstacle(transaction.State, assignment, to) is { } obstacle)
        {
            return $"{assignment.Instance} cannot return, because {obstacle}";
        }

        if (RollBack(transaction, component, to, reason) is { } error)
        {
            return error;
        }

        var old = transaction.State.Running.Assignments.Find(assignment.Instance)!;
        transaction.Change(
            old,
            old with
            {
                Wanted = false,
                Rollback = old.Rollback with { ReturnTo = to },
            },
            "instance.data_rollback"
        );
        return null;
    }

    /// <summary>Marks the component's current version as failed and makes a previous version current again.</summary>
    public static void Restore(StateTransaction transaction, Component component, ComponentVersion previous, string reason)
    {
        transaction.SetOutcome(component, VersionOutcome.Failed, reason);
        if (
            DataRollbacks.AreRecorded(transaction.State)
            && component.RollsBackData
            && DataRollbackTransactions.RequireReturn(transaction, previous, isAutomatic: true) is { } sinceMs
        )
        {
            reason =
                $"{reason.TrimEnd('.')}. The data is rolled back: writes to the new version since {ClusterTimeText.Format(sinceMs)} are set aside";
        }

        var spec = ScaledCounts.Keep(transaction.State.Running, previous.Version, previous.Spec);
        var json = ReferenceEquals(spec, previous.Spec) ? previous.SpecJson : SpecJson.Write(spec);
        var restored = ComponentCommands.PutNew(transaction, component, spec, json, isRollback: true);

        // A rollback is never itself rolled back automatically, even if the restored version runs the same program as the failed
        // version. Otherwise two versions could roll back to each other forever.
        var stage =
            restored.Update.IsTrial && transaction.State.Cluster!.ClusterVersion >= FeatureVersions.AutomaticRollback
                ? UpdateStage.Returning
                : restored.Update.Stage;
        Change(
            transaction,
            restored with
            {
                Approved = 0,
                ApprovedRunVersion = 0,
            },
            restored.Update with
            {
                Stage = stage,
                Failed = component.Version,
                Reason = reason,
            },
            "component.rolled_back",
            $"version {component.Version} failed: {reason}"
        );
    }

    /// <summary>
    /// Clears the flag that makes canary instances verify the new version. If a canary restarts later, it is treated like any
    /// other instance.
    /// </summary>
    private static void ClearVerification(StateTransaction transaction, Component component)
    {
        foreach (
            var assignment in transaction
                .State.Running.Assignments.ForComponent(component.Name)
                .Where(assignment => assignment.Verify != 0)
                .ToList()
        )
        {
            transaction.Put(assignment with { Verify = 0, Changed = transaction.Index });
        }
    }

    /// <summary>
    /// Stores the component's new update state and emits an event with the given reason. The event omits the component's spec,
    /// which an earlier event already contains.
    /// </summary>
    private static Component Change(
        StateTransaction transaction,
        Component component,
        UpdateState update,
        string kind,
        string why
    )
    {
        var next = component with { Update = update, Changed = transaction.Index };
        transaction.Put(next);
        transaction.Emit(
            kind,
            ComponentCommands.Subject(next.Name),
            ComponentRow.ShowUpdate(component),
            ComponentRow.ShowUpdate(next),
            why
        );
        return next;
    }
}
